package reconfig

import (
	"bytes"
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// onNews takes in the links to eras in which this replica does not take part yet.
func (r *Replica) onNews(m *News, in *process.Input, out *process.Output) {
	if len(m.Links) == 0 {
		return
	}
	era := m.Links[len(m.Links)-1].Era
	if r.now == nil && r.link() != nil && era == r.latest() && r.link().Voters.Has(in.From) && !r.begun.Has(in.From) {
		r.begun = append(slices.Clip(r.begun), in.From)
	}
	if era < r.latest() || era == r.latest() && !r.late() {
		return
	}
	r.claims = r.claimed(m)
	sure := r.believed(m.Links, r.claims)
	for _, l := range sure {
		l = l.quoting(l.Former)
		r.learn(l)
		out.Save(l)
		r.begun, r.asked = nil, r.applied
	}
	if era > r.latest() && r.told.Due(in.From, in.Now, r.cfg.Election.Min) {
		out.Send(in.From, r.lacks())
	}
	if r.link() != nil && (len(sure) > 0 || era == r.latest()) {
		r.enter(in, out)
	}
}

// enter begins the latest era if the application has the state at its link, or if that came with the input.
func (r *Replica) enter(in *process.Input, out *process.Output) {
	switch s := in.State; {
	case r.now != nil && r.ended && r.latest() == r.now.Era+1, r.applied >= r.link().Index: // since an earlier life
		r.begin(in, out)
	case s != nil && s.Index == r.link().Index && bytes.Equal(s.Digest, r.link().Content):
		r.load(in, out)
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
		m := r.lacks()
		for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.known(), r.named())))) {
			if id != r.cfg.Self {
				out.Send(id, m)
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
	} else if named := r.named(); named != nil {
		m.Knows = named // A link brings no keys.
	}
	return m
}

// onLacks sends a replica the latest links, and the application's state if it needs that.
func (r *Replica) onLacks(m *Lacks, in *process.Input, out *process.Output) {
	l := r.link()
	if l == nil || r.late() || len(m.Knows) > process.MaxGroup {
		return
	}
	news := r.news(m, false)
	out.Send(m.By, news)
	if r.insists(m, in.Now) {
		out.Send(m.By, r.news(m, true))
	}
	if m.Index < l.Index && l.Voters.Has(m.By) && r.images.Due(m.By, in.Now, r.cfg.Election.Max) {
		r.sendState(m.By, news, out)
	}
}

// An asker is a replica that lacks the latest link.
type asker struct {
	by    process.ID
	era   uint64        // the latest that it knows
	since time.Duration // when it first said so
}

// insists reports whether a replica has lacked the same links for an election timeout, although it was answered.
func (r *Replica) insists(m *Lacks, now time.Duration) bool {
	if m.Era >= r.latest() {
		return false
	}
	same := func(a asker) bool { return a.by == m.By }
	if i := slices.IndexFunc(r.askers, same); i >= 0 && r.askers[i].era == m.Era {
		return now-r.askers[i].since >= r.cfg.Election.Min
	}
	r.askers = append(slices.DeleteFunc(slices.Clone(r.askers), same), asker{m.By, m.Era, now})
	return false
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
	out.Send(to, r.news(&Lacks{By: to, Era: l.Era - 1, Knows: knows}, false))
}

// news returns the links that a replica lacks. Its host drops the whole message if one vote does not verify, so by
// default the message quotes only votes that surely do: none whose key the receiver lacks, and none from the disk,
// where release 0.2 may have stored an invalid one. The receiver then relies on the claims of f+1 senders.
//
// If that is not enough, as for a receiver of release 0.2, complete quotes the doubtful votes too.
func (r *Replica) news(to *Lacks, complete bool) *News {
	m := &News{By: r.cfg.Self}
	room := r.cfg.Frame() / 2 // The other half is for the latest link.
	for _, l := range r.links {
		latest := l == r.link()
		if l.Era <= to.Era && !latest {
			continue
		}
		sent := l.quoting(to.Knows)
		switch {
		case !complete && l.Era <= r.recovered:
			sent.Votes = nil
		case complete && len(sent.Votes) <= l.Former.Faults():
			sent = l.quoting(l.Former)
		case to.Era == 0 && len(sent.Votes) > to.Knows.Faults():
			// A joiner can believe this link directly. Earlier ones may quote members whose keys it lacks.
			m.Links = nil
		}
		// A receiver learns the oldest links first, and asks again for those that do not fit.
		if room -= len(sent.append(nil)); latest || room >= 0 && len(sent.Votes) > 0 {
			m.Links = append(m.Links, sent)
		}
	}
	return m
}

// quoting returns a copy of a link with at most one vote of each replica of a group, so that no sender can pad it.
func (l *Link) quoting(g signed.Group) *Link {
	c := *l
	c.Votes = nil
	for _, id := range l.Former {
		i := slices.IndexFunc(l.Votes, func(v signed.Voter) bool { return v.By == id })
		if i >= 0 && g.Has(id) && len(l.Votes[i].Sig) <= process.MaxSignatureBytes {
			c.Votes = append(c.Votes, l.Votes[i])
		}
	}
	return &c
}
