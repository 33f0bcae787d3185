package ranges

import (
	"cmp"
	"slices"

	"althing/server/kv"
)

// A Feed asks for the changes of a span.
type Feed struct {
	Span     kv.Span
	From, To int64 // revisions, both included
	Prev     bool  // with the versions that the events replaced
}

// Events calls done with all changes of a feed up to the revision through, at which all its ranges are closed. If no
// revision of the feed has passed yet, it waits a while for one; through is below From if none came.
func (n *Node) Events(f Feed, done func(changes []kv.Change, through int64, err error)) {
	n.Await(f.From-1, func() { n.events(f, done) })
}

func (n *Node) events(f Feed, done func([]kv.Change, int64, error)) {
	at := min(f.To, n.timestamps.known)
	switch {
	case f.From < n.meta.Compacted:
		done(nil, 0, kv.ErrCompacted)
		return
	case f.From > at:
		done(nil, at, nil)
		return
	}
	var pieces []partialAnswer
	g := n.gather(n.now+n.Timeout, func(err error) {
		if err != nil {
			done(nil, 0, err)
			return
		}
		changes, through := mergeChanges(pieces, at)
		done(changes, through, nil)
	})
	g.all(kv.Query{Kind: kv.QueryEvents, Span: f.Span, At: at, From: f.From, Prev: f.Prev}, func(p partialAnswer) {
		pieces = append(pieces, p)
	})
	g.end(nil)
}

// mergeChanges returns the changes of several ranges in one order, as far as all of them have answered. The events of
// one revision are in the order of the ranges.
func mergeChanges(pieces []partialAnswer, at int64) (merged []kv.Change, through int64) {
	through = at
	var all []kv.Change
	for _, p := range inOrder(pieces) {
		through, all = min(through, p.Through), append(all, p.Changes...)
	}
	slices.SortStableFunc(all, func(a, b kv.Change) int { return cmp.Compare(a.Revision, b.Revision) })
	for _, c := range all {
		switch last := len(merged) - 1; {
		case c.Revision > through:
			return merged, through
		case last >= 0 && merged[last].Revision == c.Revision:
			merged[last].Events = slices.Concat(merged[last].Events, c.Events)
		default:
			merged = append(merged, c)
		}
	}
	return merged, through
}
