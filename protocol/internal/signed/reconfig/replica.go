package reconfig

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/settings"
	"althing/protocol/internal/signed"
)

// An Instance is a replica of a protocol whose group is fixed.
type Instance interface {
	process.Accuser
	process.Explainer

	// Parts returns what the replica has executed, and what waits.
	Parts() (*signed.Ledger, *signed.Pool)
}

// Of returns a protocol whose group can change, made of one whose group is fixed. In their first era both
// send and save the same.
func Of(p process.Protocol) process.Protocol {
	found, monitor := p.New, p.Monitor
	p.New = func(c process.Config) process.Process {
		return &Replica{cfg: settings.Complete(c), found: func() Instance { return found(c).(Instance) }}
	}
	p.Decode = decoder(p.Decode)
	p.Monitor = func() process.Monitor { return newEraMonitor(monitor) }
	return p
}

// askTimer: time to repeat a vote for a link, or what this replica lacks.
const askTimer = process.MaxTimer

// A Replica takes part in one era after the other.
type Replica struct {
	cfg   process.Config
	found func() Instance

	// Saved, with what the instances save.
	now      *era         // nil: this replica takes part in none
	past     []*era       // those before, ascending: they help others
	links    []*Link      // the last of them, ascending. If now is earlier than the latest, this replica is late
	founders signed.Group // of the first era, if that has ended here

	// Volatile.
	applied uint64 // last index given to the application
	safe    uint64 // last index that the application has durably
	end     *process.Entry
	ended   bool              // the application has the end of now
	own     *Link             // what this replica says of the next era; without votes
	votes   []*signed.Vote    // for the era after now: the latest of each replica
	waiting []process.Request // for the next era
	pausing bool              // askTimer runs
	asked   uint64            // applied, when this replica was last found to be late
	begun   signed.Group      // who is in the latest era, as this replica heard after it was removed
	told    signed.Images     // who was sent news
	images  signed.Images     // who was sent the application's state

	recovered uint64           // links up to this era come from the disk; see news
	claims    claims           // what trusted replicas say of the link or the state that this one lacks
	askers    []asker          // who lacks a link; replaced, never changed
	certified []*process.State // those that the host keeps, oldest first; replaced, never changed

	proofs []process.Proof
}

// An era is one instance of the protocol.
type era struct {
	Instance
	*Link  // by which it began; that of the first has only its number, and no votes
	timers uint32
	proofs int // seen
}

func (r *Replica) newEra(l *Link) *era {
	e := &era{Instance: r.found(), Link: l}
	led, _ := e.Parts()
	led.Last = l.Last
	return e
}

// first is the link by which the first era begins.
func first(voters signed.Group) *Link { return &Link{Era: 1, Voters: voters} }

// over reports whether the era has ended here.
func (e *era) over() bool {
	led, _ := e.Parts()
	return led.Over()
}

// latest returns the number of the latest era of which this replica knows.
func (r *Replica) latest() uint64 {
	switch {
	case r.link() != nil:
		return r.link().Era
	case r.now != nil:
		return r.now.Era
	}
	return 0
}

// Era implements process.Successor.
func (r *Replica) Era() process.Era {
	e := process.Era{Number: r.latest()}
	if r.now != nil {
		e.Number = r.now.Era
	}
	if l := r.link(); l != nil {
		e.Voters = l.Voters
	}
	return e
}

// link returns the latest link; nil: there is none.
func (r *Replica) link() *Link {
	if len(r.links) == 0 {
		return nil
	}
	return r.links[len(r.links)-1]
}

// maxLinks bounds the links that are kept, and so how many eras a replica can be late.
const maxLinks = 64

// learn adds a link, if it is news.
func (r *Replica) learn(l *Link) bool {
	if l.Era <= r.latest() {
		return false
	}
	r.links = append(slices.Clone(r.links[max(0, len(r.links)-maxLinks+1):]), l)
	r.claims = nil
	return true
}

