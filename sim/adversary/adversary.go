package adversary

import (
	"slices"
	"time"

	"althing/process"
	"althing/sim/rng"
	"althing/world"
)

// FrameBytes is the frame limit for simulations with an adversary. It is far below that of a live member, so that
// messages of that size are cheap.
const FrameBytes = 256 << 10

// Pace is the mean time between two calls of Improvise.
const Pace = 25 * time.Millisecond

// These budgets bound the cost of a run.
const (
	forgeriesPerPhase = 30              // for each kind of message
	inflatedPerRun    = 12 * FrameBytes // bytes
)

// Config describes an adversary.
type Config struct {
	Decode   func([]byte) (process.Msg, error) // that of the protocol
	World    *world.World
	Replicas []process.ID // that are compromised
	Frame    int          // the frame limit of the World
	Seed     uint64
	Network  Network
}

// A Network carries out the adversary's decisions in the World, and handles the violations that they cause.
type Network interface {
	// Forge is world.World.Forge. It reports whether the message is in transit.
	Forge(from, to process.ID, data []byte, state uint64) bool
	// Drop is world.World.Drop.
	Drop(world.FlightID)
}

// An Adversary decides what the compromised replicas send. Its choices depend only on the seed and the run.
type Adversary struct {
	Config
	mutator
	// Forged and Omitted count the messages that it sent and withheld.
	Forged, Omitted int

	phase    time.Duration // how long a tactic lasts
	inflated int           // bytes that it may still spend on padding
	tactics  map[string]*tactic
	last     process.Msg // the last message seen: a broadcast is one decision
	variants [2]*forgery // of last; nil: the original goes
	sent     []world.FlightID
}

// A tactic says what happens to one kind of message for a while.
type tactic struct {
	until   time.Duration
	omit    uint64 // receivers that get nothing, one bit for each
	leader  bool   // the leader gets nothing
	victims uint64 // receivers of forgeries
	split   uint64 // receivers of the second variant
	chance  int    // of a forgery, in parts per million
	budget  int
	replace bool // victims do not get the original after the forgery
}

// A forgery is an encoded message, and the index of the application state that goes with it.
type forgery struct {
	data  []byte
	state uint64
}

// stream separates the adversary's random numbers from those of the simulation.
const stream = 1 << 40

// New returns the adversary of replicas that the caller has compromised.
func New(c Config) *Adversary {
	a := &Adversary{Config: c, mutator: mutator{Source: rng.New(c.Seed, stream), corpus: newCorpus()},
		tactics: map[string]*tactic{}}
	a.phase = a.Span(300*time.Millisecond, 5*time.Second)
	if a.Below(3) == 0 {
		a.inflated = inflatedPerRun
	}
	return a
}

// Intercept shows the adversary the messages in the World's News. It removes those that it withholds, and puts each
// forgery before its original.
func (a *Adversary) Intercept() {
	w := a.World
	a.sent, w.News.Sent = append(a.sent[:0], w.News.Sent...), w.News.Sent[:0]
	for _, id := range a.sent {
		f, ok := w.Flight(id)
		if !ok {
			continue
		}
		if f.Msg != a.last {
			a.last, a.variants = f.Msg, [2]*forgery{}
			a.corpus.add(f.Msg, &a.Source)
			if w.Lies(f.From) {
				a.prepare(&f)
			}
		}
		if w.Lies(f.From) && !w.Lies(f.To) && a.divert(&f) {
			a.Omitted++
			a.Network.Drop(id)
		} else {
			w.News.Sent = append(w.News.Sent, id)
		}
	}
}

// tactic returns the present one for a kind of message.
func (a *Adversary) tactic(kind string) *tactic {
	t := a.tactics[kind]
	if t != nil && a.World.Now() < t.until {
		return t
	}
	t = &tactic{until: a.World.Now() + a.phase}
	switch a.Below(10) {
	case 0:
		t.omit = a.Uint64()
	case 1:
		t.leader = true
	case 2, 3, 4, 5:
		half := a.Uint64()
		t.victims, t.split = half|a.Uint64()|a.all(), a.Uint64()&a.all()
		t.chance, t.replace = rng.Pick(&a.Source, []int{100_000, 500_000, 1_000_000}), a.Below(2) == 0
		t.budget = int(forgeriesPerPhase * a.phase / time.Second)
	}
	a.tactics[kind] = t
	return t
}

// all returns all bits or none.
func (a *Adversary) all() uint64 { return -uint64(a.Below(2)) }

func has(set uint64, id process.ID) bool { return set>>(id%64)&1 != 0 }

