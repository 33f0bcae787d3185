package eras

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// onEnd holds back the end of the first era until its group is on the disk, and that of a later one until the
// link to it surely is.
func (r *Replica) onEnd(e *era, from int, out *process.Output) {
	led, pool := e.Parts()
	r.waiting = append(r.waiting, pool.Close()...)
	for i := len(out.Effects) - 1; i >= from; i-- {
		x := &out.Effects[i]
		if x.Kind != process.Commit {
			continue
		}
		last := len(x.Entries) - 1
		if x.Entries[last].Index != led.At.Index {
			break // the application has it from an earlier life
		}
		r.end = &x.Entries[last]
		if x.Entries = x.Entries[:last]; last == 0 {
			out.Effects = slices.Delete(out.Effects, i, i+1)
		}
		r.applied--
		break
	}
	if e.Era == 1 {
		r.founders = e.Voters
		out.Save(&Ending{e.Voters})
	}
	out.Send(r.cfg.Self, &Ended{e.Era})
}

// onEnded gives the end to the application, and asks for the digest of the state after it.
func (r *Replica) onEnded(m *Ended, in *process.Input, out *process.Output) {
	if in.From != r.cfg.Self || r.now == nil || m.Era != r.now.Era || r.ended {
		return
	}
	if r.end != nil {
		out.Commit([]process.Entry{*r.end})
		r.applied, r.end = r.end.Index, nil
	}
	r.ended = true
	if r.latest() == r.now.Era+1 {
		r.begin(in, out)
		return
	}
	led, _ := r.now.Parts()
	out.Certify(led.At.Index)
	r.pause(out)
}

// pause sets askTimer, unless it runs.
func (r *Replica) pause(out *process.Output) {
	if !r.pausing {
		r.pausing = true
		out.SetTimer(askTimer, r.cfg.Election)
	}
}

// onCertified votes for the link to the next era. An instance may have asked for the same digest.
func (r *Replica) onCertified(in *process.Input, out *process.Output) {
	if r.now == nil {
		return
	}
	s := in.State
	led, _ := r.now.Parts()
	if r.ended && r.own == nil && s.Index == led.At.Index {
		r.own = &Link{Era: r.now.Era + 1, Epoch: s.Epoch, Index: s.Index, Content: s.Digest,
			Former: r.now.Voters, Voters: s.Group.Voters, Last: max(led.Last, slices.Max(s.Group.Voters))}
		r.vote(out)
		r.count(in, out)
		return
	}
	r.step(r.now, *in, out)
}

func (r *Replica) vote(out *process.Output) {
	v := r.own.vote(r.cfg.Self)
	for _, id := range r.now.Voters {
		out.Send(id, v)
	}
}

// onVote takes in the vote of a replica for the next link.
func (r *Replica) onVote(v *signed.Vote, in *process.Input, out *process.Output) {
	switch {
	case v.View != 0: // The signature covers the view, and a link has none: it would not verify.
	case v.N <= r.latest():
		r.tell(in.From, in.Now, out)
	case r.now != nil && v.N == r.now.Era+1 && r.now.Voters.Has(v.By):
		i, found := slices.BinarySearchFunc(r.votes, v.By,
			func(v *signed.Vote, by process.ID) int { return cmp.Compare(v.By, by) })
		if !found {
			r.votes = slices.Insert(r.votes, i, v)
		}
		r.count(in, out)
	}
}

// count makes a link of the votes of a quorum, and tells all whom it concerns.
func (r *Replica) count(in *process.Input, out *process.Output) {
	if r.own == nil || r.late() {
		return
	}
	l, digest := *r.own, r.own.vote(0).Digest
	for _, v := range r.votes {
		if v.Digest == digest {
			l.Votes = append(l.Votes, signed.Voter{By: v.By, Sig: v.Sig})
		}
	}
	if len(l.Votes) < r.now.Voters.Quorum() {
		return
	}
	r.learn(&l)
	out.Save(&l)
	all := slices.Concat(r.now.Voters, l.Voters)
	r.begin(in, out)
	for _, id := range all {
		voted := func(v signed.Voter) bool { return v.By == id }
		if id != r.cfg.Self && !slices.ContainsFunc(l.Votes, voted) {
			r.tell(id, in.Now, out)
		}
	}
}

// leave ends the present era here, and returns what waits for the next one.
func (r *Replica) leave(out *process.Output) (waiting []process.Request) {
	if r.now != nil {
		for t := process.Timer(1); t < askTimer; t++ {
			if r.now.timers>>t&1 != 0 {
				out.StopTimer(t)
			}
		}
	}
	r.past = r.eras()
	if r.pausing {
		r.pausing = false
		out.StopTimer(askTimer)
	}
	waiting = r.waiting
	r.now, r.ended, r.end, r.own, r.votes, r.waiting, r.begun = nil, false, nil, nil, nil, nil, nil
	return waiting
}

