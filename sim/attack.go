package sim

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"althing/process"
	"althing/sim/adversary"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
	"althing/world"
)

// An attack is what a seed draws for its Byzantine replicas.
type attack struct {
	twins   bool // each has a twin
	mutates bool // an adversary changes their messages
	silent  bool // they stop when the attack ends; otherwise the twins go on
	network networkMode
	window  time.Duration // of a selective network
	idle    bool          // in a churning network, writes are rare and new members start late
	blocked int           // ppm of message kinds that a selective network blocks in a window
}

// networkMode is how the network behaves during an attack.
type networkMode uint8

const (
	// faulty has the faults that the seed drew.
	faulty networkMode = iota
	// selective also blocks whole kinds of messages on some links for a while. Replicas then hold certificates that
	// others lack over several leader changes, which is where the locking rules matter.
	selective
	// timely has no faults, so every delay and every change of leader is the adversary's doing.
	timely
	// churning has few faults, and an operator who keeps replacing members, so joiners must choose whom to believe.
	churning
)

func (m networkMode) String() string {
	return [...]string{"faulty", "selective", "timely", "churning"}[m]
}

func (a *attack) String() string {
	return fmt.Sprintf(" adversary=mutating twins=%t network=%v", a.twins, a.network)
}

// idleRate is enough reads per second for a checkpoint before a new member starts.
const idleRate = 80

// drawAttack draws the behavior of the Byzantine replicas, and adapts the rest of the plan to it.
func (p *plan) drawAttack(o *Options) {
	a := &p.attack
	if a.twins = true; o.Liars == 0 || o.TwinsOnly {
		return
	}
	d := rng.New(o.Seed, attackStream)
	p.nodes = min(3*o.Liars+rng.Pick(&d, []int{1, 1, 1, 2}), MaxNodes)
	p.rate = min(p.rate, d.Scale(10, 80)) // The time of a run goes to the attack, not to more of the same requests.
	a.mutates, a.twins = true, d.Below(3) == 0
	a.silent = !a.twins || d.Below(2) == 0
	a.network = rng.Pick(&d, []networkMode{faulty, faulty, selective, selective, selective, timely, churning})
	switch {
	case a.network == timely:
		p.faults &= Compact
		p.loss, p.duplicate, p.tail, p.ppm, p.targeted = 0, 0, 0, 0, targetedFaults{}
		p.election, p.heartbeat = process.Span{Min: electionMin, Max: 2 * electionMin}, electionMin/5
		p.delayMin, p.delayMean, p.sync = min(p.delayMin, time.Millisecond), time.Millisecond/2, time.Millisecond/2
		p.batch = 0 // One bundle for each slot would overload the leader.
	case a.network == selective && (o.Faults &^ o.off).Has(Partition):
		p.faults &= Compact | Crash | Reorder | Duplicate
		p.loss, p.tail, p.targeted = 0, 0, targetedFaults{}
		p.every[Crash.Number()] = max(p.every[Crash.Number()], 2*time.Second)
		p.hasten(&d)
		p.delayMean, p.sync = p.election.Min/40, p.election.Min/40
		a.window, a.blocked = d.Span(p.election.Max, 4*p.election.Max), d.Scale(300_000, 700_000)
	case a.network == churning && (o.Faults &^ o.off).Has(Members):
		p.faults = p.faults&(Compact|Reorder|Duplicate) | Members
		p.loss, p.tail, p.targeted, p.profile = 0, 0, targetedFaults{}, calm
		if a.idle = d.Below(2) == 0; a.idle {
			p.rate = max(p.rate, idleRate)
		}
	default:
		a.network = faulty
	}
}

// idle reports whether a client only reads this time. Slots then pass without entries, so that a checkpoint can have
// the index of the one before it, or of a membership change.
func (s *sim) idle(d *rng.Source) bool {
	return s.plan.attack.idle && s.operator.asked > 0 && !s.settling.on && d.Below(25) != 0
}

// startAdversary hands the Byzantine replicas to the adversary.
func (s *sim) startAdversary(replicas []process.ID) {
	if !s.plan.attack.mutates || len(replicas) == 0 {
		return
	}
	for _, id := range replicas {
		s.enact(&schedule.Action{Kind: schedule.Compromise, Node: id})
	}
	c := s.config()
	s.adversary = adversary.New(adversary.Config{Decode: s.protocol.Decode, World: s.w, Replicas: replicas,
		Frame: c.Process.Frame(), Seed: s.opt.Seed, Network: tap{s}})
	s.heap.Push(eventqueue.Event{Kind: evImprovise})
	s.heap.Push(eventqueue.Event{At: s.adversary.Span(s.opt.Duration/16+1, s.opt.Duration+1), Kind: evFlood})
}

