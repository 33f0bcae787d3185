package reconfig

import (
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
	s := in.State
	r.keep(s)
	if r.now == nil {
		return
	}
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
	led.Ahead(r.applied, r.safe)
	r.submit(&process.Input{Now: in.Now, Reqs: waiting}, out)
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