// prepare decides which forgeries accompany a message of a compromised replica.
func (a *Adversary) prepare(f *world.Flight) {
	t := a.tactic(f.Msg.Kind())
	if t.budget == 0 || !a.Chance(t.chance) {
		return
	}
	t.budget--
	a.variants[0] = a.forge(f.From, f.Msg, f.StateIndex())
	if a.variants[1] = a.variants[0]; t.split != 0 {
		a.variants[1] = a.forge(f.From, f.Msg, f.StateIndex())
	}
}

// divert sends the forgery for the receiver of f, if there is one, and reports whether to withhold f.
func (a *Adversary) divert(f *world.Flight) bool {
	t := a.tactic(f.Msg.Kind())
	if has(t.omit, f.To) || t.leader && a.World.Status(f.To).Leader == f.To {
		return true
	}
	v := a.variants[0]
	if has(t.split, f.To) {
		v = a.variants[1]
	}
	return has(t.victims, f.To) && a.send(f.From, f.To, v) && t.replace
}

func (a *Adversary) send(from, to process.ID, f *forgery) bool {
	if f == nil || !a.Network.Forge(from, to, f.data, f.state) {
		return false
	}
	a.Forged++
	return true
}

// Improvise sends a message that the honest code would not send now: a replay of any message seen, or of a record
// from the replica's log, usually with changes. The forgeries are in the World's News.
func (a *Adversary) Improvise() {
	w, from := a.World, rng.Pick(&a.Source, a.Replicas)
	m := a.corpus.message(&a.Source)
	if !w.Up(from) || m == nil {
		return
	}
	if record := w.Saved(from, a.Below(8)); record != nil {
		if a.Below(10) == 0 {
			m = record
		} else if _, signed := record.(process.Signed); signed { // It may never have been sent.
			a.corpus.add(record, &a.Source)
		}
	}
	f, victims := a.forge(from, m, 0), a.Uint64()|a.all()
	for to := process.ID(1); int(to) <= w.Replicas(); to++ {
		if has(victims, to) && w.Up(to) && !w.Lies(to) {
			a.send(from, to, f)
		}
	}
}

// Greet sends a replica that has just joined one forgery of each kind of message, with an application state, before
// it has heard from anybody else. The forgeries are in the World's News.
func (a *Adversary) Greet(to process.ID) {
	from := rng.Pick(&a.Source, a.Replicas)
	if !a.World.Up(from) {
		return
	}
	state := a.World.App(from).State().Index
	for _, kind := range a.corpus.kinds {
		a.send(from, to, a.forge(from, a.corpus.messages[kind].pick(&a.Source), state))
	}
}

// forge returns a changed copy of m as a message of from, or nil if the changes left nothing that can be encoded.
// state is the index of the application state that came with m.
func (a *Adversary) forge(from process.ID, m process.Msg, state uint64) *forgery {
	original := m
	a.ids, m = a.World.Replicas(), clone(m)
	f, s := &forgery{state: state}, a.signer(from)
	changes := rng.Pick(&a.Source, []int{0, 1, 1, 1, 1, 1, 2, 2, 3, 4})
	if state != 0 && a.Below(2) == 0 || a.Below(16) == 0 {
		forged := rng.Pick(&a.Source, a.World.ForgedStates(from))
		vouch(m, &forged)
		f.state, changes = forged.Index, changes/2
	}
	pad := a.inflated > 0 && a.Below(24) == 0
	if !survives(func() {
		for range changes {
			a.mutate(m)
		}
		if s.sign(m); pad {
			a.inflate(m, a.size())
			s.sign(m)
		}
		confineAnonymous(m, original)
		f.data = encode(m)
	}) {
		return nil
	}
	if pad {
		a.inflated -= len(f.data)
	}
	return f
}

func (a *Adversary) signer(from process.ID) *signer {
	return &signer{self: a.World.Name(from), keys: slices.Clip(a.Replicas), usurp: a.Below(8) > 0}
}

// size returns the size of an inflated message: often one that just fits in a frame.
func (a *Adversary) size() int {
	if a.Below(2) == 0 {
		return a.Frame - len(noise) - a.Below(8)
	}
	return a.Frame/16 + a.Below(a.Frame-a.Frame/16)
}

// survives reports whether f returns. A mutation may leave a nil pointer or an unknown enumerator that no bytes
// decode to, so a panic in the sender's own encoding is no fault of the protocol. World.Forge checks the receiver's
// side.
func survives(f func()) (ok bool) {
	defer func() { ok = recover() == nil }()
	f()
	return true
}
