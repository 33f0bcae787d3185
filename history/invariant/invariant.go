// Package invariant checks histories against invariants that need no search for an order of the operations.
//
//	durable       The last read of each object reflects every acknowledged update, and no update that failed or was
//	              never invoked. It must begin after the last acknowledgment. This applies to sets, lists, counters
//	              and bank accounts.
//	bounded       Every read of a counter lies between the least and the greatest value that the counter can have
//	              had during the read.
//	conservation  Every read of a bank's accounts has the same total.
//	no-overdraft  The same, and no balance is negative.
//	fencing       The tokens of a lock increase with each grant, and the lock is not granted while its previous
//	              holder has neither released it nor outlasted its lease.
//
// An update with an unknown outcome may take effect at any time after its invocation, or never. Each check evaluates
// its invariant directly, in n log n, so there is no certificate.
package invariant

import (
	"fmt"

	"althing/history"
	"althing/internal/units"
)

// A Guarantee is one of the invariants in the package comment.
type Guarantee string

// The guarantees.
const (
	Durable      Guarantee = "durable"
	Bounded      Guarantee = "bounded"
	Conservation Guarantee = "conservation"
	NoOverdraft  Guarantee = "no-overdraft"
	Fencing      Guarantee = "fencing"
)

// A Report is a verdict and its reason. Operations are identified by their index.
type Report struct {
	Verdict history.Verdict
	Reason  string  // unless OK: one sentence, without a period
	Details string  // if Illegal: what is wrong in Core
	Core    []int32 // if Illegal: a few operations that show one violation
	// Affected has all lost updates or wrong results, if they can be identified.
	Affected []int32
}

func unknown(format string, args ...any) Report {
	return Report{Verdict: history.Unknown, Reason: fmt.Sprintf(format, args...)}
}

// violations collects the violations of one kind, and keeps the evidence of the first.
type violations struct{ Report }

func (v *violations) add(affected int32, core []int32, format string, args ...any) {
	if len(v.Affected) == 0 {
		v.Verdict, v.Core, v.Details = history.Illegal, core, fmt.Sprintf(format, args...)
	}
	v.Affected = append(v.Affected, affected)
}

// report completes the sentence "3 of 1,200 …".
func (v *violations) report(total int, predicate string) Report {
	v.Reason = fmt.Sprintf("%s of %s %s", units.Count(len(v.Affected)), units.Count(total), predicate)
	return v.Report
}
