package sim

import (
	"encoding/binary"
	"slices"
	"strconv"
	"time"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
	"althing/world"
)

// An operator looks after the group: it replaces replicas that are gone, and
// changes the members for no reason if that is among the faults. It wants one
// thing at a time, and looks at what was decided rather than at answers.
type operator struct {
	rng.Source
	lost   int // replicas that will never come back
	asked  int // changes asked for
	waits  bool
	until  time.Duration // it waits no longer than that
	closed bool          // the protocol cannot change its members
	rival  process.ID    // the leader that was last asked to grow the group, alone
	cold   uint64        // one bit for each key that clients do not write; see rebalance
	era    uint64        // the latest that it has seen, where members approve changes; 0: the first
}

// patience is how long the operator waits for one change: about the time that
// two elections and the change take.
const patience = 3 * time.Second

// told hears what became of a request.
func (o *operator) told(a *world.Answer) {
	if a.Req.Kind != process.Members {
		return
	}
	o.waits = false
	o.closed = o.closed || a.Outcome == world.Refused && a.Why == process.Unsupported
}

// operate looks at the group and asks for the next change.
func (s *sim) operate() {
	o := &s.operator
	if o.closed && !s.protocol.Facts.Open {
		return
	}
	s.heap.Push(eventqueue.Event{At: s.now + o.Between(200*time.Millisecond, 800*time.Millisecond), Kind: evOperator})
	if s.protocol.Facts.Open {
		s.churn()
		return
	}
	if s.plan.attack.idle && o.Chance(500_000) {
		return
	}
	if s.approves {
		s.noteEra()
	}
	s.startAwaited()
	g := s.w.Members()
	if s.plan.attack.network == churning {
		s.replace(&g)
		return
	}
	if s.random() && !(s.approves && o.waits && o.Chance(800_000)) && o.Chance(500_000) {
		s.hurry()
		return
	}
	if o.waits && s.now < o.until || g.Joint() || !s.change(&g) {
		return
	}
	s.request(&g, s.somebody(&o.Source), 0)
}

// maxReplacements bounds the cost of a run: replicas that were replaced keep running.
const maxReplacements = 5

// replace asks to exchange an honest voter for one that does not run yet, as "althing member replace" does. The new
// one then knows the group that it is part of. Where members approve changes, it may also be a liar: that goes on
// lying, and must get no more data.
func (s *sim) replace(g *process.Group) {
	o, out := &s.operator, rng.Pick(&s.operator.Source, g.Voters)
	if s.settling.on || o.waits && s.now < o.until || s.w.Lies(out) && !s.approves ||
		s.counts["replacement"] == maxReplacements {
		return
	}
	remove(g, out)
	g.Voters = insert(g.Voters, process.ID(s.w.Replicas()+1))
	s.request(g, s.somebody(&o.Source), 0)
}

// startAwaited starts the replica that a replacement has added to the group, if there is one.
func (s *sim) startAwaited() {
	if s.plan.attack.network != churning {
		return
	}
	if g, id := s.w.Members(), process.ID(s.w.Replicas()+1); g.Votes(id) {
		s.counts["replacement"]++
		s.join(id)
	}
}

// join starts the next replica, which is blank.
func (s *sim) join(id process.ID) bool {
	s.grow()
	if !s.do(&schedule.Action{Kind: schedule.Join, Node: id}) || s.violation != nil {
		return false
	}
	if s.adversary != nil {
		s.adversary.Greet(id)
		s.routeAll()
		s.w.News.Reset()
	}
	return true
}

// request asks replica to for the group g, after a while.
func (s *sim) request(g *process.Group, to process.ID, after time.Duration) {
	if len(g.Voters) < 3*s.plan.liars+1 {
		return // with so few, nobody may lie
	}
	o := &s.operator
	o.asked++
	s.counts["members"]++
	o.waits, o.until = true, s.now+patience
	if s.approves {
		s.canvass(g, after)
		return
	}
	want := process.Group{Voters: g.Voters, Learners: g.Learners}
	token := " change " + strconv.Itoa(o.asked)
	r := process.Request{Kind: process.Members, Cmd: append(process.AppendGroup(nil, want), token...)}
	s.send(schedule.Call{Client: schedule.NoClient, Req: r, To: to}, s.plan.delayMin+after)
}

// hurry asks one replica for several changes, each made of the one before,
// without waiting for any, and where links fail cuts some of them first: what
// is wrong with changes shows when they cannot be decided.
func (s *sim) hurry() {
	o, g := &s.operator, s.w.Members()
	to := s.somebody(&o.Source)
	if s.plan.profile == changes && s.plan.faults.Has(Partition) && o.Chance(500_000) && s.rival(g, to) {
		return
	}
	if s.plan.faults.Has(Partition) && o.Chance(500_000) {
		if s.plan.profile == changes {
			s.split(to, 0)
		} else {
			s.partition(&o.Source)
		}
	}
	for i := range 1 + o.Below(3) {
		if s.violation != nil || !s.shuffle(&g) {
			return
		}
		s.request(&g, to, time.Duration(i)*o.Around(5*time.Millisecond))
	}
}

// rival causes two competing changes of the group whose quorums need not intersect: a
// leader that is cut off adds a member, and the next leader, with half of the group,
// removes the old one. Ongaro, raft-dev, 10 July 2015.
func (s *sim) rival(g process.Group, to process.ID) bool {
	o := &s.operator
	if old := o.rival; old != to && g.Votes(old) && len(g.Voters) > 2 {
		o.rival = 0
		remove(&g, old)
		s.sever(to, old, len(g.Voters)/2)
		s.request(&g, to, 0)
		return true
	}
	for i := range s.w.Replicas() {
		if id := process.ID(i + 1); s.runs(id) && !g.Votes(id) {
			o.rival = to
			remove(&g, id)
			g.Voters = insert(g.Voters, id)
			s.sever(to, id, 0)
			s.request(&g, to, 0)
			return true
		}
	}
	return false
}