// late reports whether this replica knows of an era in which it does not take part yet, or of none.
func (r *Replica) late() bool {
	if r.now == nil {
		return r.link() == nil || r.link().Voters.Has(r.cfg.Self)
	}
	return r.latest() > r.now.Era
}

// Step implements process.Process.
func (r *Replica) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Recover:
		r.recover(in, out)
	case process.Start:
		r.start(&in, out)
	case process.Receive:
		r.receive(&in, out)
	case process.Timeout:
		if in.Timer == askTimer {
			r.pausing = false
			r.ask(out)
		} else if r.now != nil {
			r.now.timers &^= 1 << in.Timer
			r.step(r.now, in, out)
		}
	case process.Submit:
		r.submit(&in, out)
	case process.Compact:
		r.safe = max(r.safe, in.State.Index)
		if r.now != nil && !r.now.over() && in.State.Index >= r.now.Index {
			r.step(r.now, in, out)
		}
	case process.Certified:
		r.onCertified(&in, out)
	}
}

// recover replays one saved record.
func (r *Replica) recover(in process.Input, out *process.Output) {
	number := uint64(1)
	switch m := in.Msg.(type) {
	case *Link:
		r.learn(m)
		return
	case *Ending:
		r.founders = m.Voters
		return
	case *Snapshot:
		r.links, r.past, r.founders = m.Links, nil, nil
		r.now = r.newEra(r.link())
		number, in.Msg = r.now.Era, m.Msg
	case *In:
		number, in.Msg = m.Era, m.Msg
	}
	if r.now == nil || r.now.Era < number {
		l := first(nil)
		for _, o := range r.links {
			if o.Era == number {
				l = o
			}
		}
		r.past, r.now = r.eras(), r.newEra(l)
	}
	if e := r.in(number); e != nil {
		e.Step(in, out)
	}
}

// eras returns all instances, ascending.
func (r *Replica) eras() []*era {
	if r.now == nil {
		return r.past
	}
	return append(slices.Clip(r.past), r.now)
}

// in returns the instance of an era; nil if this replica has none.
func (r *Replica) in(number uint64) *era {
	for _, e := range r.eras() {
		if e.Era == number {
			return e
		}
	}
	return nil
}

// start begins to take part. The eras before execute again what the application lacks of them.
func (r *Replica) start(in *process.Input, out *process.Output) {
	s := in.State
	r.applied, r.safe, r.recovered = s.Index, s.Index, r.latest()
	if r.now == nil && r.link() == nil && len(s.Group.Voters) > 0 {
		r.now = r.newEra(first(s.Group.Voters))
	}
	for i, all := 0, r.eras(); i < len(all); i++ {
		e := all[i]
		if i == 0 {
			s.Rest(e.Index) // The log has no entries of the eras before.
		}
		if e.Era == 1 {
			if e.Link = first(s.Group.Voters); r.founders != nil {
				e.Link = first(r.founders)
			}
		}
		began := process.State{Index: max(s.Index, e.Index), Group: process.Group{Voters: e.Voters}}
		if e != r.now && i+1 < len(all) {
			began.Index = min(began.Index, all[i+1].Index)
		}
		r.step(e, process.Input{Kind: process.Start, Now: in.Now, State: &began}, out)
	}
	if r.link() != nil && r.late() && s.Index >= r.link().Index { // it took in a state, and then crashed
		r.begin(in, out)
	}
	if r.now == nil || r.late() {
		r.ask(out)
	}
}

// step steps one instance, and passes on what it asks for.
func (r *Replica) step(e *era, in process.Input, out *process.Output) {
	mark := len(out.Effects)
	e.Step(in, out)
	r.dress(e, mark, out)
	ps := e.Accusations()
	for _, p := range ps[e.proofs:] {
		if e.Era > 1 {
			p.Msg = &Accusation{In{e.Era, p.Msg}}
		}
		r.proofs = append(slices.Clip(r.proofs), p)
	}
	e.proofs = len(ps)
	if e == r.now && r.end == nil && !r.ended && e.over() {
		r.onEnd(e, mark, out)
	}
}

