package archive

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// damages are the ways in which an object can go bad. Nil deletes it.
var damages = map[string]func(data, other []byte) []byte{
	"missing":   func(_, _ []byte) []byte { return nil },
	"empty":     func(_, _ []byte) []byte { return []byte{} },
	"truncated": func(data, _ []byte) []byte { return data[:len(data)-1] },
	"replaced":  func(_, other []byte) []byte { return other },
	"flipped": func(data, _ []byte) []byte {
		data = slices.Clone(data)
		data[len(data)*3/4] ^= 4
		return data
	},
}

// damaged returns a copy of the cluster in whose repository one object is damaged.
func (c cluster) damaged(t *testing.T, name, other string, damage func(data, other []byte) []byte) *cluster {
	objects := c.target.Objects()
	c.t, c.target = t, c.target.Clone()
	c.settings.Store = c.target
	if data := damage(objects[name], objects[other]); data == nil {
		must(t, c.target.Delete(context.Background(), name))
	} else {
		must(t, c.target.Put(context.Background(), name, bytes.NewReader(data), -1))
	}
	return &c
}

// verified requires that a verification finds exactly one problem, with all the texts.
func (c *cluster) verified(texts ...string) {
	c.t.Helper()
	checked, _, err := c.catalog().Verify(context.Background(), "", func(_, _ int64) {})
	must(c.t, err)
	problems := checked[0].Problems()
	for _, text := range texts {
		if len(problems) != 1 || !strings.Contains(problems[0], text) {
			c.t.Fatalf("got problems %q, want one with %q", problems, text)
		}
	}
}

func TestDamageIsReportedAndNeverSkipped(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		whole := newCluster(t, 1)
		if whole.settings.BaseEvery = 9 * time.Second; encrypted {
			_, whole.settings.Key = newKey(t)
		}
		whole.run(func() {
			whole.write(15 * time.Second)
			whole.writer().stop()
		})
		g := whole.catalog().Generations[0]
		n := len(g.segments)
		for how, damage := range damages {
			if encrypted && how != "flipped" && how != "truncated" {
				continue
			}
			for where, i := range map[string]int{"old": 3, "recent": n - 2, "tail": n - 1} {
				t.Run(fmt.Sprint(how, " ", where, " segment, encrypted ", encrypted), func(t *testing.T) {
					s := g.segments[i]
					c := whole.damaged(t, s.path(g.Name), g.segments[1].path(g.Name), damage)
					last := fmt.Sprintf("last restorable point before it is %v", s.from)
					c.verified(s.to.name(), last)
					c.refused(Goal{Revision: s.to.Revision}, last)
					c.check(Goal{Revision: s.from.Revision})
					if where == "old" { // The second base backup is after it.
						c.check(Goal{Revision: c.last().revision})
					} else {
						c.refused(Goal{}, last)
					}
				})
			}
			t.Run(fmt.Sprint(how, " base backup, encrypted ", encrypted), func(t *testing.T) {
				c := whole.damaged(t, g.bases[1].path(g.Name), g.bases[0].path(g.Name), damage)
				c.verified(g.bases[1].name())
				c.check(Goal{Revision: c.last().revision})
			})
		}
		c := whole.damaged(t, g.Name+"/"+headName, "", damages["empty"])
		c.verified(headName)
		c.check(Goal{Revision: c.last().revision})
	}
}

// The writer crashed after a base backup, and before the segments up to its revision.
func TestALogBehindABaseBackupDoesNotReachIt(t *testing.T) {
	at := func(revision int64) Position { return Position{revision, revision} }
	g := &Generation{
		bases:    []storedBase{{baseID: baseID{at(10), at(10)}}, {baseID: baseID{at(80), at(40)}}},
		segments: []storedSegment{{segmentID: segmentID{at(10), at(40)}}, {segmentID: segmentID{at(40), at(50)}}},
	}
	g.measure()
	c := &Catalog{Generations: []*Generation{g}}
	if p, err := c.find(Goal{Revision: 60}); err == nil {
		t.Errorf("revision 60 is in %v to %v", p.First, p.Last)
	}
	if p, err := c.find(Goal{}); err != nil || p.First != at(80) {
		t.Errorf("the latest point is %v: %v", p.Last, err)
	}
}

func TestTheBranchOfAReplacedWriterIsNotTheLatest(t *testing.T) {
	link := func(from, to Position) storedSegment { return storedSegment{segmentID: segmentID{from, to}} }
	fork, tail, after, stale := Position{5, 1}, Position{9, 2}, Position{9, 3}, Position{9, 4}
	run := []storedSegment{link(Position{}, fork), link(fork, tail), link(tail, after), link(fork, stale)}
	if got := mainBranch(run, tail); !slices.Equal(got, run[:3]) {
		t.Errorf("got %v", got)
	}
	run[3].to.Revision++ // Keys count first.
	if got := mainBranch(run, tail); !slices.Equal(got, []storedSegment{run[0], run[3]}) {
		t.Errorf("got %v", got)
	}
}

func FuzzSegment(f *testing.F) {
	to := Position{3, 9}
	f.Add(appendMark(appendLeases(appendLease(nil, 1, 5), []int64{1}), to, 0))
	f.Add(appendMark([]byte{recordChange, 2, 1, 1, 'k', 1, 0, 0, 1, 'v', recordAccess, 1, 2, 0, 0}, to, 0))
	f.Fuzz(func(t *testing.T, records []byte) {
		s := &segment{records: records}
		s.from, s.to = Position{1, 1}, to
		var last *record
		if err := s.each(func(r *record) bool { last = r; return true }); err == nil && last.mark != to {
			t.Errorf("a segment ends with %+v", last)
		}
	})
}
