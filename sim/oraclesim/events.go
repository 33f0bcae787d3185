package oraclesim

import (
	"time"

	"althing/oracle/feeds"
	"althing/process"
	"althing/protocol/ocr"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/world"
)

const (
	evRound   eventqueue.Kind = iota + 1 // one period before a round; arg: which
	evObserve                            // arg: which round
	evDeliver                            // arg: world.FlightID
	evTimer                              // arg: process.Timer
	evSync
	evRestart
	evImprovise
)

// fadingRounds pass after the first phase, until its late messages have arrived and all operators are up.
const fadingRounds = 5

// A faultProfile lists the faults of the first phase. Each seed enables only some; probabilities are in millionths.
type faultProfile struct {
	faultyRounds          int
	loss, duplicate, late int // of a message
	crash, compact        int // after a step
	partition             int // in a round
	skew                  time.Duration
}

func drawFaultProfile(d *rng.Source, rounds int) faultProfile {
	maybe := func(low, high int) int { return d.Below(2) * d.Scale(low, high) }
	return faultProfile{faultyRounds: rounds, loss: maybe(5000, 200_000), duplicate: maybe(5000, 200_000),
		late: maybe(5000, 200_000), crash: maybe(5000, 200_000), compact: maybe(5000, 200_000),
		partition: maybe(50_000, 500_000), skew: time.Duration(maybe(10, 1000)) * period / 1000}
}

// A node has what is under way at a replica.
type node struct {
	timers  [process.MaxTimer + 1]time.Duration // when each fires
	syncing bool
}

func (r *run) faulty() bool { return r.w.Now() < time.Duration(r.faultyRounds)*period }

// fault decides whether a fault happens now, and counts it.
func (r *run) fault(name string, chance int) bool {
	if !r.faulty() || !r.dice.Chance(chance) {
		return false
	}
	r.Faults[name]++
	return true
}

func (r *run) after(d time.Duration, kind eventqueue.Kind, id process.ID, arg uint64) {
	r.agenda.Push(eventqueue.Event{At: r.w.Now() + d, Kind: kind, Node: uint16(id), Arg: arg})
}

func (r *run) happen(e *eventqueue.Event) {
	id, n := process.ID(e.Node), &r.nodes[e.Node]
	switch e.Kind {
	case evRound:
		r.prepare(e.Arg)
		return
	case evImprovise:
		r.improvise()
		return
	case evObserve:
		round := number(int(e.Arg))
		r.did(r.w.Submit(id, []process.Request{{Cmd: ocr.Observe(round, r.market.read(round))}}))
	case evDeliver:
		r.did(r.w.Deliver(world.FlightID(e.Arg)))
	case evTimer:
		if n.timers[e.Arg] == e.At {
			r.did(r.w.Timeout(id, process.Timer(e.Arg)))
		}
	case evSync:
		n.syncing = false
		r.did(r.w.Sync(id, r.w.Unsynced(id)))
	case evRestart:
		r.did(r.w.Restart(id))
	}
	if r.Violation == nil && r.w.Up(id) {
		r.follow(id)
	}
}

// prepare plans the n-th round: the sources' values, a partition, and when each operator has fetched.
func (r *run) prepare(n uint64) {
	r.market.move(number(int(n)))
	r.after(period, evRound, 0, n+1)
	r.did(r.w.Heal())
	replicas := len(r.nodes) - 1
	if r.fault("partition", r.partition) {
		for range r.dice.Below(replicas * replicas) {
			r.did(r.w.Cut(process.ID(1+r.dice.Below(replicas)), process.ID(1+r.dice.Below(replicas))))
		}
	}
	for id := range process.ID(replicas) {
		delay := period + r.dice.Between(0, feeds.MaxTimeout(period))
		if r.skew > 0 && r.fault("skew", 500_000) {
			delay += r.dice.Between(0, 2*r.skew) - r.skew
		}
		r.after(delay, evObserve, id+1, n)
	}
}

// follow plans what a step of a replica has caused, and may crash the replica.
func (r *run) follow(id process.ID) {
	if r.fault("compact", r.compact) {
		r.did(r.w.Flush(id))
		r.did(r.w.Compact(id))
	}
	news := &r.w.News
	for _, t := range news.Timers {
		r.nodes[t.Node].timers[t.Timer] = r.w.Now() + t.Span.Min
		r.after(t.Span.Min, evTimer, t.Node, uint64(t.Timer))
	}
	if r.adversary != nil {
		r.adversary.Intercept()
	}
	r.routeAll()
	if r.fault("crash", r.crash) {
		r.did(r.w.Crash(id, r.dice.Below(1+r.w.Unsynced(id))))
		r.after(r.dice.Span(period/10_000, 3*period), evRestart, id, 0)
	} else if n := &r.nodes[id]; !n.syncing && r.w.Unsynced(id) > 0 {
		n.syncing = true
		r.after(r.dice.Between(0, period/100), evSync, id, 0)
	}
}

// routeAll routes the messages in the News, and resets it.
func (r *run) routeAll() {
	news := &r.w.News
	for i := 0; i < len(news.Sent); i++ { // a duplicate is appended
		r.route(news.Sent[i])
	}
	news.Reset()
}

func (r *run) route(id world.FlightID) {
	f, _ := r.w.Flight(id)
	r.overhear(&f)
	delay := r.dice.Between(0, period/40)
	switch {
	case f.From == f.To:
		delay = 0
	case r.fault("loss", r.loss):
		r.did(r.w.Drop(id))
		return
	case r.fault("duplicate", r.duplicate):
		r.did(r.w.Duplicate(id))
	case r.fault("delay", r.late):
		delay = r.dice.Span(period/40, 3*period)
	}
	r.after(delay, evDeliver, f.To, uint64(id))
}