// dress makes the effects of an instance, from the given one on, those of this replica.
func (r *Replica) dress(e *era, from int, out *process.Output) {
	var plain, dressed process.Msg // one that goes to all is signed once
	kept, again := out.Effects[:from], false
	for _, x := range out.Effects[from:] {
		if e != r.now && !helps(&x) {
			continue
		}
		switch x.Kind {
		case process.SetTimer:
			e.timers |= 1 << x.Timer
		case process.StopTimer:
			e.timers &^= 1 << x.Timer
		case process.LoadState:
			r.applied, r.safe = max(r.applied, e.loaded()), max(r.safe, e.loaded())
		case process.Commit:
			for i := range x.Entries {
				x.Entries[i].Epoch += e.Epoch
			}
			r.applied = x.Entries[len(x.Entries)-1].Index
		case process.Checkpoint:
			kept = r.checkpoint(e, &x, kept)
			again = e == r.now && r.latest() > e.Era // it is not in the records before
			continue
		}
		if x.Msg != nil && e.Era > 1 {
			if x.Msg != plain {
				plain, dressed = x.Msg, &In{e.Era, x.Msg}
			}
			x.Msg = dressed
		}
		kept = append(kept, x)
	}
	clear(out.Effects[len(kept):])
	out.Effects = kept
	for _, l := range r.links {
		if again && l.Era > e.Era {
			out.Save(l)
		}
	}
}

// helps reports whether an effect of an earlier era counts: it has no time of its own, and what it executes
// the application may lack after a crash.
func helps(x *process.Effect) bool {
	switch x.Kind {
	case process.Save, process.Checkpoint, process.Send, process.SendNow, process.SendState, process.Commit:
		return true
	}
	return false
}

// loaded returns the index of the application's state that the instance has just taken in. It may have executed more
// slots in the same step, but those are not durable.
func (e *era) loaded() uint64 {
	led, _ := e.Parts()
	return led.Durable()
}

// checkpoint appends the Checkpoint of an instance. While the application may lack entries of the era
// before, the records of that stay, and it is an ordinary Save.
func (r *Replica) checkpoint(e *era, x *process.Effect, to []process.Effect) []process.Effect {
	switch {
	case e != r.now || r.safe < e.Index:
		x.Kind = process.Save
		if e.Era > 1 {
			x.Msg = &In{e.Era, x.Msg}
		}
		return append(to, *x)
	case e.Era > 1:
		// A replica that is maxLinks eras late no longer has the link of its own era in r.links.
		earlier := slices.DeleteFunc(slices.Clone(r.links), func(l *Link) bool { return l.Era >= e.Era })
		x.Msg = &Snapshot{append(earlier, e.Link), x.Msg}
	}
	r.past = nil
	return append(to, *x)
}

// submit passes on what clients ask. A change of the group is alone in its bundle.
func (r *Replica) submit(in *process.Input, out *process.Output) {
	isChange := func(q process.Request) bool { return q.Kind == process.Members }
	for reqs := in.Reqs; len(reqs) > 0; {
		n := slices.IndexFunc(reqs, isChange)
		switch n {
		case -1:
			n = len(reqs)
		case 0:
			n = 1
		}
		some := reqs[:n:n]
		reqs = reqs[n:]
		switch {
		case r.now == nil:
			out.Refuse(some, process.NotLeader, 0)
		case r.now.over():
			r.waiting = append(r.waiting, some...)
		default:
			r.step(r.now, process.Input{Kind: process.Submit, Now: in.Now, Reqs: some}, out)
		}
	}
}

