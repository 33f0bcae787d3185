package adversary

import (
	"fmt"
	"reflect"

	"althing/blocks"
	"althing/process"
	"althing/process/simsig"
	"althing/sim/rng"
	"althing/world"
)

const (
	// memoryFrames bounds what one Byzantine replica may make an honest one hold, in frames. It leaves room for a
	// leader that fills a window of 64 slots with the largest batches.
	memoryFrames = 96
	// bytesPerEvent allows for the votes and requests in a log that was never compacted.
	bytesPerEvent = 256
	// A flood doubles from firstFlood messages to maxFlood, which is above every limit on a number of messages.
	firstFlood = 32
	maxFlood   = 16 << 10
	// maxFloodSignatures bounds the cost of a flood, in which every message is signed and verified.
	maxFloodSignatures = 256
	// floodsPerProbe is the number of different series that Flood tries.
	floodsPerProbe = 4
)

// CheckMemory reports a violation if an honest replica holds more than the run's commits and events explain.
func (a *Adversary) CheckMemory() *world.Violation {
	w := a.World
	limit := len(a.Replicas)*memoryFrames*a.Frame + int(w.Events())*bytesPerEvent
	for _, e := range w.Chosen() {
		limit += len(e.Req.Cmd)
	}
	for id := process.ID(1); int(id) <= w.Replicas(); id++ {
		if !w.Up(id) || w.Lies(id) {
			continue
		}
		if size := footprint(w.Process(id)); size > limit {
			return &world.Violation{Name: "Memory",
				Detail: fmt.Sprintf("replica %d holds %d bytes, and the run explains %d", id, size, limit)}
		}
	}
	return nil
}

// Flood checks that an honest replica stops storing the messages of a compromised one. It works on a copy of the
// process and discards the copy's effects, so the run goes on unchanged.
func (a *Adversary) Flood() (v *world.Violation) {
	w := a.World
	from, to := rng.Pick(&a.Source, a.Replicas), process.ID(1+a.Below(w.Replicas()))
	if !w.Up(to) || w.Lies(to) {
		return nil
	}
	f := flood{a: a, from: from, to: to, victim: w.Process(to).Clone()}
	defer func() {
		if x := recover(); x != nil {
			v = &world.Violation{Name: "Panic", Detail: fmt.Sprintf("replica %d, flooded with %v: %v", to, &f, x)}
		}
	}()
	f.size = footprint(f.victim)
	for i := 0; i < floodsPerProbe && v == nil; i++ {
		if survives(f.draw) && f.template != nil {
			v = f.run()
		}
	}
	return v
}

// A flood is a series of messages that differ in one counter.
type flood struct {
	a        *Adversary
	from, to process.ID
	victim   process.Process
	size     int // the victim's footprint
	template process.Msg
	counter  node // inside template
	signer   *signer
	out      process.Output
}

func (f *flood) String() string {
	return fmt.Sprintf("%s messages of replica %d that differ in %s.%s", f.template.Kind(), f.from,
		f.counter.owner.Name(), f.counter.name())
}

// draw chooses the next template and its counter. It leaves no template if there is no counter.
func (f *flood) draw() {
	a := f.a
	f.template = nil
	m := a.corpus.message(&a.Source)
	if m == nil {
		return
	}
	m, f.signer = clone(m), a.signer(f.from)
	f.signer.usurp = true
	if a.Below(3) == 0 {
		a.inflate(m, a.Frame/4)
	}
	// A header costs work. The work of a simulated one is so small that a flood would have unlimited hash power.
	counter, ok := a.choose(m, func(n *node) bool {
		return n.CanUint() && n.Type().Size() >= 4 && n.owner != reflect.TypeFor[blocks.Header]()
	})
	if ok && len(signatures(m)) <= maxFloodSignatures {
		f.template, f.counter = m, counter
	}
}

// run doubles the flood as long as the victim grows.
func (f *flood) run() *world.Violation {
	before, sent := f.size, 0
	for n := firstFlood; ; n = sent {
		for range n {
			if !f.send() {
				return nil
			}
		}
		last := f.size
		f.size, sent = footprint(f.victim), sent+n
		switch grown := f.size - before; {
		case f.size-last < n:
			return nil
		case sent >= maxFlood || grown > memoryFrames*f.a.Frame:
			return &world.Violation{Name: "Memory", Detail: fmt.Sprintf(
				"replica %d grew by %d bytes, and still grows, after %d %v", f.to, grown, sent, f)}
		}
	}
}

// send delivers the next message, and reports whether the victim's host accepted it.
func (f *flood) send() bool {
	var data []byte
	if !survives(func() {
		f.counter.SetUint(f.counter.Uint() + f.step())
		f.signer.sign(f.template)
		data = encode(f.template)
	}) {
		return false
	}
	m, err := f.a.Decode(data)
	if err != nil || len(data) > f.a.Frame || !simsig.Holds(m, f.from) {
		return false
	}
	w := f.a.World
	f.out.Reset()
	f.out.Chooser = f.a.Below
	f.victim.Step(process.Input{Kind: process.Receive, From: f.from, Msg: m, Now: w.Clock(f.to),
		Date: world.Date(w.Now(), f.to)}, &f.out)
	return true
}

// step returns what the counter grows by. A counter may pack a replica's ID into its low bits, which must stay.
func (f *flood) step() uint64 {
	if v := f.counter.Uint(); v > 1<<16 && process.ID(v) == f.from {
		return 1 << 16
	}
	return 1
}
