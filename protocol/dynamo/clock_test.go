package dynamo

import (
	"strings"
	"testing"
	"time"

	"althing/clock"
	"althing/process"
	"althing/protocol/internal/hlc"
)

const year = 365 * 24 * time.Hour

// laterWins writes a key on both sides of a partition, and expects the later write to win.
func (c *cluster) laterWins(key string, first, second process.ID) {
	c.t.Helper()
	c.split(first)
	for range 3 { // a clock that has stopped would let the number of writes decide
		c.want(first, "put,w=1 "+key+" earlier", "")
	}
	c.tick(1)
	c.want(second, "put,w=1 "+key+" later", "")
	c.heal()
	c.want(first, "get,r=all "+key, `"later"`)
}

// TestClockAYearAhead: after one write from a fast clock, the last writer still wins: for that key, for others, and
// after restarts.
func TestClockAYearAhead(t *testing.T) {
	c := newCluster(t, 3)
	c.do(c.w.SetClock(3, 0, year))
	c.want(3, "put,w=all @lww/a future", "")
	if got := c.w.Process(1).(*Replica).Report().Ahead; got < year-time.Second || got > year {
		t.Errorf("the report has a timestamp that is %v ahead", got)
	}
	c.do(c.w.Crash(2, 0))
	c.do(c.w.Restart(2))
	c.laterWins("@lww/b", 1, 2)
	c.laterWins("@lww/a", 2, 1)
	c.laterWins("@lww/a", 1, 2)
	c.w.Advance(c.w.Now() + futureMemory)
	c.tick(1)
	if got := c.w.Process(1).(*Replica).Report().Ahead; got != 0 {
		t.Errorf("the report still has a timestamp that is %v ahead", got)
	}
}

// TestPoisonedRecords: every node has a timestamp from the future on its disk, and no memory of it.
func TestPoisonedRecords(t *testing.T) {
	c := newCluster(t, 3)
	for id := range process.ID(3) {
		c.do(c.w.SetClock(id+1, 0, time.Second))
		c.w.Process(id + 1).(*Replica).clock.Entered = time.Second // no new epoch, as in a release without them
	}
	c.do(c.w.SetClock(3, 0, year))
	c.want(3, "put,w=all @lww/a future", "")
	for id := range process.ID(2) {
		if epoch := c.w.Process(id + 1).(*Replica).epoch; epoch != 0 {
			t.Fatalf("node %d is in epoch %d already", id+1, epoch)
		}
		c.do(c.w.Crash(id+1, 0))
		c.do(c.w.Restart(id + 1))
	}
	c.laterWins("@lww/a", 1, 2)
}

// TestTokenFromTheFuture: clients cannot move the clock.
func TestTokenFromTheFuture(t *testing.T) {
	for _, at := range []clock.Hybrid{clock.NewHybrid(uint64(year.Milliseconds()), 0), hlc.Resume(9).Last, 1<<64 - 1} {
		c, tail := newCluster(t, 3), ";"+at.String()+";"+mark("@lww/a")
		if _, why := c.ask(1, "set @lww/a 7:1;7:1"+tail+" x"); !strings.HasPrefix(why, "Behind: the token has a time") {
			t.Errorf("%v: %q", at, why)
		}
		text := c.want(1, "set,w=all @lww/a ;"+tail+" x", "")
		if got, err := parseToken(text, "@lww/a"); err != nil || got.at.Wall() > 0 {
			t.Errorf("a token of %v gave a write the time %v, %v", at, got.at, err)
		}
	}
}

// TestEpochSpreadsWithoutWrites: a new member's first write, and that of one that was down, win over earlier writes
// that they do not have yet.
func TestEpochSpreadsWithoutWrites(t *testing.T) {
	c := newCluster(t, 3)
	c.do(c.w.Crash(2, 0))
	c.do(c.w.SetClock(3, 0, year))
	c.want(3, "put @lww/a future", "")
	key := keyAt(t, "@lww/", 4, 1, 4)
	c.want(1, "put "+key+" earlier", "")
	c.do(c.w.Crash(3, 0))
	c.w.Advance(time.Second)
	c.members(1, 2, 3, 4)
	c.still()
	c.want(4, "put "+key+" later", "")
	c.want(1, "get,r=2 "+key, `"later"`)

	c.do(c.w.Restart(2))
	c.do(c.w.Timeout(1, tick))
	for _, f := range c.w.Flights() {
		if _, ok := f.Msg.(*Ping); ok {
			c.do(c.w.Deliver(f.ID))
		}
	}
	if epoch := c.w.Process(2).(*Replica).epoch; epoch != 1 {
		t.Errorf("the node that was down is in epoch %d", epoch)
	}
}
