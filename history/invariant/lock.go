package invariant

import (
	"cmp"
	"math"
	"slices"
	"time"

	"althing/history"
)

// Locks checks a history of the model FencedLock for Fencing. A lease cannot begin before its acquire is invoked, so
// it lasts at least until the invocation plus its length. Without times, a grant that follows an unreleased
// lease cannot be decided.
func Locks(ops []Op, timed bool) Report {
	var unordered, shared violations
	count, undecided := 0, Report{Verdict: history.OK}
	for _, object := range byKey(ops) {
		var grants []int32
		released := map[int64]time.Duration{}
		for _, i := range object {
			o := &ops[i]
			if at, ok := released[o.Number]; o.F == "release" && (!ok || o.Call < at) {
				released[o.Number] = o.Call
			} else if o.F == "acquire" && o.Outcome == history.Done {
				grants = append(grants, i)
			}
		}
		count += len(grants)
		slices.SortStableFunc(grants, func(a, b int32) int { return cmp.Compare(ops[a].Number, ops[b].Number) })
		checkTokens(ops, grants, &unordered)
		holder, until := int32(-1), time.Duration(math.MinInt64)
		for _, i := range grants {
			if ops[i].Return < until && !timed && ops[holder].Amount > 0 {
				undecided = unknown("token %d was not released before %d was granted, and only the times of a history "+
					"in JSON show whether its lease had ended", ops[holder].Number, ops[i].Number)
			} else if ops[i].Return < until {
				shared.add(i, []int32{holder, i}, "token %d was neither released nor expired when %d was granted",
					ops[holder].Number, ops[i].Number)
			}
			if end := heldUntil(&ops[i], released, timed); end > until {
				holder, until = i, end
			}
		}
	}
	switch {
	case unordered.Verdict == history.Illegal:
		return unordered.report(count, "grants of a lock had a fencing token that was not above all earlier ones")
	case shared.Verdict == history.Illegal:
		return shared.report(count, "grants of a lock came while another client held it")
	}
	return undecided
}

// checkTokens finds the grants that repeat a token, or that follow a grant with a higher one.
// grants is sorted by token.
func checkTokens(ops []Op, grants []int32, v *violations) {
	earliest := int32(-1) // the first to return among those with higher tokens
	for at, i := range slices.Backward(grants) {
		o := &ops[i]
		switch {
		case at > 0 && ops[grants[at-1]].Number == o.Number:
			v.add(i, []int32{grants[at-1], i}, "token %d was granted twice", o.Number)
		case earliest >= 0 && ops[earliest].Return < o.Call:
			v.add(i, []int32{earliest, i}, "token %d was granted after %d", o.Number, ops[earliest].Number)
		}
		if earliest < 0 || o.Return < ops[earliest].Return {
			earliest = i
		}
	}
}

// heldUntil returns the earliest time at which a grant may have ended.
func heldUntil(grant *Op, released map[int64]time.Duration, timed bool) time.Duration {
	end := time.Duration(math.MaxInt64)
	if grant.Amount > 0 && timed {
		end = grant.Call + time.Duration(grant.Amount)*time.Millisecond
	}
	if at, ok := released[grant.Number]; ok {
		end = min(end, at)
	}
	return end
}
