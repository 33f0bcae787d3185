package dynamo

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"althing/process"
)

// keyPage returns the page of a node as another one receives it. old says that the node runs an earlier release.
func (c *cluster) keyPage(id process.ID, q KeyQuery, old bool) *KeyPage {
	r, span := c.replica(id), From(q.Cursor)
	p := r.BeginKeys(q)
	p.Add(slices.DeleteFunc(c.w.Records(id), func(x process.Record) bool { return !span.Has(x.Key) }))
	r.EndKeys(p)
	b, _ := p.AppendBinary(nil)
	if old {
		b = p.AppendNames(nil)
	}
	c.do(p.UnmarshalBinary(b))
	return p
}

// wantKeys lists the keys of all nodes, in pages of several sizes. The nodes in old run an earlier release.
func (c *cluster) wantKeys(now Instant, want string, old ...process.ID) {
	c.t.Helper()
	for _, limit := range []int{1, 2, 100} {
		var all []string
		for q, more := (KeyQuery{Limit: limit, Now: now}), true; more; more = q.Cursor != 0 {
			var pages []*KeyPage
			for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
				pages = append(pages, c.keyPage(id, q, slices.Contains(old, id)))
			}
			var names []string
			names, q.Cursor = MergeKeys(pages)
			all = append(all, names...)
		}
		if slices.Sort(all); strings.Join(all, " ") != want {
			c.t.Errorf("in pages of %d, the keys are %v, want %s", limit, all, want)
		}
	}
}

// A node that has missed deletes must not bring the keys back into a listing, and what it alone has must be there.
func TestListingHidesStaleCopies(t *testing.T) {
	const soon, later = 1 << 50, 1 << 51
	c := newCluster(t, 3)
	for _, cmd := range []string{"put deleted v", "put kept v", "put rewritten v", "put recreated v",
		"add @any/emptied a", "add @any/expired a", "add @any/extended a", fmt.Sprint("expire @any/extended ", soon)} {
		c.want(1, cmd, "")
	}
	c.split(3)
	for _, cmd := range []string{"del deleted", "del rewritten", "del recreated", "put recreated w", "put missed v",
		"rem @any/emptied a", fmt.Sprint("expire @any/expired ", soon), fmt.Sprint("expire @any/extended ", later)} {
		c.want(2, cmd, "")
	}
	c.want(3, "put,w=1 rewritten w", "")
	c.want(3, "put,w=1 alone v", "")
	const live = "@any/extended alone kept missed recreated rewritten"
	c.wantKeys(soon+1, live)
	c.wantKeys(soon+1, live, 1)
	c.wantKeys(soon+1, "@any/emptied @any/expired @any/extended alone deleted kept missed recreated rewritten", 3)
	c.heal()
	c.wantKeys(soon+1, live)
}

// A hint is the only copy of its key until the owner returns, and a stale one after the owner has taken a delete.
func TestListingOfHints(t *testing.T) {
	c, key := newCluster(t, 2), keyAt(t, "@1/", 2, 1)
	c.split(1)
	token := c.want(2, "put "+key+" v", "")
	c.wantKeys(0, key)
	c.want(1, "del "+key+" "+token, "")
	c.wantKeys(0, "")
}

// A node that leaves a place while its page is read finds no records there. They have moved, and were not deleted.
func TestListingDuringAChangeOfTheRing(t *testing.T) {
	c := newCluster(t, 3)
	c.want(1, "put k v", "")
	q, r := KeyQuery{Limit: 10}, c.replica(3).Clone().(*Replica)
	emptied := r.BeginKeys(q)
	r.regroup(&Ring{Removed: []process.ID{3}})
	r.EndKeys(emptied)
	if names, _ := MergeKeys([]*KeyPage{c.keyPage(1, q, false), emptied}); len(names) != 1 {
		t.Errorf("the keys are %v", names)
	}
}
