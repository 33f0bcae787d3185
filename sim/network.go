package sim

import (
	"time"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/schedule"
	"althing/world"
)

// routeAll routes the messages in the News.
func (s *sim) routeAll() {
	for i := 0; i < len(s.w.News.Sent); i++ { // route may add a duplicate
		s.route(s.w.News.Sent[i])
	}
}

func (s *sim) deliver(e *eventqueue.Event) {
	if !s.putOff(e) {
		s.do(&schedule.Action{Kind: schedule.Deliver, Flight: world.FlightID(e.Arg), Node: process.ID(e.Node)})
	}
}

// route decides what becomes of a message on its way.
func (s *sim) route(id world.FlightID) {
	f, _ := s.w.Flight(id)
	e := eventqueue.Event{Kind: evDeliver, Node: uint16(f.To), Arg: uint64(id), At: s.now}
	if f.From == f.To {
		s.heap.Push(e) // in order: ties are broken by who was first
		return
	}
	s.opt.meter.note(f.Msg)
	n := s.node(f.From)
	if !s.meet(f.From, f.To) || s.blocks(&f) {
		s.enact(&schedule.Action{Kind: schedule.Drop, Flight: id})
		return
	}
	if n.net.Chance(s.plan.loss) {
		s.counts["loss"]++
		s.enact(&schedule.Action{Kind: schedule.Drop, Flight: id})
		return
	}
	if n.net.Chance(s.plan.duplicate) {
		s.counts["duplicate"]++
		s.enact(&schedule.Action{Kind: schedule.Duplicate, Flight: id})
	}
	e.At += s.travel(f.From, f.To, &n.net)
	if f.Large() {
		e.At += n.net.Around(s.plan.large)
	}
	if n.net.Chance(s.plan.tail) {
		s.counts["delay"]++
		e.At += n.net.Between(0, 2*time.Second)
	} else if !s.plan.faults.Has(Reorder) {
		last := n.lastTo(f.To)
		e.At = max(e.At, *last+1)
		*last = e.At
	}
	s.heap.Push(e)
}

// lastTo returns when the last message to a replica arrives.
func (n *node) lastTo(id process.ID) *time.Duration {
	for len(n.arrivals) < int(id) {
		n.arrivals = append(n.arrivals, 0)
	}
	return &n.arrivals[id-1]
}