// A tap is the adversary's access to the network. Its actions are part of the schedule.
type tap struct{ s *sim }

func (t tap) Forge(from, to process.ID, data []byte, state uint64) bool {
	return t.s.violation == nil &&
		t.s.enact(&schedule.Action{Kind: schedule.Forge, Node: from, Peer: to, Data: data, N: int(state)})
}

func (t tap) Drop(id world.FlightID) { t.s.enact(&schedule.Action{Kind: schedule.Drop, Flight: id}) }

// improvise lets the adversary send a message of its own accord.
func (s *sim) improvise() {
	if s.adversary == nil {
		return
	}
	s.heap.Push(eventqueue.Event{At: s.now + 1 + s.adversary.Around(adversary.Pace), Kind: evImprovise})
	s.adversary.Improvise()
	s.routeAll()
	s.w.News.Reset()
}

func (s *sim) flood() {
	if s.adversary != nil {
		s.violation = s.adversary.Flood()
	}
}

// endAttack stops the adversary when the faults end. On a timely network it goes on until all clients have been
// answered, because nothing but a fault excuses a lack of progress.
func (s *sim) endAttack(answered bool) {
	a := s.adversary
	if a == nil || s.plan.attack.network == timely && !answered {
		return
	}
	s.adversary, s.violation = nil, cmp.Or(s.violation, a.CheckMemory())
	s.counts["forgery"], s.counts["omission"] = a.Forged, a.Omitted
}

// silence stops the Byzantine replicas after an attack. Twins may go on instead, unless a reorganization beyond the
// confirmation depth has left no honest replica in service: the Byzantine miner then holds the only state of the best
// chain, and progress is promised only once it is silent.
func (s *sim) silence() {
	if !s.plan.attack.mutates || s.adversary != nil {
		return
	}
	serves := func(id process.ID) bool { return s.w.Status(id).Leader != 0 }
	if !s.plan.attack.silent && (!s.w.Overtaken() || slices.ContainsFunc(s.agreeing(), serves)) {
		return
	}
	for i := range s.nodes {
		if id := process.ID(i + 1); s.w.Lies(id) && (s.w.Up(id) || !s.settling.excluded(id)) {
			s.settling.out = append(s.settling.out, id)
			s.leaveOut(id, 0)
		}
	}
}

// blocks reports whether a selective network drops a message now.
func (s *sim) blocks(f *world.Flight) bool {
	a := &s.plan.attack
	if a.network != selective || s.settling.on {
		return false
	}
	kind := fnv.New64a()
	kind.Write([]byte(f.Msg.Kind()))
	d := rng.New(s.opt.Seed^kind.Sum64(), attackStream+1+uint64(s.now/a.window))
	if !d.Chance(a.blocked) {
		return false
	}
	one := process.ID(1 + d.Below(s.plan.nodes))
	from, to := s.w.Name(f.From), s.w.Name(f.To)
	switch d.Below(6) {
	case 0:
		return true
	case 1, 2:
		return to != one
	case 3:
		return to == one
	case 4:
		return from == one
	}
	return d.Uint64()>>((from*7+to)%64)&1 != 0
}

// checkStability reports a correct leader that lost its office on a timely network.
func (s *sim) checkStability(id process.ID) {
	if s.plan.attack.network != timely || !s.protocol.Facts.StableLeader || s.w.Lies(id) {
		return
	}
	st, n := s.w.Status(id), s.node(id)
	if n.leads && st.Epoch > n.epoch && s.violation == nil {
		s.violation = &world.Violation{Name: "Stability",
			Detail: fmt.Sprintf("the correct leader %d was deposed in epoch %d on a timely network", id, n.epoch)}
	}
	n.leads = st.Leader == id
}

// maxUnderWay bounds the pending events of a run with an adversary or without clients. Such runs have few requests,
// and stay far below.
const maxUnderWay = 100_000

// checkStorm reports replicas whose answers to each other multiply. Such a run would never end.
func (s *sim) checkStorm() {
	if (s.plan.attack.mutates || s.opt.NoClients) && s.violation == nil && s.heap.Len() > maxUnderWay {
		s.violation = &world.Violation{Name: "Storm",
			Detail: fmt.Sprintf("more than %d messages are in transit, and replicas keep answering them", maxUnderWay)}
	}
}
