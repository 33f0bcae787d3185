// Package sevsnp verifies attestation reports of AMD SEV-SNP without a connection, by
// github.com/google/go-sev-guest and the AMD roots in it.
//
// A quote is the report of 1184 bytes, followed by the chip's VCEK certificate in DER or PEM. Its
// measurement is the launch digest. Reports that a cloud's VLEK signed are refused.
package sevsnp

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/google/go-sev-guest/abi"
	"github.com/google/go-sev-guest/kds"
	pb "github.com/google/go-sev-guest/proto/sevsnp"
	"github.com/google/go-sev-guest/validate"
	"github.com/google/go-sev-guest/verify"
	"github.com/google/go-sev-guest/verify/trust"

	"althing/oracle/attest"
)

// Firmware has the security patch levels of a platform, as AMD's security bulletins name them.
type Firmware struct{ BootLoader, TEE, SNP, Microcode uint8 }

// A Verifier verifies the reports of one product line. Claims are Current only with MinFirmware and CRL.
type Verifier struct {
	Product     string   // Milan or Genoa
	MinFirmware Firmware // at the launch of the guest, and now
	CRL         []byte   // AMD's revocation list for the product, in DER
	VMPL        int      // privilege level of the program in the guest; 0 is the highest

	roots *trust.ProductCerts // replaces AMD's in tests
}

// Verify returns the claims of a genuine quote.
func (v Verifier) Verify(quote []byte, now time.Time) (attest.Claims, error) {
	c, err := v.verify(quote, now)
	if err != nil {
		return attest.Claims{}, fmt.Errorf("sevsnp: %w", err)
	}
	return c, nil
}

func (v Verifier) verify(quote []byte, now time.Time) (c attest.Claims, err error) {
	root, err := v.root(now)
	if err != nil {
		return c, err
	}
	if len(quote) <= abi.ReportSize || len(quote) > attest.MaxQuoteBytes {
		return c, fmt.Errorf("the quote has %d bytes; expected a report and its VCEK certificate", len(quote))
	}
	report, err := abi.ReportToProto(quote[:abi.ReportSize])
	if err != nil {
		return c, fmt.Errorf("read the report: %w", err)
	}
	vcek, err := trust.ParseCert(quote[abi.ReportSize:])
	if err != nil {
		return c, fmt.Errorf("read the VCEK certificate: %w", err)
	}
	a := &pb.Attestation{Report: report, CertificateChain: &pb.CertificateChain{VcekCert: vcek.Raw}}
	offline := &verify.Options{DisableCertFetching: true, Now: now,
		TrustedRoots: map[string][]*trust.AMDRootCerts{v.Product: {root}}}
	if err := verify.SnpAttestation(a, offline); err != nil {
		return c, fmt.Errorf("verify the report as one of %s: %w", v.Product, err)
	}
	policy, err := abi.ParseSnpPolicy(report.Policy)
	if err != nil {
		return c, err
	}
	f := v.MinFirmware
	least := kds.TCBParts{BlSpl: f.BootLoader, TeeSpl: f.TEE, SnpSpl: f.SNP, UcodeSpl: f.Microcode}
	// Any guest policy passes here: attest.Policy judges it by Isolated.
	wanted := &validate.Options{GuestPolicy: policy, MinimumTCB: least, MinimumLaunchTCB: least, VMPL: &v.VMPL}
	if err := validate.SnpAttestation(a, wanted); err != nil {
		return c, err
	}
	return attest.Claims{
		Platform: attest.SEVSNP, Measurement: report.Measurement, Data: [64]byte(report.ReportData),
		Isolated: !policy.Debug && !policy.MigrateMA,
		Current:  v.CRL != nil && f != Firmware{},
	}, nil
}

// root returns AMD's certificates for the product, unless the CRL revokes them. The library's own check
// would try to fetch a CRL, and accepts a fetched one that has expired.
func (v Verifier) root(now time.Time) (*trust.AMDRootCerts, error) {
	if now.IsZero() {
		return nil, errors.New("the time is missing")
	}
	if v.Product != "Milan" && v.Product != "Genoa" { // the library knows only their layout of patch levels
		return nil, fmt.Errorf("product %q: expected Milan or Genoa", v.Product)
	}
	root, err := trust.GetDefaultRootCerts(v.Product)
	if err != nil {
		return nil, err
	}
	if v.roots != nil {
		root.ProductCerts = v.roots
	}
	if v.CRL == nil {
		return root, nil
	}
	crl, err := x509.ParseRevocationList(v.CRL)
	if err == nil {
		err = crl.CheckSignatureFrom(root.ProductCerts.Ark)
	}
	if err != nil {
		return nil, fmt.Errorf("the CRL is not AMD's for %s: %w", v.Product, err)
	}
	if now.After(crl.NextUpdate) {
		return nil, fmt.Errorf("the CRL expired at %v: fetch %s", crl.NextUpdate, kds.CrlLinkByRole(v.Product, "ASK"))
	}
	for _, e := range crl.RevokedCertificateEntries {
		if e.SerialNumber.Cmp(root.ProductCerts.Ask.SerialNumber) == 0 {
			return nil, fmt.Errorf("AMD has revoked its signing key for %s", v.Product)
		}
	}
	return root, nil
}
