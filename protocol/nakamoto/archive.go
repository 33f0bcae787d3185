package nakamoto

import (
	"slices"

	"althing/blocks"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// An open network keeps all blocks, so that a joiner can compute the state itself. A miner moves the contents that its
// application has to the host's block store, and reloads them for a peer, or to compute its own state again.
const (
	// recentFrames bounds the archived contents that stay in memory, in blocks of the largest size.
	recentFrames = 16
	// checkpointFrames is how many contents, likewise, may be dropped before the log is truncated. The application asks
	// for that by its entries, but a block may be full of transactions that are never executed.
	checkpointFrames = 32
	// maxSnapshot bounds the contents in a Snapshot, well below what a log record may have. With more, which takes
	// hundreds of confirmations, the log is not truncated.
	maxSnapshot = 512 << 20
	// archivePatience is the number of ticks after which an Archive is sent again.
	archivePatience = 64
)

// archiveState is what a miner knows of its block store.
type archiveState struct {
	stored  Place // the store has the chain up to here
	sent    Place // the last block of the Archive that awaits its answer; height 0: none
	age     int   // of that Archive, in ticks
	dropped int   // bytes of contents since the last Snapshot

	loaded  []*Block // contents that have come for the application; at most maxOpen
	asked   uint64   // the height up to which they were asked for
	missing int      // ticks since the last one came
}

func (b *Block) size() int { return len(appendBlock(nil, *b)) }

// lastDropped returns the last block of the chain whose content is not in memory, or the genesis block. The same holds
// for all blocks before it.
func (r *Nakamoto) lastDropped() Place {
	height := r.tip().Height
	for height > 0 && r.at(height).block != nil {
		height--
	}
	return r.at(height).Place
}

// store sends the block store the next contents that the application has, once there are enough of them.
func (r *Nakamoto) store(out *process.Output) {
	o, a := r.open, &r.open.archive
	if o.Archive == 0 || a.sent.Height > 0 || r.adrift != nil {
		return
	}
	if !r.has(a.stored) || a.stored.Height < r.tip().Height && r.at(a.stored.Height+1).block == nil {
		a.stored = r.lastDropped()
	}
	last := a.stored.Height + min(maxOpen, o.Recent)
	if last > r.ledger.Height {
		return
	}
	m := &Archive{}
	for height := a.stored.Height + 1; height <= last; height++ {
		m.Blocks = append(m.Blocks, *r.at(height).block)
	}
	a.sent, a.age = r.at(last).Place, 0
	out.Send(o.Archive, m)
}

func (r *Nakamoto) fromArchive(m process.Msg, out *process.Output) {
	a := &r.open.archive
	switch m := m.(type) {
	case *Archived:
		if a.sent.Height > 0 && m.Last == a.sent.Hash {
			a.stored, a.sent = a.sent, Place{}
			r.release(out)
			r.store(out)
		}
	case *Body:
		r.onReloaded(r.open.Archive, &m.Block, out)
	}
}

// release drops the archived contents from memory, but for the last ones: these name what a reorganization undoes.
func (r *Nakamoto) release(out *process.Output) {
	o, a := r.open, &r.open.archive
	if r.adrift != nil || !r.has(a.stored) {
		return
	}
	// The entries of a block follow from the checkpoint before it.
	old, kept := (r.tip().Height-min(o.Recent, r.tip().Height))/checkpointEvery*checkpointEvery, 0
	for height := min(a.stored.Height, r.ledger.Height); height > 0; height-- {
		n := r.at(height)
		if n.block == nil {
			break
		}
		size := n.block.size()
		if kept += size; height <= old || kept > recentFrames*r.frame() {
			n.block, a.dropped = nil, a.dropped+size
			r.nodes[n.Hash] = n
		}
	}
	if a.dropped > checkpointFrames*r.frame() {
		r.checkpointOpen(out)
	}
}

// checkpointOpen truncates the log. It first forgets the branches that leave the chain before the contents in memory:
// should one of them come to have the most work, it is fetched again.
func (r *Nakamoto) checkpointOpen(out *process.Output) {
	if low := r.lastDropped().Height; r.adrift == nil && len(r.path) == 0 && !r.refetching() {
		r.forgetBranchesBelow(low)
	}
	m, size := r.snapshot(), 0
	for _, b := range slices.Concat(m.Blocks, m.Beside) {
		size += b.size()
	}
	if r.open.archive.dropped = 0; size <= maxSnapshot {
		out.Checkpoint(m)
	}
}

// onOpenFetch sends a peer the contents that are in memory, and has the block store send the others.
func (r *Nakamoto) onOpenFetch(from process.ID, m *Fetch, out *process.Output) {
	load := &Load{For: from}
	for _, h := range m.Blocks[:min(len(m.Blocks), maxOpen)] {
		switch n := r.nodes[h]; {
		case n.block != nil:
			out.Send(from, &Body{*n.block})
		case n.linked && n.Height > 0:
			load.Blocks = append(load.Blocks, h)
		}
	}
	if len(load.Blocks) > 0 && r.open.Archive != 0 {
		out.Send(r.open.Archive, load)
	}
}

// content returns that of the chain's block at a height, or nil if it has to be reloaded. It is for the next block that
// the application gets, because it forgets a reloaded one.
func (r *Nakamoto) content(height uint64) *Block {
	n := r.at(height)
	if n.block != nil || r.open == nil {
		return n.block
	}
	a := &r.open.archive
	i := slices.IndexFunc(a.loaded, func(b *Block) bool { return b.Header == n.header })
	if i < 0 {
		return nil
	}
	b := a.loaded[i]
	a.loaded = slices.Delete(a.loaded, i, i+1)
	return b
}

// reload asks for the next contents that the application lacks: the block store, or else a peer.
func (r *Nakamoto) reload(out *process.Output) {
	o, a := r.open, &r.open.archive
	if r.adrift != nil || a.asked > r.ledger.Height || !r.has(o.due) || r.backlogged() {
		return
	}
	var wanted []blocks.Hash
	for a.asked = r.ledger.Height; a.asked < min(r.ledger.Height+maxOpen, o.due.Height); a.asked++ {
		n := r.at(a.asked + 1)
		if n.block != nil {
			break
		}
		wanted = append(wanted, n.Hash)
	}
	switch a.loaded = nil; {
	case len(wanted) == 0:
	case a.missing > 0 && a.missing%2 == 0 && r.other() != 0:
		out.Send(r.other(), &Fetch{wanted})
	case o.Archive != 0:
		out.Send(o.Archive, &Load{For: r.cfg.Self, Blocks: wanted})
	}
}

// onReloaded takes in a content that reload has asked for, and reports false if it is none.
func (r *Nakamoto) onReloaded(from process.ID, b *Block, out *process.Output) bool {
	o, a := r.open, &r.open.archive
	n, known := r.nodes[b.Header.Hash()]
	if !known || n.block != nil || !r.has(n.Place) {
		return false
	}
	if r.adrift != nil || n.Height <= r.ledger.Height || n.Height > a.asked || !r.has(o.due) || !b.Intact() ||
		slices.ContainsFunc(a.loaded, func(l *Block) bool { return l.Header == b.Header }) {
		return true
	}
	if from != o.Archive && o.Archive != 0 { // The store may have lost it.
		out.Send(o.Archive, &Archive{[]Block{*b}})
	}
	a.loaded = append(a.loaded, b)
	if n.Height == r.ledger.Height+1 {
		if a.missing = 0; from != o.Archive {
			a.missing = 2 // The peer is asked for the next ones, too.
		}
		r.deliver(o.due.Height, out)
		r.moved = r.moved || !r.lacksContents()
	}
	return true
}

// tickArchive repeats the requests that got no answer.
func (r *Nakamoto) tickArchive(out *process.Output) {
	a := &r.open.archive
	if a.age = min(a.age+1, archivePatience); a.age == archivePatience {
		a.sent = Place{}
	}
	r.store(out)
	if r.adrift == nil && r.ledger.Height < r.open.due.Height && !r.backlogged() {
		a.missing, a.asked = a.missing+1, 0
		r.reload(out)
	}
}

func (a *archiveState) appendState(b []byte) []byte {
	b = a.sent.append(a.stored.append(b))
	b = wire.AppendUints(b, uint64(a.age), uint64(a.dropped), a.asked, uint64(a.missing))
	return signed.AppendList(b, a.loaded, func(b []byte, l *Block) []byte { return l.Header.Append(b) })
}
