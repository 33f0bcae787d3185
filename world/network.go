package world

import (
	"slices"

	"althing/process"
	"althing/process/simsig"
	"althing/trace"
)

// A FlightID identifies one copy of a message in transit. It is never reused.
type FlightID uint64

// A Flight is a message in transit.
type Flight struct {
	ID       FlightID
	From, To process.ID
	Msg      process.Msg

	forged bool     // the receiver's host rejects it
	since  uint64   // the number of the event in which it left
	image  *Machine // the application state that travels with it
	order  uint64   // number among all that were sent
}

// A network is the messages in flight, in slots that are used again. The low
// half of a FlightID is the slot, the high half counts the slot's uses.
type network struct {
	slots []Flight // free if Msg is nil
	free  []uint32
	sent  uint64
}

const slotBits = 32

func (n *network) add(f Flight) FlightID {
	n.sent++
	f.order = n.sent
	if k := len(n.free); k > 0 {
		slot := n.free[k-1]
		n.free = n.free[:k-1]
		f.ID = n.slots[slot].ID + 1<<slotBits
		n.slots[slot] = f
	} else {
		f.ID = FlightID(len(n.slots))
		n.slots = append(n.slots, f)
	}
	return f.ID
}

func (n *network) find(id FlightID) *Flight {
	slot := uint32(id)
	if int(slot) >= len(n.slots) || n.slots[slot].ID != id || n.slots[slot].Msg == nil {
		return nil
	}
	return &n.slots[slot]
}

func (n *network) remove(f *Flight) {
	f.Msg, f.image = nil, nil
	n.free = append(n.free, uint32(f.ID))
}

// Flight returns the message in flight as id, if it still is.
func (w *World) Flight(id FlightID) (Flight, bool) {
	if f := w.net.find(id); f != nil {
		return *f, true
	}
	return Flight{}, false
}

// Flights returns all messages in flight in the order in which they were sent.
func (w *World) Flights() []Flight {
	var fs []Flight
	for i := range w.net.slots {
		if w.net.slots[i].Msg != nil {
			fs = append(fs, w.net.slots[i])
		}
	}
	slices.SortFunc(fs, func(a, b Flight) int {
		if a.order < b.order {
			return -1
		}
		return 1
	})
	return fs
}

// Deliver delivers the message. If the receiver is down, the link is cut, or a signature in
// the message is forged, the message is lost, which is no error.
func (w *World) Deliver(id FlightID) error {
	f := w.net.find(id)
	if f == nil {
		return errNoFlight
	}
	r := w.replica(f.To)
	if r == nil || r.proc == nil || w.replica(f.From).cut.has(f.To) {
		return w.drop(f)
	}
	if r.paused {
		return errPaused
	}
	if f.forged {
		return w.drop(f)
	}
	m, image, since, from := f.Msg, f.image, f.since, f.From
	w.in = process.Input{Kind: process.Receive, From: w.replica(from).name, Msg: m}
	w.net.remove(f)
	if w.wire && from != r.id {
		var err error
		if w.in.Msg, err = w.decoded(m); err != nil {
			return err
		}
		if !simsig.Holds(w.in.Msg, w.in.From) {
			return violation("Authenticity", "%s of replica %d does not verify after decoding", m.Kind(), from)
		}
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "deliver", Node: r.id, From: from, Msg: m.Kind(), Fields: trace.Fields(m),
			Sent: since})
	}
	if image != nil {
		w.in.State = image.digested()
	}
	return w.end(w.step(r, image))
}

// Drop loses the message. One from a replica to itself cannot be lost.
func (w *World) Drop(id FlightID) error {
	f := w.net.find(id)
	if f == nil {
		return errNoFlight
	}
	if f.From == f.To {
		return errOwn
	}
	return w.drop(f)
}

func (w *World) drop(f *Flight) error {
	if w.Observe != nil {
		w.event(trace.Event{Kind: "drop", From: f.From, To: f.To, Msg: f.Msg.Kind(), Fields: trace.Fields(f.Msg),
			Sent: f.since})
	}
	w.net.remove(f)
	return w.end(nil)
}

// Duplicate puts a second copy of the message in transit: it is in News.Sent. A replica's
// message to itself cannot be duplicated.
func (w *World) Duplicate(id FlightID) error {
	f := w.net.find(id)
	if f == nil {
		return errNoFlight
	}
	if f.From == f.To {
		return errOwn
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "duplicate", From: f.From, To: f.To, Msg: f.Msg.Kind(),
			Fields: trace.Fields(f.Msg), Sent: f.since})
	}
	w.News.Sent = append(w.News.Sent, w.net.add(*f))
	return w.end(nil)
}

// Cut breaks the link from from to to: messages that would be delivered there are lost
// until Mend or Heal.
func (w *World) Cut(from, to process.ID) error { return w.link(from, to, true) }

// Mend undoes Cut.
func (w *World) Mend(from, to process.ID) error { return w.link(from, to, false) }

func (w *World) link(from, to process.ID, cut bool) error {
	r := w.replica(from)
	if r == nil || w.replica(to) == nil || from == to || r.cut.has(to) == cut {
		return errLink
	}
	r.cut.flip(to)
	if w.Observe != nil {
		kind := "mend"
		if cut {
			kind = "cut"
		}
		w.event(trace.Event{Kind: kind, From: from, To: to})
	}
	return w.end(nil)
}

// Heal undoes every Cut.
func (w *World) Heal() error {
	for i := range w.replicas {
		w.replicas[i].cut = nil
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "heal"})
	}
	return w.end(nil)
}

// A set has the IDs of replicas, a bit for each. Copies of a World share its words, so flip makes new ones.
type set []uint64

func (s set) has(id process.ID) bool {
	word := int(id-1) / 64
	return word < len(s) && s[word]>>((id-1)%64)&1 != 0
}

func (s *set) flip(id process.ID) {
	word := int(id-1) / 64
	next := make(set, max(len(*s), word+1))
	copy(next, *s)
	next[word] ^= 1 << ((id - 1) % 64)
	*s = next
}

// StateIndex returns the index of the application state that travels with the message, or 0.
func (f *Flight) StateIndex() uint64 {
	if f.image == nil {
		return 0
	}
	return f.image.state.Index
}

// Large reports whether an application state travels with the message.
func (f *Flight) Large() bool { return f.image != nil }