// begin ends the present era, and founds an instance for the next one, if this replica belongs to it.
func (r *Replica) begin(in *process.Input, out *process.Output) {
	waiting, l := r.leave(out), r.link()
	if !l.Voters.Has(r.cfg.Self) {
		out.Refuse(waiting, process.NotLeader, 0)
		r.pause(out)
		return
	}
	r.now = r.newEra(l)
	s := process.State{Index: l.Index, Group: process.Group{Voters: l.Voters}}
	r.step(r.now, process.Input{Kind: process.Start, Now: in.Now, State: &s}, out)
	led, _ := r.now.Parts()
	led.Ahead(r.applied)
	r.submit(&process.Input{Now: in.Now, Reqs: waiting}, out)
}

// known returns the group that this replica trusts to have at most f Byzantine replicas. A joiner counts itself,
// whether its operator named it or not: f depends on the size of the whole group.
func (r *Replica) known() signed.Group {
	switch {
	case r.link() != nil:
		return r.link().Voters
	case r.now != nil:
		return r.now.Voters
	case r.cfg.Known == nil:
		return nil
	}
	g := signed.Group(slices.Clip(r.cfg.Known.Voters))
	if !g.Has(r.cfg.Self) {
		g = append(g, r.cfg.Self)
	}
	return g
}

// believes reports whether an honest replica has signed the last link: of those that this one trusts, or of
// a group that such a one has signed.
func (r *Replica) believes(links []*Link) (last bool) {
	known := r.known()
	for i, l := range links {
		if i > 0 && links[i-1].Era >= l.Era {
			return false // of two links to one era, the first would be learned
		}
		if l.Era <= r.latest() {
			continue // its group is trusted no more
		}
		n := 0
		for _, id := range known {
			if slices.ContainsFunc(l.Votes, func(v signed.Voter) bool { return v.By == id }) {
				n++
			}
		}
		if last = n > known.Faults(); last {
			known = l.Voters
		}
	}
	return last
}

// onNews takes in the links to eras in which this replica does not take part yet.
func (r *Replica) onNews(m *News, in *process.Input, out *process.Output) {
	if len(m.Links) == 0 || !slices.IsSortedFunc(m.Links, func(a, b *Link) int { return cmp.Compare(a.Era, b.Era) }) {
		return
	}
	l := m.Links[len(m.Links)-1]
	if r.now == nil && l.Era == r.latest() && l.Voters.Has(in.From) && !r.begun.Has(in.From) {
		r.begun = append(slices.Clip(r.begun), in.From)
	}
	if l.Era < r.latest() || l.Era == r.latest() && !r.late() {
		return
	}
	if l.Era > r.latest() {
		if !r.believes(m.Links) {
			if r.told.Due(in.From, in.Now, r.cfg.Election.Min) {
				out.Send(in.From, r.lacks())
			}
			return
		}
		r.begun = nil
		for _, l := range m.Links {
			if r.learn(l) {
				out.Save(l)
			}
		}
		r.asked = r.applied
	}
	switch s := in.State; {
	case r.now != nil && r.ended && r.latest() == r.now.Era+1, r.applied >= r.link().Index: // since an earlier life
		r.begin(in, out)
	case s != nil && s.Index == r.link().Index && bytes.Equal(s.Digest, r.link().Content):
		out.LoadState()
		r.applied, r.safe = s.Index, s.Index
		r.begin(in, out)
		r.past = nil
	default:
		r.pause(out)
	}
}

// ask says what this replica lacks, if it does not come on by itself, or repeats its vote for the next link.
func (r *Replica) ask(out *process.Output) {
	switch late := r.now == nil || r.late(); {
	case r.own != nil && !late:
		r.vote(out)
	case r.ended, r.now == nil, r.applied == r.asked:
		to := r.known()
		if r.link() != nil {
			to = r.link().Voters
		}
		for _, id := range to {
			if id != r.cfg.Self {
				out.Send(id, r.lacks())
			}
		}
	}
	r.asked = r.applied
	if r.ended || r.now == nil || r.late() { // one that was removed may come back
		r.pause(out)
	}
}

func (r *Replica) lacks() *Lacks {
	m := &Lacks{By: r.cfg.Self, Era: r.latest(), Index: r.applied, Knows: r.known()}
	if r.now != nil {
		m.Knows = r.now.Voters
	} else if r.link() != nil && r.applied == 0 && r.cfg.Known != nil {
		m.Knows = r.cfg.Known.Voters // A link brings no keys: they come with the state.
	}
	return m
}

