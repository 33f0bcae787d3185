package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/process/logdamage"
	"althing/sim/fault"
	"althing/sim/rng"
)

// Options say what Run simulates. Nodes and Ranges of 0 are drawn from the seed.
type Options struct {
	Shape
	Faults   fault.Set     // each seed uses some of them
	Duration time.Duration // of the faults; 0: 3 s
	Clients  int           // 0: drawn from the seed
}

// A Result says what a run has done.
type Result struct {
	Nodes, Ranges int
	Faults        fault.Set // that the seed has used
	Writes        int       // that were answered
	Across        int       // those of them that changed several ranges
	Reads         int
	Unknown       int // writes without an answer
	Events        int
	Leases        int // that ended with keys
	Splits, Moves int
	Crashes       int
	Corruptions   int // faults that damaged the disks of one member, or of all
}

// Add adds the counts of another run.
func (r *Result) Add(o *Result) {
	r.Writes, r.Across, r.Reads = r.Writes+o.Writes, r.Across+o.Across, r.Reads+o.Reads
	r.Unknown, r.Events, r.Leases = r.Unknown+o.Unknown, r.Events+o.Events, r.Leases+o.Leases
	r.Splits, r.Moves, r.Crashes = r.Splits+o.Splits, r.Moves+o.Moves, r.Crashes+o.Crashes
	r.Corruptions += o.Corruptions
}

// String returns the counts as a sentence.
func (r *Result) String() string {
	return fmt.Sprintf("%d writes (%d over several ranges, %d more without a result), %d reads, %d events; %d splits, "+
		"%d moves, %d crashes", r.Writes, r.Across, r.Unknown, r.Reads, r.Events, r.Splits, r.Moves, r.Crashes)
}

// ErrOptions is wrapped by the error for options that make no sense. Any other error of Run is a broken promise.
var ErrOptions = errors.New("cannot simulate")

// Run simulates a cluster under faults. Then the faults end, and it must answer again, and finish what it had begun.
// It must also answer while one link stays cut (fault.Partition), and while one disk stays full (fault.SlowDisk).
func Run(p process.Protocol, o Options) (result Result, err error) {
	d := rng.New(o.Seed, 1)
	o.Nodes, o.Ranges = cmp.Or(o.Nodes, 3+d.Below(3)), cmp.Or(o.Ranges, 1+d.Below(4))
	if err := o.check(); err != nil {
		return result, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	w := newWorld(p, o.Shape)
	w.corrupts = o.Faults.Has(fault.Corrupt) && logdamage.Repairs(p)
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("at %v: Panic: %v", w.now, r)
		}
	}()
	w.bootstrap()
	c := &clients{w: w}
	n := &nemesis{w: w, clients: c, result: &result}
	some, more := d.Uint64(), d.Uint64() // so each fault is in three runs of four
	w.faults, w.rate = o.Faults&fault.Set(some|more), d.Scale(100, 50_000)
	result = Result{Nodes: o.Nodes, Faults: w.faults}
	if w.err == nil {
		c.begin(cmp.Or(o.Clients, 2+d.Below(6)))
		n.begin()
		w.pass(cmp.Or(o.Duration, 3*time.Second))
		n.end()
		c.end()
		n.awaitQuiescence()
		n.lastingFaults(result.Faults)
		n.awaitQuiescence()
		c.finish()
	}
	if w.err == nil {
		result.Ranges = len(w.anyMember().directory.WithKeys())
		result.Splits = result.Ranges - o.Ranges
		err = c.check(&result)
	}
	w.close()
	return result, cmp.Or(w.err, err)
}

// anyMember returns a member that can serve clients, or the first if none can.
func (w *world) anyMember() *member {
	first := w.rand.Below(len(w.members))
	for i := range w.members {
		if m := w.members[(first+i)%len(w.members)]; m.node != nil && m.id != w.Lost &&
			!slices.Contains(w.avoided, m) {
			return m
		}
	}
	return w.members[0]
}
