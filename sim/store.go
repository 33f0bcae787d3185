package sim

import (
	"time"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/schedule"
	"althing/sim/storeclient"
	"althing/world"
)

// roams reports whether clients ask another store when one is silent: in a trial,
// where no history is judged, as clients do to whom all replicas are alike.
func (s *sim) roams() bool { return s.store && s.opt.meter != nil }

func (s *sim) keys() int { return min(s.plan.keys, maxKeys) }

// moveOn lets a client begin anew at another store.
func (s *sim) moveOn(i int) {
	c := &s.clients[i]
	if c.busy {
		s.giveUp(c)
	}
	g := s.w.Members()
	for range s.w.Replicas() {
		c.target = c.target%process.ID(s.w.Replicas()) + 1
		if g.Votes(c.target) && !s.w.Gone(c.target) && !s.w.Lies(c.target) {
			break
		}
	}
	c.guest.Begin()
	s.rest(i)
}

// useStore makes up an operation on a store.
func (s *sim) useStore(i int) {
	c := &s.clients[i]
	c.seq++
	switch calm := s.settling.on || s.plan.faults.Has(LoseDisk|Corrupt) || s.roams(); {
	case calm && c.guest.Moving(): // nobody who is left may have what it has seen
		c.guest.Begin()
	case !calm && c.Chance(50_000):
		n := s.plan.nodes
		if s.approves && s.operator.asked > 0 {
			n = s.w.Replicas()
		}
		if c.target = process.ID(1 + c.Below(n)); s.part {
			c.guest.Begin() // its token is about one key alone
		} else {
			c.guest.Move()
		}
	}
	key := c.Below(s.keys())
	c.guest.Calm = s.settling.on || s.opt.meter != nil
	read := c.Below(100) < s.plan.reads || s.cold(key)
	if s.settling.last {
		key, read = c.reread, true
		c.reread++
	}
	c.op, c.req = c.guest.Ask(i, MaxClients, key, c.seq, read, &c.Source)
	s.ask(i)
}

// lastReads lets every client read every key once more, now that all is the same.
func (s *sim) lastReads() {
	s.settling.last, s.settling.reread = true, s.now
	// Two nodes that stand in for owners are a usual quorum, and may have nothing: then a read waits for all copies.
	const copies = 3
	g, there := s.w.Members(), len(s.agreeing())
	all := s.choosy && s.opt.meter == nil && there >= copies && len(g.Members())-there >= copies-1
	for i := range s.clients {
		if all {
			s.clients[i].guest.Needs.Read = copies
		}
		if c := &s.clients[i]; !s.settling.excluded(c.target) {
			c.quiet = false
			s.sleep(i, 0)
		}
	}
}

func (s *sim) judgeStore() {
	if s.giveAllUp(); s.opt.meter != nil {
		return
	}
	judge := storeclient.Judge
	if s.choosy || s.part {
		judge = storeclient.JudgeKeys
	}
	promise, why := judge(s.ops, s.settling.reread)
	if promise == "" { // a replica that is gone or left out may have been the only one with a write
		lossless := !s.plan.faults.Has(LoseDisk|Corrupt) && len(s.settling.out) == 0
		promise, why = storeclient.JudgeSets(s.ops, s.settling.reread, lossless)
	}
	if promise != "" {
		s.violation = &world.Violation{Name: promise, Detail: why}
	}
}

// turnedAway lets a client of a store with quorums go on after a refusal: where the replica
// says; or with another request, if too few replicas can be reached for this one. It reports
// whether it did.
func (s *sim) turnedAway(i int, a *world.Answer) bool {
	c := &s.clients[i]
	switch {
	case a.Leader != 0:
		c.target, c.again = a.Leader, true
		s.sleep(i, time.Millisecond)
	case a.Why == process.NotLeader && s.rebalances(): // a crash undid the change that was to add this replica
		c.target, c.again = process.ID(1+c.Below(s.plan.nodes)), true
		s.sleep(i, time.Millisecond)
	case a.Why == process.Behind && s.settling.on && s.plan.faults.Has(LoseDisk|Corrupt):
		c.guest.Begin() // a lost disk may have been the only one with what the client saw
		s.rest(i)
	case a.Why == process.TooFew || a.Why == process.Behind:
		s.rest(i)
	case a.Why == process.Invalid: // the key has too many siblings
		c.guest.Unread = true
		s.rest(i)
	default:
		return false
	}
	return true
}

// entries is how many were committed, or how many writes a store has taken in.
func (s *sim) entries() int {
	n := len(s.w.Chosen())
	for _, st := range s.stores() {
		n = max(n, int(st.Status().Last))
	}
	return n
}

// stores returns the stores that run.
func (s *sim) stores() (all []process.Store) {
	for i := range s.nodes {
		if st := s.w.Store(process.ID(i + 1)); st != nil {
			all = append(all, st)
		}
	}
	return all
}

// startFetch begins to read the records for inputs that wait for some. Each read takes a time
// of its own.
func (s *sim) startFetch(id process.ID) {
	for n := s.node(id); n.fetching < s.w.Fetching(id); n.fetching++ {
		d := n.disk.Around(s.plan.sync / 4)
		if s.now < n.slow {
			d *= 50
		}
		s.heap.Push(eventqueue.Event{At: s.now + d, Kind: evFetch, Node: uint16(id), Arg: n.life})
	}
}

// fetch ends any of the reads.
func (s *sim) fetch(e *eventqueue.Event) {
	id := process.ID(e.Node)
	n := s.node(id)
	if e.Arg != n.life || s.putOff(e) {
		return
	}
	n.fetching--
	if k := s.w.Fetching(id); k > 0 {
		s.do(&schedule.Action{Kind: schedule.Fetch, Node: id, N: n.disk.Below(k)})
	}
}
