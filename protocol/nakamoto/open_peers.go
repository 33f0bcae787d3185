package nakamoto

import (
	"slices"

	"althing/blocks"
	"althing/process"
)

// A neighbor is what a miner of an open network remembers of a peer.
type neighbor struct {
	silent int    // ticks since it was last heard
	asked  int    // ticks for which the answer to a Locate is still awaited
	branch tail   // of the headers that it is sending, while they lead to less work than the goal
	proven uint64 // the height of such a branch that has turned out to have more; 0: none
}

// meet makes the sender of a message a peer, and reports false if there is no room for it. Registered members always
// have room, so strangers cannot keep them apart.
func (r *Nakamoto) meet(id process.ID) bool {
	o := r.open
	n, known := o.neighbors[id]
	if !known {
		if len(r.peers) >= maxPeers+len(r.group) && !r.group.Has(id) {
			return false
		}
		if o.neighbors == nil {
			o.neighbors = map[process.ID]neighbor{}
		}
		r.peers = append(r.peers, id)
	}
	n.silent = 0
	o.neighbors[id] = n
	r.hear(id)
	return true
}

// tickPeers forgets the peers that have fallen silent, and announces the chain to some that are not peers yet. Each
// peer announces its own chain in every tick, so those that are there will answer.
func (r *Nakamoto) tickPeers(out *process.Output) {
	o := r.open
	r.peers = slices.DeleteFunc(r.peers, func(id process.ID) bool {
		n := o.neighbors[id]
		n.silent, n.asked = n.silent+1, max(n.asked-1, 0)
		if o.neighbors[id] = n; n.silent > maxSilent {
			delete(o.neighbors, id)
		}
		return n.silent > maxSilent
	})
	r.turn %= max(len(r.peers), 1)
	m := &Headers{Headers: []blocks.Header{r.tip().header}}
	all := slices.Concat([]process.ID(r.group), o.Contacts)
	for range min(maxChosen, len(all)) {
		id := all[o.probed]
		o.probed = (o.probed + 1) % len(all)
		if _, peer := o.neighbors[id]; !peer && id != r.cfg.Self {
			out.Send(id, m)
		}
	}
}

// downloading reports whether contents that were asked for are still arriving, so that to ask again would only fetch
// them twice.
func (r *Nakamoto) downloading() bool {
	if r.open == nil || r.opened == 0 {
		return false
	}
	r.open.waited++
	if r.missed > 0 {
		return false
	}
	r.missed++
	return true
}

// fetchPatience returns for how many ticks contents are asked for in vain, before other branches get their turn. In an
// open network one large block may take several.
func (r *Nakamoto) fetchPatience() int {
	if r.open != nil {
		return max(2*len(r.peers), maxSilent)
	}
	return 2 * len(r.peers)
}

// source returns the peer to ask for the next contents: the one that has sent the last, unless it took long.
func (r *Nakamoto) source(last process.ID) process.ID {
	if r.open == nil || r.opened > 0 {
		return last
	}
	slow := r.open.waited > 1
	if r.open.waited = 0; slow && len(r.peers) > 0 {
		r.turn = (r.turn + 1) % len(r.peers)
		return r.other()
	}
	return last
}
