package node_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/nakamoto"
	"althing/server/node"
)

// Members seal blocks by hashing. Each request takes effect once, whoever is asked, also while one of them is away.
func TestSealedGroup(t *testing.T) {
	sign := withKeys(t, 3, 0)
	c := newCluster(t, 3, func(o *node.Options) {
		sign(o)
		o.Protocol = nakamoto.Protocol
		o.Config.Interval, o.Config.Effort, o.Config.Depth = time.Second, 100_000, 4 // Busy machines fork.
		o.SealShare = 0.1
	})
	ask := func(ids ...process.ID) {
		var calls sync.WaitGroup
		for _, id := range ids {
			for range 5 {
				calls.Go(func() { c.do(id, "x") })
			}
		}
		calls.Wait()
	}
	ask(1, 2, 3)
	c.close(2)
	ask(1, 3)
	c.open(2, c.founder)
	for len(c.apps[2].text()) < 25 { // until it hears of the others, it mines a chain of its own
		c.barrier(2)
	}
	ask(2)
	for id := range c.nodes {
		c.barrier(id)
		if n := len(c.apps[id].text()); n != 30 {
			t.Errorf("member %d applied %d requests, want 30", id, n)
		}
	}
}

// With a Sealer and a WallClock in its options, a node mines through the first and dates its blocks by the second.
func TestInjectedSealerAndClock(t *testing.T) {
	sign := withKeys(t, 1, 0)
	date := time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC)
	var seals, wrongDates atomic.Int64
	var mining sync.WaitGroup
	t.Cleanup(mining.Wait)
	c := newCluster(t, 1, func(o *node.Options) {
		sign(o)
		o.Protocol = nakamoto.Protocol
		o.Protocol.New = func(c process.Config) process.Process {
			return &dateChecker{nakamoto.Protocol.New(c), date.Unix(), &wrongDates}
		}
		o.Config.Interval, o.Config.Effort, o.Config.Depth = time.Second, 10_000, 1
		o.WallClock = func() time.Time { return date }
		o.Sealer = func(m process.Sealed, deliver func(process.Msg)) {
			newest := seals.Add(1)
			mining.Go(func() {
				for nonce := uint64(0); seals.Load() == newest && t.Context().Err() == nil; nonce += 1024 {
					if sealed := m.Seal(nonce, 1024); sealed != nil {
						deliver(sealed)
						return
					}
				}
			})
		}
	})
	c.do(1, "a")
	if seals.Load() == 0 || wrongDates.Load() > 0 {
		t.Errorf("the sealer was called %d times, and %d inputs had another date", seals.Load(), wrongDates.Load())
	}
}

// A dateChecker counts the inputs with an unexpected date.
type dateChecker struct {
	process.Process
	want  int64
	wrong *atomic.Int64
}

func (d *dateChecker) Step(in process.Input, out *process.Output) {
	if in.Date != d.want {
		d.wrong.Add(1)
	}
	d.Process.Step(in, out)
}

// A rewinder commits each request, and goes back to the state after the first one when there is a second.
type rewinder struct {
	process.Process
	first, last uint64 // indexes
}

func (r *rewinder) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Start:
		r.Process.Step(in, new(process.Output))
		r.first, r.last = in.State.Index+1, in.State.Index
	case process.Submit:
		r.last++
		out.Commit([]process.Entry{{Epoch: 1, Index: r.last, Req: in.Reqs[0], By: 1}})
		out.Certify(r.last)
	case process.Certified:
		if in.State.Index > r.first {
			out.SendStateAt(1, &nakamoto.State{By: 1}, r.first)
		}
	case process.Receive:
		out.LoadState()
	}
}

// A miner whose blocks were replaced takes back an earlier state of its own. Else it never applies entries again.
func TestOwnEarlierState(t *testing.T) {
	sign, sent := withKeys(t, 1, 0), make(chan error, 1)
	c := newCluster(t, 1, func(o *node.Options) {
		sign(o)
		o.Protocol = nakamoto.Protocol
		o.Protocol.New = func(c process.Config) process.Process { return &rewinder{Process: nakamoto.Protocol.New(c)} }
		o.Hooks.State = func(_ uint32, _ process.ID, _ int64, err error) { sent <- err }
	})
	c.do(1, "a")
	c.do(1, "b")
	if err := <-sent; err != nil || c.apps[1].text() != "a" {
		t.Errorf("the member has %q: %v", c.apps[1].text(), err)
	}
}
