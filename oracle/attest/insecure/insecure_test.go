package insecure_test

import (
	"fmt"
	"testing"
	"time"

	"althing/oracle/attest"
	"althing/oracle/attest/insecure"
)

func Example() {
	c, err := insecure.Verifier{}.Verify(insecure.Quote([]byte("anything"), [64]byte{}), time.Now())
	fmt.Println(c.Platform, string(c.Measurement), c.Isolated, err)
	// Output: insecure-software anything false <nil>
}

func FuzzNeverInProduction(f *testing.F) {
	f.Add(insecure.Quote([]byte("program"), [64]byte{1}))
	f.Add(insecure.Quote(nil, [64]byte{})[:50])
	f.Fuzz(func(t *testing.T, quote []byte) {
		c, _ := insecure.Verifier{}.Verify(quote, time.Time{})
		p := attest.Policy{Measurements: map[attest.Platform][][]byte{c.Platform: {c.Measurement}}}
		if p.Check(insecure.Verifier{}, quote, c.Data, time.Time{}) == nil {
			t.Errorf("%q passes", quote)
		}
	})
}
