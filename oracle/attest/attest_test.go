package attest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"althing/oracle/attest"
	"althing/oracle/attest/insecure"
)

func Example() {
	program := []byte("feeder 1.0")
	policy := attest.Policy{
		Measurements: map[attest.Platform][][]byte{attest.InsecureSoftware: {program}},
		BonusPercent: 50,
	}
	data := attest.Bind("prices", []byte("the operator's key"), [32]byte{1})
	quote := insecure.Quote(program, data)
	for _, policy.InsecureDevelopment = range []bool{false, true} {
		err := policy.Check(insecure.Verifier{}, quote, data, time.Now())
		weight, _ := policy.Weight(1010, err == nil)
		fmt.Println(weight, err)
	}
	// Output:
	// 1010 attest: the quote is not from hardware
	// 1515 <nil>
}

// fixed is a verifier that finds the same claims in each quote.
type fixed attest.Claims

func (f fixed) Verify([]byte, time.Time) (attest.Claims, error) { return attest.Claims(f), nil }

func TestPolicy(t *testing.T) {
	p := attest.Policy{Measurements: map[attest.Platform][][]byte{attest.TDX: {{1}}, attest.InsecureSoftware: {{1}}}}
	bind := func(network, key string, nonce byte) [64]byte {
		return attest.Bind(network, []byte(key), [32]byte{nonce})
	}
	for i, c := range []struct {
		change                  func(*fixed)
		production, development error
	}{
		{func(*fixed) {}, nil, nil},
		{func(f *fixed) { f.Measurement = []byte{2} }, attest.ErrProgram, attest.ErrProgram},
		{func(f *fixed) { f.Platform = attest.SEVSNP }, attest.ErrProgram, attest.ErrProgram},
		{func(f *fixed) { f.Data = bind("x", "k", 1) }, attest.ErrBinding, attest.ErrBinding},
		{func(f *fixed) { f.Data = bind("n", "x", 1) }, attest.ErrBinding, attest.ErrBinding},
		{func(f *fixed) { f.Data = bind("n", "k", 2) }, attest.ErrBinding, attest.ErrBinding},
		{func(f *fixed) { f.Data = bind("nk", "", 1) }, attest.ErrBinding, attest.ErrBinding},
		{func(f *fixed) { f.Platform = attest.InsecureSoftware }, attest.ErrSoftware, nil},
		{func(f *fixed) { f.Isolated = false }, attest.ErrExposed, nil},
		{func(f *fixed) { f.Current = false }, attest.ErrOutdated, nil},
	} {
		f := fixed{Platform: attest.TDX, Measurement: []byte{1}, Data: bind("n", "k", 1), Isolated: true, Current: true}
		c.change(&f)
		for development, want := range map[bool]error{false: c.production, true: c.development} {
			p.InsecureDevelopment = development
			if err := p.Check(f, nil, bind("n", "k", 1), time.Time{}); !errors.Is(err, want) {
				t.Errorf("case %d, development %v: %v, want %v", i, development, err, want)
			}
		}
	}
}

// TestForgedQuotesDoNotDecide gives quotes only to liars, who have just under a third of the weight.
func TestForgedQuotesDoNotDecide(t *testing.T) {
	for bonus := range 256 {
		p := attest.Policy{BonusPercent: uint8(bonus)}
		for _, earned := range []uint64{0, 1, 99, 12345, 1<<62 - 1} {
			liars, err := p.Weight(earned, true)
			honest, _ := p.Weight(2*earned+1, false)
			if err == nil && (liars >= honest || liars < earned) || err != nil && bonus <= 100 {
				t.Fatalf("bonus %d%%: %d against %d, %v", bonus, liars, honest, err)
			}
		}
	}
}
