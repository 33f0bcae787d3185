package nakamoto

import (
	"slices"

	"althing/blocks"
	"althing/process"
)

const (
	// maxChosen is how many peers a replica chooses at random: with 8, a network of thousands is connected, and a block
	// reaches all in a few steps. Others choose it, too, up to maxPeers together: so what it passes on is bounded.
	maxChosen = 8
	maxPeers  = 32
	// maxHeaders bounds the headers of a message: 160 kB.
	maxHeaders = 2000
	// maxOpen bounds the contents that were asked for and have not come.
	maxOpen = 16
	// maxLocator bounds the blocks that a Locate names: enough for 2^48 blocks.
	maxLocator = 64
)

// choosePeers draws the peers of this replica. In a small group they are all others.
func (r *Nakamoto) choosePeers(out *process.Output) {
	others := slices.DeleteFunc(slices.Clone(r.group), func(id process.ID) bool { return id == r.cfg.Self })
	if len(others) <= maxChosen {
		r.peers = others
		return
	}
	for len(r.peers) < maxChosen {
		i := out.Choose(len(others))
		r.peers = append(r.peers, others[i])
		others = slices.Delete(others, i, i+1)
	}
}

// maxSilent is how many ticks, a quarter of an interval each, a replica may hear of no other one and still commit.
// One that is cut off would commit what it seals alone, and then have to take it back.
const maxSilent = 12

// alone reports whether this replica is cut off from all others.
func (r *Nakamoto) alone() bool {
	return r.silent > maxSilent && (len(r.group) > 1 || r.unregistered())
}

// compare lets a replica that was alone commit again, once a peer's chain has all blocks that it would commit, and no
// chain with more work is known. Less work at the peer is not enough: its announcement may be old, or it may lag
// itself. If the blocks that were sealed alone do have the most work, the peer adopts and announces them.
func (r *Nakamoto) compare(theirs node) {
	if r.blind && len(r.path) == 0 && r.has(theirs.Place) && theirs.Height+uint64(r.cfg.Depth) > r.tip().Height {
		r.blind, r.moved = false, true
	}
	// A joiner has to commit while it syncs, or it would keep the whole chain in memory.
	if r.blind && r.open != nil && r.onPath(theirs) && r.nodes[r.path[0]].header.Previous == r.tip().Hash {
		r.blind, r.moved = false, true
	}
}

// hear makes a replica a peer that speaks to this one.
func (r *Nakamoto) hear(id process.ID) {
	if id == r.cfg.Self {
		return
	}
	if r.silent > maxSilent {
		r.moved = true // what is deep enough may be committed now
	}
	if r.silent = 0; len(r.peers) < maxPeers && !slices.Contains(r.peers, id) {
		r.peers = append(r.peers, id)
	}
}

// other returns the peer to ask next; 0 if there is none.
func (r *Nakamoto) other() process.ID {
	if len(r.peers) == 0 {
		return 0
	}
	return r.peers[r.turn]
}

// toPeers sends m to all peers but one.
func (r *Nakamoto) toPeers(but process.ID, m process.Msg, out *process.Output) {
	for _, id := range r.peers {
		if id != but {
			out.Send(id, m)
		}
	}
}

// announce tells all peers but one what the last block is.
func (r *Nakamoto) announce(but process.ID, out *process.Output) {
	if tip := r.tip(); tip.Height > 0 || r.open != nil {
		r.toPeers(but, &Headers{[]blocks.Header{tip.header}}, out)
	}
}

// onHeaders takes in headers as far as they keep the rules, and has the contents fetched if they lead to more work.
func (r *Nakamoto) onHeaders(from process.ID, m *Headers, out *process.Output) {
	if len(m.Headers) == 0 || len(m.Headers) > maxHeaders {
		return
	}
	for i, h := range m.Headers {
		if n, known := r.nodes[h.Hash()]; known {
			if !n.linked {
				r.pursue(n, out)
			}
			continue
		}
		if _, known := r.nodes[h.Previous]; !known && i == 0 {
			out.Send(from, &Locate{r.locator()})
			return
		}
		n, ok := r.add(h, r.date)
		if !ok {
			return
		}
		if r.nodes[r.rival.Hash].work.Less(n.work) {
			r.rival = n.Place
		}
		r.pursue(n, out)
	}
	last := m.Headers[len(m.Headers)-1].Hash()
	if len(m.Headers) < maxHeaders { // Otherwise their chain may go on.
		r.compare(r.nodes[last])
	}
	r.tree.prune()
	if len(m.Headers) == maxHeaders {
		known := r.locator()
		if n, kept := r.nodes[last]; kept && !r.has(n.Place) && !r.onPath(n) { // It has less work so far.
			known = slices.Insert(known, 0, last)
		}
		out.Send(from, &Locate{known})
	}
	r.fetch(from, out)
}

