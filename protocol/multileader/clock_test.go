package multileader

import (
	"slices"
	"testing"
	"time"

	"althing/process"
)

// TestClockAYearAhead: both replicas have a write from a fast clock. Of their own writes, the later one still wins.
func TestClockAYearAhead(t *testing.T) {
	var all []*desk
	for id := range process.ID(3) {
		all = append(all, newDesk(LastWriter, process.Config{Self: id + 1}, 1, 2, 3))
	}
	var writes []*Write
	put := func(d *desk, value string, now time.Duration) {
		q := process.Request{Kind: process.Command, Cmd: []byte("put k " + value)}
		d.step(process.Input{Kind: process.Submit, Now: now, Reqs: []process.Request{q}})
		writes = append(writes, d.log[len(d.log)-1])
	}
	deliver := func() {
		for _, w := range writes {
			for _, d := range all {
				d.step(process.Input{Kind: process.Receive, From: process.ID(w.Dot.Actor), Msg: w})
			}
		}
	}
	put(all[2], "future", 365*24*time.Hour)
	deliver()
	put(all[1], "earlier", time.Second)
	put(all[1], "earlier", 2*time.Second)
	put(all[0], "later", 3*time.Second)
	deliver()
	for _, d := range all {
		if got := d.rule.shown(d.keys["k"]); !slices.Equal(got, []string{"later"}) {
			t.Errorf("replica %d: %s", d.cfg.Self, got)
		}
	}
}

// TestForeignToken: a token with writes that the replica lacks is refused, so it cannot cover later ones.
func TestForeignToken(t *testing.T) {
	d := newDesk(Siblings, process.Config{Self: 1}, 1)
	if got := d.say("set k {1:20} stale"); got != process.Behind.String() {
		t.Errorf("the write with the token: %s", got)
	}
	d.say("put k new")
	if got := d.say("get k"); got != `{1:1} "new"` {
		t.Errorf("the next write: %s", got)
	}
}
