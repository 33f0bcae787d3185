package sevsnp

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-sev-guest/abi"
	"github.com/google/go-sev-guest/kds"
	fake "github.com/google/go-sev-guest/testing"
	"github.com/google/go-sev-guest/verify/testdata"
	"github.com/google/go-sev-guest/verify/trust"

	"althing/oracle/attest"
)

// recorded is a report of a real Milan processor, which the library carries. Its guest allowed debugging.
var (
	recorded = slices.Concat(testdata.AttestationBytes, testdata.VcekBytes)
	then     = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	firmware = Firmware{BootLoader: 2, SNP: 5, Microcode: 68}
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func Example() {
	c, err := Verifier{Product: "Milan", MinFirmware: firmware}.Verify(recorded, then)
	fmt.Println(c.Platform, c.Data[:5], c.Isolated, c.Current, err)
	// Output: amd-sev-snp [1 2 3 4 5] false false <nil>
}

func TestRecorded(t *testing.T) {
	milan := Verifier{Product: "Milan"}
	asPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: testdata.VcekBytes})
	c := must(milan.Verify(slices.Concat(testdata.AttestationBytes, asPEM), then))
	if !slices.Equal(c.Measurement, recorded[0x90:0xc0]) {
		t.Errorf("measurement %x", c.Measurement)
	}
	for want, v := range map[string]Verifier{
		"one of Genoa":   {Product: "Genoa"},
		"Milan or Genoa": {},
		"TCB":            {Product: "Milan", MinFirmware: Firmware{Microcode: 69}},
		"VMPL":           {Product: "Milan", VMPL: 1},
	} {
		if _, err := v.Verify(recorded, then); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	for _, now := range []time.Time{{}, then.AddDate(-5, 0, 0), then.AddDate(10, 0, 0)} {
		if _, err := milan.Verify(recorded, now); err == nil {
			t.Errorf("valid at %v", now)
		}
	}
}

// TestProduction signs the recorded report again under a root of its own, to change the guest's policy
// and to issue CRLs.
func TestProduction(t *testing.T) {
	builder := fake.AmdSignerBuilder{Keys: fake.DefaultAmdKeys(), ProductName: "Milan-B0", CSPID: "test",
		ArkCreationTime: then, AskCreationTime: then, AsvkCreationTime: then, VcekCreationTime: then}
	builder.VcekCustom.Extensions = fake.CustomExtensions(kds.TCBParts{BlSpl: 2, SnpSpl: 5, UcodeSpl: 68},
		recorded[0x1a0:0x1e0], "", "Milan-B0")
	signer := must(builder.TestOnlyCertChain())
	roots := &trust.ProductCerts{Ark: signer.Ark, Ask: signer.Ask}
	crl := func(days int, revoked *big.Int) []byte {
		return must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1),
			ThisUpdate: then.AddDate(0, -1, 0), NextUpdate: then.AddDate(0, 0, days),
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: revoked, RevocationTime: then}},
		}, signer.Ark, signer.Keys.Ark))
	}
	fresh := crl(1, big.NewInt(77))
	const plain, migrate, debug = 0x03, 0x07, 0x0b // bits 16 to 23 of the guest's policy
	policy := attest.Policy{Measurements: map[attest.Platform][][]byte{attest.SEVSNP: {recorded[0x90:0xc0]}}}
	for i, c := range []struct {
		guest byte
		v     Verifier
		want  string
	}{
		{plain, Verifier{MinFirmware: firmware, CRL: fresh, roots: roots}, "<nil>"},
		{debug, Verifier{MinFirmware: firmware, CRL: fresh, roots: roots}, "may debug"},
		{migrate, Verifier{MinFirmware: firmware, CRL: fresh, roots: roots}, "or migrate"},
		{plain, Verifier{CRL: fresh, roots: roots}, "not checked"},
		{plain, Verifier{MinFirmware: firmware, roots: roots}, "not checked"},
		{plain, Verifier{CRL: crl(-1, big.NewInt(77)), roots: roots}, "expired"},
		{plain, Verifier{CRL: crl(1, signer.Ask.SerialNumber), roots: roots}, "revoked"},
		{plain, Verifier{CRL: fresh}, "not AMD's"},
		{plain, Verifier{}, "trusted roots"},
	} {
		report := slices.Clone(testdata.AttestationBytes)
		report[10], c.v.Product = c.guest, "Milan"
		r, s, err := signer.Sign(abi.SignedComponent(report))
		if err = errors.Join(err, abi.SetSignature(r, s, report)); err != nil {
			t.Fatal(err)
		}
		err = policy.Check(c.v, append(report, signer.Vcek.Raw...), [64]byte{1, 2, 3, 4, 5}, then)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: %v, want %s", i, err, c.want)
		}
	}
}

// FuzzVerify requires that no change of the recorded quote gives other claims.
func FuzzVerify(f *testing.F) {
	v := Verifier{Product: "Milan"}
	want := must(v.Verify(recorded, then))
	for i := 10; i < len(recorded); i += 40 {
		changed := slices.Clone(recorded)
		changed[i] ^= 8
		f.Add(changed)
		f.Add(recorded[:i])
	}
	f.Fuzz(func(t *testing.T, quote []byte) {
		if got, err := v.Verify(quote, then); err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("forged: %+v", got)
		}
	})
}
