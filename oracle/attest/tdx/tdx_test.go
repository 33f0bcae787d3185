package tdx

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-tdx-guest/abi"
	"github.com/google/go-tdx-guest/pcs"
	pb "github.com/google/go-tdx-guest/proto/tdx"
	fake "github.com/google/go-tdx-guest/testing"
	"github.com/google/go-tdx-guest/testing/testdata"

	"althing/oracle/attest"
)

// recorded is a quote of a real processor, which the library carries with Intel's answers of June 2023.
// By those, its firmware is too old.
var (
	recorded = testdata.RawQuote
	then     = time.Date(2023, 7, 1, 0, 0, 0, 0, time.UTC)
	tcbURL   = pcs.TcbInfoURL("50806f000000")
)

func collateral() map[string]Response {
	all := map[string]Response{}
	for url, r := range fake.TestGetter.Responses {
		all[url] = Response{r.Header, r.Body}
	}
	return all
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func Example() {
	c, err := Verifier{}.Verify(recorded, then)
	fmt.Println(c.Platform, len(c.Measurement), c.Isolated, c.Current, err)
	// Output: intel-tdx 240 true false <nil>
}

// expect checks a quote under a policy for production, whose values are cut from the recorded bytes.
func expect(t *testing.T, v Verifier, quote []byte, now time.Time, want string) {
	t.Helper()
	program := slices.Concat(recorded[184:232], recorded[376:568])
	p := attest.Policy{Measurements: map[attest.Platform][][]byte{attest.TDX: {program}}}
	if err := p.Check(v, quote, [64]byte(recorded[568:]), now); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%v, want %s", err, want)
	}
}

// lenient returns a field of an answer, changed so that any firmware is up to date.
func lenient(body []byte, name string) []byte {
	var fields map[string]json.RawMessage
	must(0, json.Unmarshal(body, &fields))
	return regexp.MustCompile(`svn":\d+`).ReplaceAll(fields[name], []byte(`svn":0`))
}

func TestRecorded(t *testing.T) {
	expect(t, Verifier{}, recorded, then, "not checked")
	expect(t, Verifier{}, recorded, then.AddDate(20, 0, 0), "expired")
	expect(t, Verifier{}, recorded, time.Time{}, "time is missing")
	expect(t, Verifier{Collateral: collateral()}, recorded, then, "no matching TCB level")
	expect(t, Verifier{Collateral: collateral()}, recorded, then.AddDate(0, 2, 0), "expired")
	for url := range collateral() {
		c := collateral()
		delete(c, url)
		expect(t, Verifier{Collateral: c}, recorded, then, "lacks "+url)
	}
	c, body := collateral(), testdata.TcbInfoBody
	unsigned := fmt.Appendf(nil, `%s,"TCBINFO":%s}`, bytes.TrimRight(body, "}\n"), lenient(body, "tcbInfo"))
	c[tcbURL] = Response{c[tcbURL].Header, unsigned}
	expect(t, Verifier{Collateral: c}, recorded, then, "no matching TCB level")
}

// An imitator has one key in the place of all keys of Intel and of the processor.
type imitator struct{ key *ecdsa.PrivateKey }

func (m imitator) sign(b []byte) []byte {
	sum := sha256.Sum256(b)
	r, s, err := ecdsa.Sign(rand.Reader, m.key, sum[:])
	return append(must(r, err).FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
}

// chain issues certificates again, the leaf first.
func (m imitator) chain(text []byte) (certs []*x509.Certificate, issued []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		c := must(x509.ParseCertificate(block.Bytes))
		c.ExtraExtensions = c.Extensions
		issuer := &x509.Certificate{RawSubject: c.RawIssuer}
		block.Bytes = must(x509.CreateCertificate(rand.Reader, c, issuer, m.key.Public(), m.key))
		certs = append(certs, must(x509.ParseCertificate(block.Bytes)))
		issued = append(issued, pem.EncodeToMemory(block)...)
	}
	return certs, issued
}

