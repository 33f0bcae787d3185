package api

import (
	"testing"

	"althing/protocol/pnyx"
	"althing/server/consortium/receipts"
)

// TestUnconfirmedRecord: the word of one peer supplies the receipt, but does not make the transaction done.
func TestUnconfirmedRecord(t *testing.T) {
	id := pnyx.NewID(1, 1)
	ops, _ := pnyx.ParseCommand("at k 0 ; set k v")
	d := &pnyx.Decision{ID: id, Case: &pnyx.Case{Transaction: &pnyx.Transaction{ID: id, Ops: ops}}}
	allocate(&d.Proof)
	b, _ := d.AppendBinary(nil)
	for want, unconfirmed := range map[string]bool{"done": false, "unconfirmed": true} {
		a := withRecord(pnyx.Account{Outcome: "forgotten"}, &receipts.Record{Decision: b, Unconfirmed: unconfirmed})
		if a.Outcome != want || a.Receipt == nil {
			t.Errorf("want %s with a receipt, got %+v", want, a)
		}
	}
}

// allocate points p at the zero value of a type that this package cannot name.
func allocate[T any](p **T) { *p = new(T) }
