package pnyx

import (
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// An Image is the state directly after a barrier, the same at all honest replicas.
type Image struct {
	Barriers uint64 // how many there were, this one included
	Upto     []ID   // the highest of all barriers so far: all up to these are finished
	Beyond   IDs    // done at any time before the barrier, and not covered by Upto: ascending
	Barrier  ID
	Data     contents
	Past     Past // zero in era 1
}

// era returns the era of the image. That of a change is the first of the next era.
func (m *Image) era() uint64 { return eraOf(m.Upto) }

// Append appends the form on the wire.
func (m *Image) Append(b []byte) []byte {
	b = appendIDs(appendIDs(wire.AppendUints(b, m.Barriers, uint64(m.Barrier)), m.Upto), m.Beyond)
	if b = m.Data.append(b); m.era() > 1 {
		b = m.Past.append(b)
	}
	return b
}

// digest is what replicas certify.
func (m *Image) digest() signed.Digest { return signed.Hash("image", m.Append(nil)) }

func (d *decoder) image() *Image {
	m := &Image{Barriers: d.Uint(), Barrier: ID(d.Uint()), Upto: d.ids(), Beyond: d.ids(), Data: d.contents()}
	if m.era() > 1 {
		m.Past = d.past()
		d.Require(uint64(len(m.Past.Chain)) == m.era())
		for i, c := range m.Past.Chain {
			d.Require(c.Era == uint64(i+1))
		}
	}
	return m
}

// decodeImage returns the image with a digest, or nil if b is not its encoding.
func decodeImage(b []byte, digest signed.Digest) *Image {
	if signed.Hash("image", b) != digest {
		return nil
	}
	d := decoder{Decoder: &signed.Decoder{}}
	d.B = b
	if m := d.image(); d.Done() {
		return m
	}
	return nil
}

// State brings the data to a replica that is far behind. A quorum has signed them. A State whose image has nothing but
// Barriers offers the data for Fetch.
type State struct {
	By    process.ID
	Image *Image
	Proof *signed.Certificate
	Sig   signed.Signature
}

// Kind implements process.Msg.
func (*State) Kind() string { return "State" }

// fits reports whether the message fits in a frame once it is signed.
func (m *State) fits(frame int) bool {
	const envelope = 1 + 2 + process.MaxSignatureBytes // the tag, and the signature with its length
	return m.Image.Data.size() < frame && len(m.Append(nil))+envelope <= frame
}

// Append appends the form on the wire.
func (m *State) Append(b []byte) []byte {
	return wire.AppendBytes(m.Proof.Append(m.Image.Append(wire.AppendUints(b, uint64(m.By)))), m.Sig)
}

// AppendBinary implements process.Msg.
func (m *State) AppendBinary(b []byte) ([]byte, error) { return m.Append(append(b, tagState)), nil }

func (d *decoder) state() *State {
	return &State{By: d.ID(), Image: d.image(), Proof: d.Certificate(), Sig: d.Bytes()}
}

// Sign implements process.Signed.
func (m *State) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *State) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && m.Proof.Verify(v)
}

// Snapshot is saved, never sent: it replaces all records before it.
type Snapshot struct {
	Group    signed.Group
	Number   uint64 // of the last transaction of this replica
	Barriers uint64
	Barrier  ID
	Since    IDs // done after it, in that order
	Lines    []line
	Data     contents
	Decided  []*Decision   // in the order in which they were finished; ascending by ID from release 0.2
	Stable   *State        // nil: none yet
	Mark     *Image        // the last that this replica signed; nil: none
	Open     []process.Msg // records about unfinished transactions, the approval, and the changes
}

// Kind implements process.Msg.
func (*Snapshot) Kind() string { return "Snapshot" }

