// Package tdx verifies quotes of Intel TDX, version 4, without a connection, by github.com/google/go-tdx-guest.
//
// The measurement of a quote is MRTD followed by RTMR 0 to 3, 240 bytes. MRTD alone covers the guest's
// firmware, and not the kernel or the program.
package tdx

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/google/go-tdx-guest/abi"
	pb "github.com/google/go-tdx-guest/proto/tdx"
	"github.com/google/go-tdx-guest/verify"

	"althing/oracle/attest"
)

// intelRoot is the SHA-256 of the certificate "Intel SGX Root CA". The library has the same root, but
// writes a warning to standard output each time that it uses its own copy.
const intelRoot = "44a0196b2b99f889b8e149e95b807a350e7424964399e885a7cbb8ccfab674d3"

// harmless are the attributes that give the host no access: SEPT_VE_DISABLE, PKS and PERFMON.
const harmless uint64 = 1<<28 | 1<<30 | 1<<63

// A Response is a saved answer of Intel's Provisioning Certification Service. Intel has signed it.
type Response struct {
	Header http.Header // has the signer's certificates
	Body   []byte
}

// A Verifier verifies quotes. Claims are Current only with Collateral.
type Verifier struct {
	// Collateral has four responses, by URL: the TCB information, the identity of the quoting enclave, and
	// two revocation lists. Unless it is nil, the platform must be up to date, and an error names the URL
	// of a missing response.
	Collateral map[string]Response

	root string // replaces intelRoot in tests
}

// Verify returns the claims of a genuine quote.
func (v Verifier) Verify(quote []byte, now time.Time) (attest.Claims, error) {
	body, err := v.verify(quote, now)
	if err != nil {
		return attest.Claims{}, fmt.Errorf("tdx: %w", err)
	}
	return attest.Claims{
		Platform: attest.TDX, Data: [64]byte(body.ReportData),
		Measurement: slices.Concat(body.MrTd, slices.Concat(body.Rtmrs...)),
		Isolated:    binary.LittleEndian.Uint64(body.TdAttributes)&^harmless == 0,
		Current:     v.Collateral != nil,
	}, nil
}

func (v Verifier) verify(quote []byte, now time.Time) (_ *pb.TDQuoteBody, err error) {
	if now.IsZero() {
		return nil, errors.New("the time is missing")
	}
	if len(quote) > attest.MaxQuoteBytes {
		return nil, fmt.Errorf("the quote has more than %d bytes", attest.MaxQuoteBytes)
	}
	defer func() { // the library trusts some lengths in a quote
		if r := recover(); r != nil {
			err = fmt.Errorf("the quote is malformed: %v", r)
		}
	}()
	parsed, err := abi.QuoteToProto(quote)
	if err != nil {
		return nil, fmt.Errorf("read the quote: %w", err)
	}
	q := parsed.(*pb.QuoteV4)
	roots, err := v.roots(q)
	if err != nil {
		return nil, err
	}
	full := v.Collateral != nil
	return q.TdQuoteBody, verify.TdxQuote(q, &verify.Options{
		GetCollateral: full, CheckRevocations: full, Getter: saved(v.Collateral), Now: now, TrustedRoots: roots,
	})
}

// roots finds Intel's root among the certificates of a quote.
func (v Verifier) roots(q *pb.QuoteV4) (*x509.CertPool, error) {
	chain := q.GetSignedData().GetCertificationData().GetQeReportCertificationData().GetPckCertificateChainData()
	for block, rest := pem.Decode(chain.GetPckCertChain()); block != nil; block, rest = pem.Decode(rest) {
		if fmt.Sprintf("%x", sha256.Sum256(block.Bytes)) == cmp.Or(v.root, intelRoot) {
			pool := x509.NewCertPool()
			pool.AppendCertsFromPEM(pem.EncodeToMemory(block))
			return pool, nil
		}
	}
	return nil, errors.New("the certificates of the quote do not include Intel's root")
}

// saved answers the library's requests in place of its HTTP client.
type saved map[string]Response

func (s saved) Get(url string) (map[string][]string, []byte, error) {
	r, ok := s[url]
	if !ok {
		return nil, nil, fmt.Errorf("the collateral lacks %s", url)
	}
	return r.Header, signedOnly(r.Body), nil
}

// signedOnly drops all but the signed field of a JSON answer and its signature. The library verifies the
// field "tcbInfo", but would also take values from an unsigned "TCBINFO" beside it.
func signedOnly(body []byte) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(body, &fields) != nil {
		return body // a revocation list
	}
	name := "tcbInfo"
	if fields[name] == nil {
		name = "enclaveIdentity"
	}
	return fmt.Appendf(nil, `{%q:%s,"signature":%s}`, name, fields[name], fields["signature"])
}
