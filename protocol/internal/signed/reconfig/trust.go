package reconfig

import (
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// A claim says that a replica has sent a link as its latest, or a state as its own. An honest replica claims only what
// is true, so f+1 equal claims prove as much as f+1 votes, and the receiver needs no key but those of the senders.
type claim struct {
	by     process.ID
	digest signed.Digest
}

// claims has the last claim of each replica.
type claims []claim

// with returns a copy in which c replaces the earlier claim of its replica.
func (cs claims) with(c claim) claims {
	return append(slices.DeleteFunc(slices.Clone(cs), func(o claim) bool { return o.by == c.by }), c)
}

// prove reports whether more than f replicas of a group have claimed a digest, or are among the votes for it.
func (cs claims) prove(g signed.Group, digest signed.Digest, votes []signed.Voter) bool {
	witnesses := make(map[process.ID]bool, len(g))
	for _, v := range votes {
		witnesses[v.By] = true
	}
	n := 0
	for _, id := range g {
		if witnesses[id] || slices.Contains(cs, claim{id, digest}) {
			n++
		}
	}
	return n > g.Faults()
}

// known returns the latest group of which this replica knows. It trusts it to have at most f Byzantine replicas.
func (r *Replica) known() signed.Group {
	switch {
	case r.link() != nil:
		return r.link().Voters
	case r.now != nil:
		return r.now.Voters
	}
	return r.named()
}

// named returns the group that the operator of a joiner has named; nil once the replica has a state. The joiner trusts
// it even after it has learned a link, which may be an old one whose members have left.
func (r *Replica) named() signed.Group {
	if r.now != nil || r.applied > 0 {
		return nil
	}
	return signed.Named(&r.cfg)
}

// believed returns the new links for which an honest replica vouches: one of a group that this replica trusts, or of
// the group of an earlier such link. Only these may be stored and relayed.
func (r *Replica) believed(links []*Link, cs claims) (sure []*Link) {
	if len(links) > maxLinks {
		return nil
	}
	known, named := r.known(), r.named()
	for i, l := range links {
		if i > 0 && links[i-1].Era >= l.Era {
			return nil // No honest replica sends that.
		}
		if l.Era <= r.latest() {
			continue // Its group is no longer trusted.
		}
		if d := l.digest(); cs.prove(known, d, l.Votes) || cs.prove(named, d, l.Votes) {
			sure, known = append(sure, l), l.Voters
		}
	}
	return sure
}

// claimed returns the claims with that of a News, which must have links.
func (r *Replica) claimed(m *News) claims {
	l := m.Links[len(m.Links)-1]
	if l.Era <= r.latest() || !r.known().Has(m.By) && !r.named().Has(m.By) {
		return r.claims
	}
	return r.claims.with(claim{m.By, l.digest()})
}

// Vouched reports whether a message proves that an honest replica had a state of the application at an index. A host
// asks before it reads the state that comes with the message; Step compares the digest.
func (r *Replica) Vouched(m process.Msg, index uint64) bool {
	number := uint64(1)
	if in, ok := m.(*In); ok {
		number, m = in.Era, in.Msg
	}
	l := r.link()
	switch m := m.(type) {
	case *News:
		if len(m.Links) > 0 {
			if sure := r.believed(m.Links, r.claimed(m)); len(sure) > 0 {
				l = sure[len(sure)-1]
			}
		}
		return l != nil && l.Index == index
	case *signed.State:
		if e := r.in(number); e != nil {
			l = e.Link
		}
		if l == nil || l.Era != number || m.Summary.Index != index {
			return false
		}
		if isOffer(m) {
			return l == r.link() && r.late() && r.claims.with(offered(m)).prove(l.Voters, offered(m).digest, nil)
		}
		return m.Proof.Digest == m.Checkpoint.Digest() && l.Voters.Valid(m.Proof, signed.Stable)
	}
	return false
}