// pursue aims at a block. The first content on the way may have come before its predecessor, while another branch was
// the aim. Nobody would send it again, so it is linked here.
func (r *Nakamoto) pursue(n node, out *process.Output) {
	if r.aim(n); len(r.path) == 0 {
		return
	}
	if first := r.nodes[r.path[0]]; first.block != nil && r.nodes[first.header.Previous].linked {
		for _, b := range r.link(first, first.block) {
			out.Save(&Kept{*b})
		}
	}
}

// locator names blocks that lead to the one with the most work, the last ones first and then fewer and fewer.
func (r *Nakamoto) locator() (known []blocks.Hash) {
	begin := len(r.chain) // of the path
	if len(r.path) > 0 {
		begin = int(r.nodes[r.path[0]].Height)
	}
	step := 1
	for height := begin + len(r.path) - 1; height > 0 && len(known) < maxLocator-1; height -= step {
		if height >= begin {
			known = append(known, r.path[height-begin])
		} else {
			known = append(known, r.chain[min(height, len(r.chain)-1)])
		}
		if len(known) > 10 {
			step *= 2
		}
	}
	return append(known, r.chain[0])
}

// onLocate sends the headers that follow the first block that both have in their chains.
func (r *Nakamoto) onLocate(from process.ID, m *Locate, out *process.Output) {
	for _, h := range m.Known[:min(len(m.Known), maxLocator)] {
		n, ok := r.nodes[h]
		if !ok || !r.has(n.Place) {
			continue
		}
		after := &Headers{}
		for height := n.Height + 1; height < uint64(len(r.chain)) && len(after.Headers) < maxHeaders; height++ {
			after.Headers = append(after.Headers, r.at(height).header)
		}
		if len(after.Headers) > 0 {
			out.Send(from, after)
		}
		return
	}
}

// fetch asks a peer for the next contents of the path, unless as many are on their way.
func (r *Nakamoto) fetch(from process.ID, out *process.Output) {
	if r.opened > 0 || len(r.path) == 0 || from == 0 || from == r.cfg.Self || r.backlogged() {
		return
	}
	m := &Fetch{}
	for _, h := range r.path[:min(len(r.path), maxOpen)] {
		if r.nodes[h].block == nil {
			m.Blocks = append(m.Blocks, h)
		}
	}
	if r.opened = len(m.Blocks); r.opened > 0 {
		out.Send(from, m)
	}
}

func (r *Nakamoto) onFetch(from process.ID, m *Fetch, out *process.Output) {
	for _, h := range m.Blocks[:min(len(m.Blocks), maxOpen)] {
		switch n := r.nodes[h]; {
		case n.block != nil:
			out.Send(from, &Content{By: r.cfg.Self, Block: *n.block})
		case n.linked && n.Height > 0:
			out.Send(from, &Pruned{r.low()})
			return
		}
	}
}

// low returns the last block whose content is gone here.
func (r *Nakamoto) low() Place {
	height := uint64(len(r.chain)) - 1
	for height > r.base.Height && r.at(height).block != nil {
		height--
	}
	return r.at(height).Place
}

// onContent takes in a block whose header is known, if it was asked for or becomes the end of the chain. Others
// may have cost next to no work.
func (r *Nakamoto) onContent(from process.ID, b *Block, out *process.Output) {
	n, known := r.nodes[b.Header.Hash()]
	if !known || n.linked || n.block != nil {
		return
	}
	asked := slices.Contains(r.path[:min(len(r.path), maxOpen)], n.Hash)
	leads := r.nodes[b.Header.Previous].linked && r.tip().work.Less(n.work)
	if !asked && !leads || !b.Intact() || !r.fits(b) {
		return
	}
	if asked {
		r.opened, r.missed = max(r.opened-1, 0), 0
	}
	for _, b := range r.link(n, b) {
		out.Save(&Kept{*b})
	}
	r.fetch(r.source(from), out)
}

// link gives a block its content, and returns the contents that are linked now: this one, and those that waited for it.
func (r *Nakamoto) link(n node, b *Block) (linked []*Block) {
	for {
		n.block, n.linked = b, r.nodes[b.Header.Previous].linked
		r.nodes[n.Hash] = n
		if !n.linked {
			return linked
		}
		linked = append(linked, b)
		if r.tip().work.Less(n.work) {
			r.lead(n)
			r.moved = true
		}
		for len(r.path) > 0 && r.nodes[r.path[0]].linked {
			r.path = r.path[1:]
		}
		if len(r.path) == 0 {
			return linked
		}
		if n = r.nodes[r.path[0]]; n.block == nil || !r.nodes[n.header.Previous].linked {
			return linked
		}
		b = n.block
	}
}