// tell says to a replica that it is late.
func (r *Replica) tell(to process.ID, now time.Duration, out *process.Output) {
	l := r.link()
	if l == nil || to == r.cfg.Self || !r.told.Due(to, now, r.cfg.Election.Min) {
		return
	}
	knows := l.Former
	if !knows.Has(to) { // it is new, and its operator named those that it finds here
		knows = slices.DeleteFunc(slices.Clone(knows), func(id process.ID) bool { return !l.Voters.Has(id) })
	}
	out.Send(to, r.news(&Lacks{By: to, Era: l.Era - 1, Knows: knows}))
}

// news returns the links that a replica lacks, each with votes of those whose keys it has. It needs f+1 of the
// group before, and gets others too if there are not so many.
func (r *Replica) news(to *Lacks) *News {
	m := &News{By: r.cfg.Self}
	for _, l := range r.links {
		if l.Era <= to.Era && l != r.link() {
			continue
		}
		known := *l
		known.Votes = slices.DeleteFunc(slices.Clone(l.Votes), func(v signed.Voter) bool { return !to.Knows.Has(v.By) })
		if len(known.Votes) <= l.Former.Faults() {
			known.Votes = l.Votes
		} else if to.Era == 0 && len(known.Votes) > to.Knows.Faults() {
			// A joiner can believe this link directly. Earlier ones may quote members that have left, whose keys it
			// lacks, and its host would drop the whole message.
			m.Links = nil
		}
		m.Links = append(m.Links, &known)
	}
	return m
}

// onLacks sends a replica the latest links, and the application's state if it needs that: from a checkpoint of
// the present era, or else from its beginning.
func (r *Replica) onLacks(m *Lacks, in *process.Input, out *process.Output) {
	l := r.link()
	if l == nil || r.late() {
		return
	}
	news := r.news(m)
	out.Send(m.By, news)
	if m.Index >= l.Index || !l.Voters.Has(m.By) || !r.images.Due(m.By, in.Now, r.cfg.Election.Max) {
		return
	}
	if r.applied == l.Index {
		out.SendStateAt(m.By, news, r.applied)
		out.Certify(r.applied) // for the next time: the host may have been started since it did so
		return
	}
	if r.now != nil {
		mark := len(out.Effects)
		led, _ := r.now.Parts()
		led.Send(m.By, r.cfg.Self, out)
		r.dress(r.now, mark, out)
	}
}

// adopt takes part in the latest era from a checkpoint on, whose state has come. An instance that has just
// been founded takes the state in; its records are those of a replica that crashed.
func (r *Replica) adopt(m *signed.State, in *process.Input, out *process.Output) {
	e, scratch := r.newEra(r.link()), process.Output{Chooser: out.Chooser}
	voters := process.Group{Voters: r.link().Voters}
	began := process.State{Index: r.link().Index, Group: voters}
	e.Step(process.Input{Kind: process.Start, Now: in.Now, State: &began}, &scratch)
	scratch.Reset()
	if in.State.Index <= r.applied {
		return
	}
	e.Step(process.Input{Kind: process.Receive, Now: in.Now, From: in.From, Msg: m, State: in.State}, &scratch)
	var saved process.Msg
	for i := range scratch.Effects {
		if x := &scratch.Effects[i]; x.Kind == process.Checkpoint {
			saved = x.Msg
		}
	}
	if saved == nil {
		return // no quorum signed it
	}
	r.leave(out)
	out.LoadState()
	r.applied, r.safe = in.State.Index, in.State.Index
	r.now, r.past = r.newEra(r.link()), nil
	r.now.Step(process.Input{Kind: process.Recover, Msg: saved}, &scratch)
	out.Checkpoint(&Snapshot{slices.Clone(r.links), saved})
	r.step(r.now, process.Input{Kind: process.Start, Now: in.Now,
		State: &process.State{Index: r.applied, Group: voters}}, out)
}

// Vouched reports whether a message proves that an honest replica had a state of the application at an index. A host
// asks before it reads the state that comes with the message; Step compares the digest.
func (r *Replica) Vouched(m process.Msg, index uint64) bool {
	number := uint64(1)
	if in, ok := m.(*In); ok {
		number, m = in.Era, in.Msg
	}
	switch m := m.(type) {
	case *News:
		n := len(m.Links)
		return r.link() != nil && r.link().Index == index || n > 0 && m.Links[n-1].Index == index && r.believes(m.Links)
	case *signed.State:
		l := r.link()
		if e := r.in(number); e != nil {
			l = e.Link
		}
		return l != nil && l.Era == number && m.Summary.Index == index && m.Proof.Digest == m.Checkpoint.Digest() &&
			l.Voters.Valid(m.Proof, signed.Stable)
	}
	return false
}

// Explain implements process.Explainer.
func (r *Replica) Explain(now time.Duration) string {
	switch {
	case r.now == nil:
		return ""
	case r.ended || r.end != nil:
		return fmt.Sprintf("the group is changing: %d of %d replicas have signed its last state", len(r.votes),
			r.now.Voters.Quorum())
	}
	return r.now.Explain(now)
}
