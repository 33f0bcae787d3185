package pnyx

import (
	"maps"
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

const (
	// maxChunk bounds the bytes of a Chunk. Other messages wait behind it on the connection.
	maxChunk = 1 << 20
	// maxImage bounds an encoded image, and so the memory that its sender can fill before the digest is checked. Beyond
	// maxSize it has room for lengths and versions, and for what was in flight when the store became full.
	maxImage = 2 * maxSize
	// transferTicks is how long either end of a transfer waits for the other.
	transferTicks = 16 * patience
	// maxBackoff bounds how often the time for a chunk doubles after failed downloads: up to transferTicks.
	maxBackoff = 4
)

// An upload keeps an image for the replica that fetches it, because later barriers replace the sender's own.
type upload struct {
	to       process.ID
	barriers uint64
	digest   signed.Digest
	encoded  []byte
	idle     uint64 // ticks since the last Fetch
}

// A download is an image that arrives in chunks. There is one at a time, from one source.
type download struct {
	from      process.ID          // 0: there is none
	proof     *signed.Certificate // without votes if only f+1 replicas vouch for the image
	size, got uint64
	chunks    [][]byte
	credit    uint64 // ticks until it fails; each chunk earns some, so a source cannot drag it out
	idle      uint64 // ticks since the last chunk, or since the last download failed
}

// transfers is the volatile state of state transfer.
type transfers struct {
	offered signed.Images
	uploads []upload // at most one for each replica
	download
	failed   []process.ID // sources that are passed over while others make offers
	failures uint64       // downloads since an image was last loaded
	doubted  uint64       // ticks since f+1 replicas offered an image, up to patience; 0 after a barrier or a change
}

func (r *Replica) chunkSize() uint64 { return uint64(min(maxChunk, r.cfg.Frame()/4)) }

// offerState sends the stable image to a replica that is behind it, without the data if they exceed a frame. Release
// 0.2 ignores a State without its data; a later one answers with Fetch.
//
// A certificate that release 0.2 has saved may not verify, and a process cannot tell. A joiner may lack the keys
// for a certificate, and its vote may be needed for the first one. So this replica also vouches for its latest image,
// and offers that without a certificate.
func (r *Replica) offerState(to process.ID, now time.Duration, out *process.Output) {
	if !r.transfers.offered.Due(to, now, r.cfg.Election.Max) {
		return
	}
	if s := r.stable; s != nil && r.mayHave(to, s.Image) && r.votersOf(s.Image.era()).Valid(s.Proof, signed.Stable) {
		m := &State{By: r.cfg.Self, Image: s.Image, Proof: s.Proof}
		if !m.fits(r.cfg.Frame()) {
			m.Image = &Image{Barriers: s.Image.Barriers}
		}
		out.Send(to, m)
	}
	if v := r.vouch(); r.mayHave(to, r.latest()) {
		out.Send(to, v)
		out.Send(to, &State{By: r.cfg.Self, Image: &Image{Barriers: v.N}, Proof: checkpoint(v.N, v.Digest)})
	}
}

// mayHave reports whether a replica is a member in the era of an image. One that was removed gets no later data.
func (r *Replica) mayHave(id process.ID, image *Image) bool {
	if image.era() > uint64(len(r.chain)) {
		return len(image.Past.Chain) > 0 && slices.Contains(image.Past.Chain[len(image.Past.Chain)-1].Voters, id)
	}
	return r.votersOf(image.era()).Has(id)
}

// checkpoint returns a certificate for an image, without votes.
func checkpoint(barriers uint64, d signed.Digest) *signed.Certificate {
	return &signed.Certificate{Phase: signed.Stable, N: barriers, Digest: d}
}

// onState loads an image that this replica is behind, or starts to fetch it. One honest replica's word is enough for
// an image, so the votes of f+1 replace a certificate. But they may have been removed in a change that this replica
// has missed, so it first gives the others time to send it that.
func (r *Replica) onState(m *State, out *process.Output) {
	c := m.Proof
	if m.Image.Barriers <= r.barriers || c.N != m.Image.Barriers {
		return
	}
	certified := r.believes(c)
	if certified && c.Digest == m.Image.digest() {
		if r.mayHave(r.cfg.Self, m.Image) && r.certifies(c, m.Image) {
			r.load(m, out)
		}
		return
	}
	x := &r.transfers
	if x.from != 0 || m.By == r.cfg.Self || slices.Contains(x.failed, m.By) {
		return
	}
	if !certified {
		i := slices.IndexFunc(r.marks, func(v *signed.Vote) bool { return v.By == m.By })
		if i < 0 || !r.vouched(r.marks[i]) {
			return
		}
		if x.doubted = max(x.doubted, 1); r.era > 0 && x.doubted < patience {
			return
		}
		c = checkpoint(r.marks[i].N, r.marks[i].Digest)
	}
	x.download = download{from: m.By, proof: c, credit: transferTicks}
	r.fetch(out)
}

func (r *Replica) fetch(out *process.Output) {
	x := &r.transfers
	out.Send(x.from, &Fetch{By: r.cfg.Self, Digest: x.proof.Digest, Offset: x.got})
}

// onFetch sends one chunk.
func (r *Replica) onFetch(m *Fetch, out *process.Output) {
	u := r.upload(m.By, m.Digest)
	if u == nil || m.Offset >= uint64(len(u.encoded)) {
		return
	}
	u.idle = 0
	size := uint64(len(u.encoded))
	out.Send(m.By, &Chunk{By: r.cfg.Self, Digest: u.digest, Size: size, Offset: m.Offset,
		Data: u.encoded[m.Offset:min(size, m.Offset+r.chunkSize())]})
}

// upload returns the upload of an image to a replica, or nil if there can be none. Encoding is expensive, so a replica
// can change only to a later image.
func (r *Replica) upload(to process.ID, d signed.Digest) *upload {
	x := &r.transfers
	i := slices.IndexFunc(x.uploads, func(u upload) bool { return u.to == to })
	if i >= 0 && x.uploads[i].digest == d {
		return &x.uploads[i]
	}
	image := r.imageOf(d)
	if image == nil || !r.mayHave(to, image) || i >= 0 && image.Barriers <= x.uploads[i].barriers {
		return nil
	}
	u := upload{to: to, barriers: image.Barriers, digest: d}
	if j := slices.IndexFunc(x.uploads, func(u upload) bool { return u.digest == d }); j >= 0 {
		u.encoded = x.uploads[j].encoded
	} else {
		u.encoded = image.Append(nil)
	}
	x.uploads = append(slices.DeleteFunc(x.uploads, func(u upload) bool { return u.to == to }), u)
	return &x.uploads[len(x.uploads)-1]
}

// imageOf returns this replica's image with a digest, or nil.
func (r *Replica) imageOf(d signed.Digest) *Image {
	switch {
	case r.stable != nil && r.stable.Proof.Digest == d:
		return r.stable.Image
	case r.mark != nil && r.markDigest == d:
		return r.mark
	}
	return nil
}

// onChunk takes in the next chunk of the download, and loads the image once it is whole.
func (r *Replica) onChunk(m *Chunk, out *process.Output) {
	x := &r.transfers
	if m.By != x.from || m.Digest != x.proof.Digest || m.Offset != x.got {
		return
	}
	if x.got == 0 {
		x.size = m.Size
	}
	if m.Size != x.size || m.Size > maxImage || uint64(len(m.Data)) != min(r.chunkSize(), x.size-x.got) {
		x.fail()
		return
	}
	x.chunks, x.got = append(slices.Clip(x.chunks), m.Data), x.got+uint64(len(m.Data))
	x.idle, x.credit = 0, min(x.credit+patience<<min(x.failures, maxBackoff), transferTicks)
	if x.got < x.size {
		r.fetch(out)
		return
	}
	image, proof := decodeImage(slices.Concat(x.chunks...), x.proof.Digest), x.proof
	switch {
	case image == nil || !r.mayHave(r.cfg.Self, image) || len(proof.Votes) > 0 && !r.certifies(proof, image):
		x.fail()
	case image.Barriers > r.barriers:
		r.load(&State{By: r.cfg.Self, Image: image, Proof: proof}, out)
	default:
		x.download = download{}
	}
}

func (x *transfers) fail() {
	x.failed, x.failures, x.download = append(x.failed, x.from), x.failures+1, download{}
}

// tickTransfers repeats a Fetch that got no answer, and ends the transfers that have stalled.
func (r *Replica) tickTransfers(out *process.Output) {
	x := &r.transfers
	if x.doubted > 0 {
		x.doubted = min(x.doubted+1, patience)
	}
	for i := range x.uploads {
		x.uploads[i].idle++
	}
	x.uploads = slices.DeleteFunc(x.uploads, func(u upload) bool { return u.idle > transferTicks })
	switch {
	case x.from == 0 && len(x.failed) == 0:
	case x.from == 0: // once every other source has had the time to make an offer, all may try again
		if x.idle++; time.Duration(x.idle)*r.cfg.Heartbeat > 2*(r.cfg.Election.Max+r.cfg.Heartbeat) {
			x.failed, x.idle = nil, 0
		}
	case x.proof.N <= r.barriers:
		x.download = download{}
	case x.credit == 0:
		x.fail()
	default:
		x.credit--
		if x.idle++; x.idle%patience == 0 {
			r.fetch(out)
		}
	}
}

// load replaces the data by those of a later barrier. Everything that this replica has done came before that barrier.
func (r *Replica) load(m *State, out *process.Output) {
	i, entered := m.Image, m.Image.era() > r.era
	if entered {
		r.enter(i)
	}
	r.stalled, r.transfers.doubted = 0, 0
	r.data, r.barriers, r.barrier, r.since = maps.Clone(i.Data), i.Barriers, i.Barrier, nil
	r.size, r.sinceSize, r.drops = r.data.size(), 0, 0
	r.stable, r.mark = m, nil
	if len(m.Proof.Votes) == 0 { // this replica's own vote may complete a certificate
		r.mark, r.markDigest = i, m.Proof.Digest
	}
	r.transfers.download, r.transfers.failed, r.transfers.failures = download{}, nil, 0
	for _, id := range i.Upto {
		r.line(id.By()).pass(id.Number())
	}
	for _, id := range append(slices.Clone(i.Beyond), i.Barrier) {
		if id.Era() == r.era {
			r.line(id.By()).finish(id.Number(), false)
		}
	}
	r.forget()
	r.open = slices.DeleteFunc(r.open, func(m *pendingTxn) bool { return r.outcome(m.id) != unfinished })
	r.clients = slices.DeleteFunc(r.clients, func(c client) bool {
		unsure := c.id != 0 && r.outcome(c.id) != unfinished && (!entered || i.Past.mayHaveDone(c.id))
		if unsure {
			out.Unsure(c.req, "this replica was behind, and has got the data from others: read it again")
		}
		return unsure
	})
	if entered {
		r.carryOver(out)
	}
	r.records = 0
	out.Checkpoint(r.snapshot())
}

func (x *transfers) clone() transfers {
	c := *x
	c.offered, c.uploads, c.failed = slices.Clone(x.offered), slices.Clone(x.uploads), slices.Clone(x.failed)
	return c
}

func (x *transfers) append(b []byte) []byte {
	b = signed.AppendList(b, x.uploads, func(b []byte, u upload) []byte {
		return append(wire.AppendUints(b, uint64(u.to), u.idle), u.digest[:]...)
	})
	b = signed.AppendOptional(wire.AppendUints(b, uint64(x.from), x.size, x.credit, x.idle), x.proof, signed.Append)
	b = signed.AppendList(wire.AppendUints(b, x.failures, x.doubted), x.chunks, wire.AppendBytes)
	return x.offered.AppendState(signed.AppendGroup(b, x.failed))
}
