package dynamo

import (
	"testing"

	"althing/process"
	"althing/world"
)

// A busy cluster has one place, which is written during each comparison by node 1.
type busy struct {
	*cluster
	lists int // that node 1 has sent
}

func newBusy(t *testing.T) *busy {
	b := &busy{cluster: onePlace(t, 3)}
	draws := 0
	b.w.Choose = func(n int) int { draws++; return draws % n }
	b.want(1, "put k 1", "")
	b.tick(5) // the comparisons after the start follow each other immediately
	return b
}

// move lets disks and messages move as still does, but for the messages that hold names.
func (b *busy) move(hold func(world.Flight) bool) {
	for moved := true; moved; {
		moved = false
		for id := process.ID(1); int(id) <= b.w.Replicas(); id++ {
			for ; b.w.Fetching(id) > 0; moved = true {
				b.do(b.w.Fetch(id, 0))
			}
			if n := b.w.Unsynced(id); n > 0 {
				b.do(b.w.Sync(id, n))
			}
		}
		for _, f := range b.w.Flights() {
			if _, ok := f.Msg.(*List); ok {
				b.lists++
			}
			if !hold(f) {
				moved = true
				b.do(b.w.Deliver(f.ID))
			}
		}
	}
}

// miss has node 2 do a command that node 1 never hears of.
func (b *busy) miss(cmd string) {
	b.begin(2, cmd)
	b.move(func(f world.Flight) bool { return f.To == 1 })
	for _, f := range b.w.Flights() {
		b.do(b.w.Drop(f.ID))
	}
}

// compare has node 1 begin a comparison. It takes a write before the others answer, and they get that afterwards; node
// 3 takes another, which node 1 gets afterwards.
func (b *busy) compare() {
	b.do(b.w.Timeout(1, tick))
	b.begin(1, "put one x")
	b.begin(3, "put three x")
	late := func(f world.Flight) bool {
		m, ok := f.Msg.(*Put)
		return ok && !m.Back && (f.From == 1 || f.To == 1)
	}
	b.move(func(f world.Flight) bool { _, ok := f.Msg.(*Compare); return ok || late(f) })
	b.move(late)
	b.move(func(world.Flight) bool { return false })
}

func TestWritesUnderWayCostFewLists(t *testing.T) {
	const comparisons = 100
	b := newBusy(t)
	for range comparisons {
		b.compare()
	}
	if b.lists == 0 || b.lists > comparisons/3 {
		t.Errorf("%d comparisons have sent %d lists", comparisons, b.lists)
	}
}

func TestBusyPlaceIsRepaired(t *testing.T) {
	for cmd, comparisons := range map[string]int{"put k 2": 2, "del k": 2 * thoroughOneIn} {
		b := newBusy(t)
		b.miss(cmd)
		for range comparisons {
			b.compare()
		}
		if !b.w.Converged([]process.ID{1, 2, 3}) {
			t.Errorf("node 1 lacks %q after %d comparisons", cmd, comparisons)
		}
	}
}