// AppendBinary implements process.Msg.
func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendGroup(append(b, tagSnapshot), m.Group)
	b = appendIDs(wire.AppendUints(b, m.Number, m.Barriers, uint64(m.Barrier)), m.Since)
	b = m.Data.append(signed.AppendList(b, m.Lines, func(b []byte, l line) []byte { return l.append(b) }))
	b = signed.AppendOptional(signed.AppendList(b, m.Decided, signed.Append), m.Stable, signed.Append)
	b = signed.AppendOptional(b, m.Mark, signed.Append)
	return signed.AppendList(b, m.Open, func(b []byte, m process.Msg) []byte {
		one, _ := m.AppendBinary(nil) // never fails, by its contract
		return wire.AppendBytes(b, one)
	}), nil
}

func (d *decoder) snapshot() *Snapshot {
	m := &Snapshot{Group: d.Group(), Number: d.Uint(), Barriers: d.Uint(), Barrier: ID(d.Uint()),
		Since: d.ids(), Lines: signed.List(d.Decoder, d.line), Data: d.contents(),
		Decided: signed.List(d.Decoder, d.decision), Stable: signed.Optional(d.Decoder, d.state),
		Mark: signed.Optional(d.Decoder, d.image)}
	m.Open = signed.List(d.Decoder, func() process.Msg {
		b := d.Bytes()
		d.Require(len(b) > 0 && b[0] != tagSnapshot)
		if d.Bad {
			return nil
		}
		one, err := Decode(b)
		d.Require(err == nil)
		return one
	})
	return m
}

func (r *Replica) snapshot() *Snapshot {
	m := &Snapshot{Group: r.group, Number: r.number, Barriers: r.barriers, Barrier: r.barrier,
		Since: slices.Clone(r.since),
		Lines: slices.Clone(r.lines), Data: maps.Clone(r.data), Stable: r.stable, Mark: r.mark}
	for _, id := range r.history {
		m.Decided = append(m.Decided, r.decided[id])
	}
	for _, x := range r.open {
		m.Open = append(m.Open, x.records()...)
	}
	if own := r.ownApproval(); own != nil {
		m.Open = append(m.Open, own)
	}
	for _, d := range r.changes {
		if d != nil {
			m.Open = append(m.Open, &Link{Decision: d})
		}
	}
	return m
}

// restore takes in a snapshot.
func (r *Replica) restore(m *Snapshot) {
	r.stable, r.mark, r.open, r.decided = m.Stable, m.Mark, nil, map[ID]*Decision{}
	r.era, r.chain, r.changes, r.approvals = 0, nil, nil, nil
	if last := r.latest(); last != nil && last.era() > 1 {
		r.enter(last)
	} else if len(m.Group) > 0 { // Earlier releases saved a snapshot without a group at a replica that is no member.
		r.found(m.Group)
	}
	r.number, r.barriers, r.barrier = m.Number, m.Barriers, m.Barrier
	r.since, r.lines, r.data = slices.Clone(m.Since), slices.Clone(m.Lines), maps.Clone(m.Data)
	if r.mark != nil {
		r.markDigest = r.mark.digest()
	}
	r.history = nil
	for _, d := range m.Decided {
		r.decided[d.ID], r.history = d, append(r.history, d.ID)
		r.finished = append(r.finished, Result{Decision: d, Restored: true})
	}
	r.orderHistory()
	r.size, r.sinceSize, r.drops = r.data.size(), 0, 0
	for _, id := range r.since {
		r.sinceSize += r.decided[id].size()
	}
	for _, o := range m.Open {
		r.recover(o)
	}
	r.records = 0
}

// orderHistory puts the transactions since the last barrier in the order in which they were done, at the end, if a
// snapshot of release 0.2 has lost that order.
func (r *Replica) orderHistory() {
	recent := func(id ID) bool { return slices.Contains(r.since, id) }
	earlier := func(id ID) bool { return !recent(id) }
	if !slices.Equal(slices.DeleteFunc(slices.Clone(r.history), earlier), r.since) {
		r.history = append(slices.DeleteFunc(r.history, recent), r.since...)
	}
}