// receive takes a message to the era to which it belongs.
func (r *Replica) receive(in *process.Input, out *process.Output) {
	number, msg := uint64(1), in.Msg
	switch m := in.Msg.(type) {
	case *In:
		number, msg = m.Era, m.Msg
	case *Accusation, *Link, *Ending, *Snapshot: // No replica sends these.
		return
	case *News:
		r.onNews(m, in, out)
		return
	case *Lacks:
		r.onLacks(m, in, out)
		return
	case *Ended:
		r.onEnded(m, in, out)
		return
	case *signed.Vote:
		if m.Phase == signed.Succeed {
			r.onVote(m, in, out)
			return
		}
	}
	if e := r.in(number); e != nil {
		r.step(e, process.Input{Kind: process.Receive, Now: in.Now, From: in.From, Msg: msg, State: in.State}, out)
		if e == r.now {
			return
		}
	}
	switch {
	case number < r.latest():
		r.tell(in.From, in.Now, out)
	case r.late():
		if s, ok := msg.(*signed.State); ok && r.link() != nil && number == r.latest() {
			r.onState(s, in, out)
		}
	case r.now != nil && r.told.Due(in.From, in.Now, r.cfg.Election.Min):
		out.Send(in.From, r.lacks()) // it is further than this replica
	}
}

// Status implements process.Process. Leaderships are numbered on from era to era.
func (r *Replica) Status() process.Status {
	switch {
	case r.now != nil:
		s := r.now.Status()
		s.Epoch += (r.now.Era - 1) << 32
		if r.end != nil || r.ended {
			s.Role, s.Commit = process.Regrouping, r.applied
		}
		return s
	case r.late():
		return process.Status{Role: "joining", Last: r.applied, Commit: r.applied}
	}
	s := process.Status{Role: process.Regrouping, Last: r.applied, Commit: r.applied}
	if len(r.begun) > r.link().Voters.Faults() {
		s.Role = process.Removed
	}
	return s
}

// Progress implements process.Process.
func (r *Replica) Progress(b []process.Progress) []process.Progress {
	if r.now == nil {
		return b
	}
	return r.now.Progress(b)
}

// Accusations implements process.Accuser.
func (r *Replica) Accusations() []process.Proof { return r.proofs }

func (e *era) clone() *era {
	c := *e
	c.Instance = e.Clone().(Instance)
	return &c
}

// Clone implements process.Process.
func (r *Replica) Clone() process.Process {
	c := *r
	if c.past = slices.Clone(r.past); r.now != nil {
		c.now = r.now.clone()
	}
	for i, e := range c.past {
		c.past[i] = e.clone()
	}
	c.votes, c.waiting = slices.Clone(r.votes), slices.Clone(r.waiting)
	c.told, c.images = slices.Clone(r.told), slices.Clone(r.images)
	return &c
}

// AppendState implements process.Process.
func (r *Replica) AppendState(b []byte) []byte {
	b = append(b, wire.Flag(r.now != nil, 1))
	for _, e := range r.eras() {
		b = e.Instance.AppendState(wire.AppendUints(b, e.Era, uint64(e.timers), uint64(wire.Flag(e.over(), 1))))
	}
	if b = appendLinks(b, r.links); r.own != nil {
		b = r.own.append(b)
	}
	b = wire.AppendUints(b, r.applied, r.safe, r.asked)
	b = append(b, wire.Flag(r.ended, 1)|wire.Flag(r.end != nil, 2)|wire.Flag(r.pausing, 4))
	b = signed.AppendList(signed.AppendGroup(b, r.begun), r.votes, signed.Append)
	b = signed.AppendList(b, r.waiting, func(b []byte, q process.Request) []byte {
		return wire.AppendBytes(wire.AppendUints(b, uint64(q.Kind), q.Client, q.Seq), q.Cmd)
	})
	b = signed.AppendList(wire.AppendUints(b, r.recovered), r.claims, func(b []byte, c claim) []byte {
		return append(wire.AppendUints(b, uint64(c.by)), c.digest[:]...)
	})
	b = signed.AppendList(b, r.askers, func(b []byte, a asker) []byte {
		return wire.AppendUints(b, uint64(a.by), a.era, uint64(a.since))
	})
	b = signed.AppendList(b, r.certified, func(b []byte, s *process.State) []byte {
		return wire.AppendUints(b, s.Index)
	})
	return r.images.AppendState(r.told.AppendState(b))
}
