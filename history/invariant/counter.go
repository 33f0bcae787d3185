package invariant

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"althing/history"
	"althing/internal/units"
)

// Counters checks a history of the model Counter for Bounded or Durable.
func Counters(ops []Op, g Guarantee) Report {
	var wrong violations
	undecided, reads := Report{Verdict: history.OK}, 0
	for _, object := range byKey(ops) {
		var b bounds
		for _, i := range object {
			if ops[i].F == "add" {
				b.add(&ops[i], ops[i].Amount)
			}
		}
		b.sum()
		if g == Durable {
			read, final := finalRead(ops, object)
			if !final {
				undecided = noFinalRead(ops[object[0]].Key)
			} else if low, high := b.during(&ops[read]); ops[read].Number < low || ops[read].Number > high {
				return wrongFinalValue(read, "the counter", ops[read].Number, low, high)
			}
			continue
		}
		for _, i := range object {
			if o := &ops[i]; o.F == "read" && o.Outcome == history.Done {
				reads++
				if low, high := b.during(o); o.Number < low || o.Number > high {
					wrong.add(i, []int32{i}, "the counter was %s during this read", span(low, high))
				}
			}
		}
	}
	if wrong.Verdict == history.Illegal {
		return wrong.report(reads, "reads returned a value that the counter cannot have had")
	}
	if g == Bounded && reads == 0 && len(ops) > 0 {
		return unknown("no read succeeded")
	}
	return undecided
}

func wrongFinalValue(read int32, what string, value, low, high int64) Report {
	return Report{Verdict: history.Illegal, Core: []int32{read}, Details: what + " must be " + span(low, high),
		Reason: fmt.Sprintf("updates were lost or repeated: %s ends at %s, and must be %s", what, units.Count(value),
			span(low, high))}
}

func span(low, high int64) string {
	if low == high {
		return units.Count(low)
	}
	return "between " + units.Count(low) + " and " + units.Count(high)
}

// A change is a step of a sum over time.
type change struct {
	at     time.Duration
	amount int64
}

// A series is a sum over time. After accumulate, each change has the sum up to it.
type series []change

func (s series) accumulate() {
	slices.SortFunc(s, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(s); i++ {
		s[i].amount += s[i-1].amount
	}
}

func (s series) before(t time.Duration) int64 {
	if i := sort.Search(len(s), func(i int) bool { return s[i].at >= t }); i > 0 {
		return s[i-1].amount
	}
	return 0
}

// bounds has the updates of one number, by sign.
type bounds struct{ invokedUp, invokedDown, acknowledgedUp, acknowledgedDown series }

func (b *bounds) add(o *Op, amount int64) {
	invoked, acknowledged := &b.invokedUp, &b.acknowledgedUp
	if amount < 0 {
		invoked, acknowledged = &b.invokedDown, &b.acknowledgedDown
	}
	if *invoked = append(*invoked, change{o.Call, amount}); o.Outcome == history.Done {
		*acknowledged = append(*acknowledged, change{o.Return, amount})
	}
}

func (b *bounds) sum() {
	for _, s := range []series{b.invokedUp, b.invokedDown, b.acknowledgedUp, b.acknowledgedDown} {
		s.accumulate()
	}
}

// during returns the range of a read. It sees the updates that precede it, and may see those that do not follow it.
func (b *bounds) during(read *Op) (low, high int64) {
	return b.acknowledgedUp.before(read.Call) + b.invokedDown.before(read.Return+1),
		b.acknowledgedDown.before(read.Call) + b.invokedUp.before(read.Return+1)
}
