package nemesis

import (
	"fmt"
	"slices"
	"time"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/simdisk"
)

// A fault begins when inject is called, and ends with the functions that it has passed to injection.until.
type fault struct {
	name   string
	inject func(*injection)
	// masked says that the other members must keep serving while it lasts.
	masked bool
}

// faults lists each fault as often as its weight.
var faults = []fault{
	{"terminate", func(f *injection) { f.down(rig.Terminate, f.target) }, true},
	{"kill", func(f *injection) { f.down(rig.Kill, f.target) }, true},
	{"power loss", func(f *injection) { f.down(rig.PowerLoss, f.target) }, true},
	{"power loss", func(f *injection) { f.down(rig.PowerLoss, f.some()...) }, false},
	{"power loss of all", func(f *injection) { f.down(rig.PowerLoss, f.Machines()...) }, false},
	{"power loss behind a slow disk", (*injection).loseSlowDisk, false},
	{"isolation", func(f *injection) { f.partition([]*rig.Machine{f.target}, true, true) }, true},
	{"partition", func(f *injection) { f.partition(f.some(), true, true) }, false},
	{"one-way partition", (*injection).oneWay, true},
	{"cut link", (*injection).cutLink, true},
	{"slow network", (*injection).slowNetwork, false},
	{"connection reset", func(f *injection) { f.Net.Reset(f.target.Addr) }, true},
	{"failed write", func(f *injection) { f.failDisk(simdisk.Write) }, true},
	{"failed sync", func(f *injection) { f.failDisk(simdisk.Sync) }, true},
	{"power loss after a failed sync", (*injection).loseFailedSync, false},
	{"full disk", (*injection).fillDisk, true},
	{"slow disk", (*injection).slowDisk, true},
	{"hung disk", func(f *injection) { f.diskFault(); f.until(f.target.Disk.Hang()) }, true},
	{"clock jump", (*injection).jumpClock, true},
	{"clock drift", (*injection).driftClock, true},
}

// Names returns the names of all faults.
func Names() (names []string) {
	for _, f := range faults {
		names = append(names, f.name)
	}
	return slices.Compact(names)
}

// An injection is one occurrence of a fault.
type injection struct {
	*rig.Cluster
	random *rng.Source
	target *rig.Machine
	detail string // for the timeline
	ends   []func()
}

func (f *injection) until(end func()) { f.ends = append(f.ends, end) }

// some returns the target and about half of the other machines.
func (f *injection) some() []*rig.Machine {
	some := slices.DeleteFunc(f.Machines(), func(m *rig.Machine) bool {
		return m != f.target && f.random.Below(2) == 0
	})
	f.detail = fmt.Sprint(some)
	return some
}

func (f *injection) down(how rig.Stop, machines ...*rig.Machine) {
	for _, m := range machines {
		f.until(m.Down(how))
	}
}

// loseSlowDisk widens the window in which a member has acted on a write that is not durable.
func (f *injection) loseSlowDisk() {
	f.slowDisk()
	time.Sleep(f.random.Between(100*time.Millisecond, time.Second))
	f.down(rig.PowerLoss, f.target)
	f.target.Disk.SetSlowdown(1)
}

// loseFailedSync gives the member time to restart, and to build on data that are only in the cache.
func (f *injection) loseFailedSync() {
	f.failDisk(simdisk.Sync)
	time.Sleep(f.random.Between(time.Second, 4*time.Second))
	f.down(rig.PowerLoss, f.target)
}

func (f *injection) partition(side []*rig.Machine, out, in bool) {
	for _, a := range side {
		f.until(a.Impair())
		for _, b := range f.Machines() {
			if out && !slices.Contains(side, b) {
				f.until(f.Net.Cut(a.Addr, b.Addr))
			}
			if in && !slices.Contains(side, b) {
				f.until(f.Net.Cut(b.Addr, a.Addr))
			}
		}
	}
}

func (f *injection) oneWay() {
	out := f.random.Below(2) == 0
	f.detail = map[bool]string{true: "outgoing", false: "incoming"}[out]
	f.partition([]*rig.Machine{f.target}, out, !out)
}

func (f *injection) cutLink() {
	others := slices.DeleteFunc(f.Machines(), func(m *rig.Machine) bool { return m == f.target })
	if len(others) == 0 {
		return
	}
	a, b := f.target, rng.Pick(f.random, others)
	leader := f.Leader()
	followers := slices.DeleteFunc(f.Machines(), func(m *rig.Machine) bool { return m == leader })
	if f.NeedsLeader && len(followers) > 1 && f.random.Below(2) == 0 { // Most targets are leaders, and need no relay.
		i := f.random.Below(len(followers))
		a, b = followers[i], followers[(i+1+f.random.Below(len(followers)-1))%len(followers)]
	}
	f.detail = a.Name + " to " + b.Name
	if f.Relays && len(others) > 1 {
		f.until(f.LoseLink(a, b))
	} else {
		f.until(a.Impair())
		f.until(b.Exempt())
	}
	f.until(f.Net.Cut(a.Addr, b.Addr))
	f.until(f.Net.Cut(b.Addr, a.Addr))
}

func (f *injection) slowNetwork() {
	delay := f.random.Span(10*time.Millisecond, time.Second)
	f.detail = delay.String()
	f.until(f.target.Impair())
	for _, m := range f.Machines() {
		f.until(f.Net.Delay(f.target.Addr, m.Addr, delay))
		f.until(f.Net.Delay(m.Addr, f.target.Addr, delay))
	}
}

// diskFault allows the target to stop serving.
func (f *injection) diskFault() {
	f.until(f.target.Impair())
}

func (f *injection) failDisk(op simdisk.Op) {
	f.diskFault()
	f.target.Disk.FailAfter(op, f.random.Scale(1, 64))
	f.until(func() { f.target.Disk.FailAfter(op, 0) })
}

// fillDisk leaves less than a member's reserve, or nothing.
func (f *injection) fillDisk() {
	leave := rng.Pick(f.random, []int64{0, 4 << 10, 4 << 20, 6 << 20})
	f.detail = fmt.Sprint(leave, " bytes free")
	f.diskFault()
	f.until(f.target.Disk.Fill(leave))
}

func (f *injection) slowDisk() {
	latency := f.random.Span(20*time.Millisecond, 500*time.Millisecond)
	f.detail = latency.String()
	f.diskFault()
	f.target.Disk.SetSlowdown(int(latency / f.DiskLatency))
	f.until(func() { f.target.Disk.SetSlowdown(1) })
}

func (f *injection) jumpClock() {
	offset := f.random.Span(f.MaxOffset/1000, f.MaxOffset) * time.Duration(1-2*f.random.Below(2))
	f.detail = offset.String()
	f.target.Impair()()
	f.target.Clock.Jump(offset)
	f.until(func() { f.target.Clock.Jump(0) })
}

// driftClock also moves the wall clock, which is corrected at the end.
func (f *injection) driftClock() {
	drift := f.MaxDrift * float64(f.random.Below(201)-100) / 100
	f.detail = fmt.Sprintf("%+.2f %%", 100*drift)
	f.target.Clock.SetDrift(drift)
	f.until(func() {
		f.target.Clock.SetDrift(0)
		f.target.Clock.Jump(0)
	})
}