// somebody returns the replica that gets a request: usually the leader.
func (s *sim) somebody(d *rng.Source) process.ID {
	id, epoch := process.ID(1+d.Below(s.w.Replicas())), uint64(0)
	if d.Chance(100_000) {
		return id
	}
	for i := range s.w.Replicas() {
		o := process.ID(i + 1)
		if st := s.w.Status(o); st.Leader == o && st.Epoch > epoch {
			id, epoch = o, st.Epoch
		}
	}
	return id
}

// random reports whether members change for no reason. They do not where disks
// are lost: see loseDisk; nor where no order keeps two changes from emptying the
// group together. Partitioned stores have changes of their own: see rebalance.
func (s *sim) random() bool {
	return s.plan.faults.Has(Members) && !s.plan.losesReplicas() && !s.settling.on && (!s.store || s.approves)
}

// change turns g into the group that is wanted next, if another is.
func (s *sim) change(g *process.Group) bool {
	if s.partitioned() {
		return s.rebalance(g)
	}
	for _, id := range g.Members() {
		if s.w.Gone(id) { // take it out, and a blank one in
			return (!g.Votes(id) || len(g.Voters) > 1) && remove(g, id) && s.admit(g)
		}
	}
	random, o := s.random(), &s.operator
	if len(g.Learners) > 0 {
		id := g.Learners[0]
		if random && o.Chance(200_000) {
			return remove(g, id)
		}
		if random && o.Chance(300_000) && len(g.Voters) > 1 { // in place of another: two changes at once
			remove(g, rng.Pick(&o.Source, g.Voters))
		}
		remove(g, id)
		g.Voters = insert(g.Voters, id)
		return true
	}
	switch {
	case !random:
		return false
	case s.approves && o.Chance(250_000): // Only the policy changes.
		return true
	case len(g.Voters) > 2 && o.Chance(500_000):
		return remove(g, rng.Pick(&o.Source, g.Voters))
	case len(g.Voters) < maxVoters:
		return s.admit(g)
	}
	return false
}

// shuffle turns g into a group with one voter more or less, or into any group
// of replicas that run.
func (s *sim) shuffle(g *process.Group) bool {
	o := &s.operator
	if o.Chance(s.plan.single) {
		if o.Chance(500_000) {
			return len(g.Voters) > 1 && remove(g, rng.Pick(&o.Source, g.Voters))
		}
		id := process.ID(1 + o.Below(s.w.Replicas()))
		for n := s.w.Replicas(); n > 0 && (!s.runs(id) || g.Votes(id)); n-- {
			id = id%process.ID(s.w.Replicas()) + 1
		}
		if g.Votes(id) || !s.runs(id) {
			return false
		}
		remove(g, id)
		g.Voters = insert(g.Voters, id)
		return true
	}
	g.Voters, g.Learners = nil, nil
	for i := range s.w.Replicas() {
		id := process.ID(i + 1)
		switch n := s.operator.Below(4); {
		case !s.runs(id) || len(g.Voters) == maxVoters:
		case n < 2:
			g.Voters = append(g.Voters, id)
		case n == 2 && !s.lying:
			g.Learners = append(g.Learners, id)
		}
	}
	return len(g.Voters) > 0
}

// runs reports whether a replica is up that could join a group: not the second one of a liar.
func (s *sim) runs(id process.ID) bool { return s.w.Up(id) && s.w.Name(id) == id }

// maxVoters is far enough above the usual groups, and even sizes occur on the way.
const maxVoters = 7

// admit adds a learner to g: one that runs and is no member, or a new one. Where replicas may lie, none comes back.
func (s *sim) admit(g *process.Group) bool {
	for i := range s.w.Replicas() {
		id := process.ID(i + 1)
		if s.w.Up(id) && !g.Has(id) && !s.lying && !s.w.Corrupted(id) && !(s.store && s.w.Status(id).Epoch > 0) {
			s.add(g, id)
			return true
		}
	}
	if s.w.Replicas() >= s.plan.nodes+maxJoins {
		return false
	}
	id := process.ID(s.w.Replicas() + 1)
	if !s.join(id) {
		return false
	}
	s.add(g, id)
	return true
}

// add makes id a learner. Where replicas may lie there are none: it votes at once.
func (s *sim) add(g *process.Group, id process.ID) {
	if s.lying {
		g.Voters = insert(g.Voters, id)
	} else {
		g.Learners = insert(g.Learners, id)
	}
}

// maxJoins bounds the replicas that join in one run, so that with MaxNodes a
// World has room for them.
const maxJoins = 24

func insert(ids []process.ID, id process.ID) []process.ID {
	ids = append(slices.Clone(ids), id)
	slices.Sort(ids)
	return ids
}

// remove takes id out of g.
func remove(g *process.Group, id process.ID) bool {
	is := func(other process.ID) bool { return other == id }
	g.Voters = slices.DeleteFunc(slices.Clone(g.Voters), is)
	g.Learners = slices.DeleteFunc(slices.Clone(g.Learners), is)
	return true
}

// transfer asks the leader to hand over to id.
func (s *sim) transfer(id process.ID) {
	s.counts["transfer"]++
	r := process.Request{Kind: process.Transfer, Cmd: binary.AppendUvarint(nil, uint64(id))}
	to := s.somebody(&s.faults[Transfer.Number()])
	s.send(schedule.Call{Client: schedule.NoClient, Req: r, To: to}, s.plan.delayMin)
}
