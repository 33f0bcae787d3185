package nakamoto

import (
	"bytes"
	"maps"
	"slices"

	"althing/blocks"
	"althing/process"
)

// stallTicks, times the size of the group, is how long the chain must stand still before a stranded replica concludes
// that nobody extends it: twice the time that one replica of equal power needs for a block.
const stallTicks = 2 * ticksPerInterval

// stranded reports whether this replica is adrift, and has no state of its own to go back to.
func (r *Nakamoto) stranded() bool { return r.adrift != nil && r.own() == nil }

// parent returns the block to build on; ok is false if this replica is not to mine now.
//
// A stranded replica does not extend the chain: its blocks would have no votes, and would crowd out those of the
// replicas that can send it a state. If the chain then stands still, nobody has a state for it. The replica extends the
// branch that its application holds, until that or another replica's branch has the most work.
func (r *Nakamoto) parent() (n node, ok bool) {
	if r.open != nil {
		return r.tip(), r.mayMine()
	}
	if !r.stranded() || r.returning() {
		return r.tip(), true
	}
	best, known := r.nodes[r.settled.Hash]
	if !known || r.has(r.settled) || r.stalled < r.stallLimit() || r.alone() {
		return node{}, false
	}
	branch := map[blocks.Hash]bool{best.Hash: true}
	for _, n := range r.beside() {
		if branch[n.header.Previous] {
			if branch[n.Hash] = true; best.work.Less(n.work) {
				best = n
			}
		}
	}
	return best, true
}

func (r *Nakamoto) stallLimit() int {
	if r.open != nil {
		return statePatience
	}
	return stallTicks * len(r.group)
}

// returning reports whether the chain has come back to what the application holds, with all later contents.
func (r *Nakamoto) returning() bool { return r.has(r.settled) && r.whole() }

// whole reports whether the chain leads from base to its end through blocks whose contents are here.
func (r *Nakamoto) whole() bool {
	return r.has(r.base.Place) && !slices.ContainsFunc(r.chain[r.base.Height+1:], func(h blocks.Hash) bool {
		return r.nodes[h].block == nil
	})
}

// rejoin goes on with the application's present state, because its branch has the most work again.
func (r *Nakamoto) rejoin(out *process.Output) {
	r.adrift = nil
	out.Save(&Settled{r.settled})
	r.found(out)
	r.deliver(r.settled.Height, out) // an earlier record has settled these blocks
	r.mark(out)
}

// locate finds the block that the application holds, when a replica starts adrift. That may be before the last settled
// one, if the application has lost entries or the last blocks have none. If it may hold another branch, because a crash
// came between LoadState and its record, the replica forgets its own and cannot return to it.
func (r *Nakamoto) locate(s *process.State) {
	own, ok := r.entriesTo(r.settled.Hash)
	held := int64(s.Index) - int64(r.base.Index)
	if !ok || held < -1 || held > int64(len(own)) || r.mayHaveLoaded(s, own) {
		r.settled = Place{}
		return
	}
	height := max(r.base.Height, r.adrift.Fork.Height) // only later entries were reported as undone
	if held > 0 {
		height = max(height, own[held-1].Epoch)
	}
	for r.settled.Height > height {
		r.settled = r.nodes[r.nodes[r.settled.Hash].header.Previous].Place
	}
}

// mayHaveLoaded reports whether s could be a state that miners voted for, with other entries than the own ones.
func (r *Nakamoto) mayHaveLoaded(s *process.State, own []process.Entry) bool {
	votes := map[uint64]int{}
	for _, n := range r.nodes {
		if n.block != nil && n.block.Vote.Height > 0 {
			votes[n.block.Vote.Height]++
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(r.nodes)), func(n node) bool {
		if !n.linked || n.Height <= r.base.Height || votes[n.Height] < votesNeeded {
			return false
		}
		es, ok := r.entriesTo(n.Hash)
		if !ok || len(es) == 0 {
			return !ok
		}
		last := &es[len(es)-1]
		return last.Index == s.Index && last.Epoch == s.Epoch && !slices.EqualFunc(es, own[:len(es)], sameEntry)
	})
}

func sameEntry(a, b process.Entry) bool {
	return a.Epoch == b.Epoch && a.By == b.By && a.Req.Kind == b.Req.Kind && a.Req.Client == b.Req.Client &&
		a.Req.Seq == b.Req.Seq && bytes.Equal(a.Req.Cmd, b.Req.Cmd)
}

// entriesTo returns the entries from base to a block of any branch; ok is false if a content on the way is not here.
func (r *Nakamoto) entriesTo(h blocks.Hash) (all []process.Entry, ok bool) {
	n, known := r.nodes[h]
	if !known {
		return nil, false
	}
	defer r.lead(r.tip())
	if r.lead(n); !r.whole() {
		return nil, false
	}
	for l := r.base; l.Height < n.Height; {
		next, es, _ := l.next(r.at(l.Height+1).block, r.has)
		l, all = next, append(all, es...)
	}
	return all, true
}
