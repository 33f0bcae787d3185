package raft

import "althing/process"

// Survive implements process.Survivor. It appends a group of this server alone,
// in a term of its own: no other server has an entry like it. The group is in
// force from then on, so the next election is won by this server's own vote, and
// its first entry commits all before it. A damaged log ends at its first gap.
func (r *Raft) Survive(out *process.Output) {
	assert(r.role == follower, "a server survives before it takes part")
	if r.damage != nil {
		if r.needsState() {
			panic(process.ErrStateLost)
		}
		r.discard(out)
	}
	r.setTerm(r.currentTerm+1, r.cfg.Self, out)
	prev, alone := r.log.Last(), process.Group{Voters: []process.ID{r.cfg.Self}}
	r.log.Propose(r.currentTerm, []process.Request{{Kind: process.Members, Cmd: process.AppendGroup(nil, alone)}})
	out.Save(&Entries{Prev: prev, Entries: r.log.Slice(prev, r.log.Last())})
}
