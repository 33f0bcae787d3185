package nakamoto

import (
	"slices"

	"althing/blocks"
	"althing/process"
)

// Headers that branch off long ago may cost next to nothing. So a miner of an open network stores headers only if they
// lead to more work than it has. If a branch is too long to tell from one message, the miner first adds up its work,
// keeping only its last headers, and fetches it again if that is enough. Bitcoin Core calls this headers pre-sync.

// locatePatience is the number of ticks after which a Locate without an answer is repeated.
const locatePatience = 3

// A tail is the last blocks of a branch, the newest first: enough to check the next header. It is never changed.
type tail []node

// tail returns that of the branch that ends with n.
func (t *tree) tail(n node) tail {
	all := tail{n}
	for n.Height > 0 && len(all) < blocks.MedianSpan {
		n = t.nodes[n.header.Previous]
		all = append(all, n)
	}
	return all
}

// check returns the headers that continue a branch and keep the rules, and the tail after them. It stores nothing.
func (t *tree) check(before tail, hs []blocks.Header, date int64) (valid []blocks.Header, after tail) {
	scratch := tree{nodes: make(map[blocks.Hash]node, len(before)+len(hs)), first: t.first, interval: t.interval}
	for _, n := range before {
		scratch.nodes[n.Hash] = n
	}
	end, count := before[0], 0
	for ; count < len(hs) && hs[count].Previous == end.Hash; count++ {
		n, ok := scratch.add(hs[count], date)
		if !ok {
			break
		}
		end = n
	}
	return hs[:count], scratch.tail(end)
}

// onOpenHeaders is onHeaders in an open network.
func (r *Nakamoto) onOpenHeaders(from process.ID, m *Headers, out *process.Output) {
	if len(m.Headers) == 0 || len(m.Headers) > maxHeaders {
		return
	}
	n := r.open.neighbors[from]
	defer func() { r.open.neighbors[from] = n }()
	if known, ok := r.nodes[m.Headers[0].Hash()]; ok && len(m.Headers) == 1 { // Nearly all announcements are.
		r.announced(from, known, out)
		return
	}
	before, attached := n.branch, false
	if parent, ok := r.nodes[m.Headers[0].Previous]; ok {
		before, attached = r.tail(parent), true
	} else if len(before) == 0 || before[0].Hash != m.Headers[0].Previous {
		if n.asked == 0 {
			r.locateAt(from, &n, out)
		}
		return
	}
	valid, after := r.check(before, m.Headers, r.date)
	end, more := after[0], len(valid) == maxHeaders
	best := r.goal().work.Less(end.work)
	n.branch, n.asked = nil, 0
	switch _, known := r.nodes[end.Hash]; {
	case attached && (known || best || end.Height <= n.proven || !more && r.tip().work.Less(end.work)):
		r.keep(valid)
		r.announced(from, r.nodes[end.Hash], out)
		if r.onPath(end) || !more {
			n.proven = 0
		} else {
			n.branch = after
		}
	case best:
		n.proven, more = end.Height, true
	case more:
		n.branch = after
	}
	if more {
		r.locateAt(from, &n, out)
	}
}

// locateAt asks a peer for the next headers: those after the branch that it is sending, if there is one.
func (r *Nakamoto) locateAt(to process.ID, n *neighbor, out *process.Output) {
	known := r.locator()
	if len(n.branch) > 0 {
		known = slices.Insert(known, 0, n.branch[0].Hash)
	}
	n.asked = locatePatience
	out.Send(to, &Locate{known})
}

// keep stores headers that were checked.
func (r *Nakamoto) keep(hs []blocks.Header) {
	for _, h := range hs {
		if _, known := r.nodes[h.Hash()]; !known {
			r.insert(h, r.nodes[h.Previous])
		}
	}
}

// announced acts on the last header of a peer's message.
func (r *Nakamoto) announced(from process.ID, n node, out *process.Output) {
	if !n.linked {
		if r.nodes[r.rival.Hash].work.Less(n.work) {
			r.rival = n.Place
		}
		r.pursue(n, out)
	}
	if r.compare(n); !r.refetching() {
		r.tree.prune()
	}
	if r.missed > 1 && !r.open.switched && r.onPath(n) {
		r.opened, r.open.switched = 0, true // The peer that was asked is slow or withholds. This one has the contents.
	}
	r.fetch(from, out)
}

// refetching reports whether a peer sends a branch again whose work it has proven. That has less work than the chain
// until it is complete, and must not be pruned meanwhile.
func (r *Nakamoto) refetching() bool {
	return slices.ContainsFunc(r.peers, func(id process.ID) bool { return r.open.neighbors[id].proven > 0 })
}