// quote signs the recorded quote again, with other attributes in the lowest byte.
func (m imitator) quote(attributes byte) ([]byte, []*x509.Certificate) {
	q := must(abi.QuoteToProto(recorded)).(*pb.QuoteV4)
	q.TdQuoteBody.TdAttributes[0] = attributes
	signed, qe := q.SignedData, q.SignedData.CertificationData.QeReportCertificationData
	signed.Signature = m.sign(must(abi.QuoteToAbiBytes(q))[:632])
	signed.EcdsaAttestationKey = must(m.key.PublicKey.Bytes())[1:]
	sum := sha256.Sum256(slices.Concat(signed.EcdsaAttestationKey, qe.QeAuthData.Data))
	copy(qe.QeReport.ReportData, sum[:])
	qe.QeReportSignature = m.sign(must(abi.EnclaveReportToAbiBytes(qe.QeReport)))
	certs, text := m.chain(qe.PckCertificateChainData.PckCertChain)
	growth := uint32(len(text)) - qe.PckCertificateChainData.Size
	qe.PckCertificateChainData.PckCertChain = text
	qe.PckCertificateChainData.Size += growth
	signed.CertificationData.Size += growth
	q.SignedDataSize += growth
	return must(abi.QuoteToAbiBytes(q)), certs
}

// verifier trusts the root of the certificates, and has lenient collateral that revokes one serial number.
func (m imitator) verifier(certs []*x509.Certificate, revoked *big.Int) Verifier {
	all := collateral()
	for address, r := range all {
		header := http.Header{}
		for name := range r.Header {
			_, text := m.chain([]byte(must(url.QueryUnescape(r.Header.Get(name)))))
			header.Set(name, url.QueryEscape(string(text)))
		}
		if crl, err := x509.ParseRevocationList(r.Body); err == nil {
			i := slices.IndexFunc(certs, func(c *x509.Certificate) bool {
				return bytes.Equal(c.RawSubject, crl.RawIssuer)
			})
			crl.RevokedCertificateEntries = []x509.RevocationListEntry{{SerialNumber: revoked, RevocationTime: then}}
			all[address] = Response{header, must(x509.CreateRevocationList(rand.Reader, crl, certs[i], m.key))}
			continue
		}
		name := strings.Split(string(r.Body), `"`)[1]
		field := lenient(r.Body, name)
		all[address] = Response{header, fmt.Appendf(nil, `{%q:%s,"signature":"%x"}`, name, field, m.sign(field))}
	}
	return Verifier{all, fmt.Sprintf("%x", sha256.Sum256(certs[2].Raw))}
}

// TestProduction shows, under a root of its own, what the recorded quote cannot.
func TestProduction(t *testing.T) {
	m := imitator{must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	quote, certs := m.quote(0)
	v := m.verifier(certs, big.NewInt(1))
	expect(t, v, quote, then, "<nil>")
	expect(t, m.verifier(certs, certs[0].SerialNumber), quote, then, "revoked")
	expect(t, Verifier{Collateral: v.Collateral}, quote, then, "Intel's root")
	mixed := collateral()
	mixed[tcbURL] = v.Collateral[tcbURL]
	expect(t, Verifier{Collateral: mixed}, recorded, then, "unknown authority")
	quote, certs = m.quote(1)
	expect(t, m.verifier(certs, big.NewInt(1)), quote, then, "may debug")
}

// FuzzVerify requires that no change of the recorded quote gives other claims.
func FuzzVerify(f *testing.F) {
	want := must(Verifier{}.Verify(recorded, then))
	for i := 19; i < len(recorded); i += 50 { // byte 1219 is part of a length
		changed := slices.Clone(recorded)
		changed[i] ^= 0x80
		f.Add(changed)
		f.Add(recorded[:i])
	}
	f.Fuzz(func(t *testing.T, quote []byte) {
		if got, err := (Verifier{}).Verify(quote, then); err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("forged: %+v", got)
		}
	})
}
