package signed

import (
	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
)

// A Decoder reads the parts that messages share.
type Decoder struct {
	oplog.Decoder

	// Transient says that the message is never a record. A record may quote a signature of any length: a log must open
	// whatever an earlier release has accepted. Such a signature does not verify.
	Transient bool
}

// Open returns the tag of a message, and a decoder of the rest.
func Open(b []byte) (tag byte, d *Decoder) {
	tag, o := oplog.Open(b)
	return tag, &Decoder{Decoder: o}
}

// Close returns m, or an error if the bytes were not those of one message.
func (d *Decoder) Close(protocol string, m process.Msg) (process.Msg, error) {
	return oplog.Close(protocol, m, &d.Decoder)
}

// Digest reads a digest.
func (d *Decoder) Digest() (x Digest) {
	if d.Require(len(d.B) >= len(x)); !d.Bad {
		copy(x[:], d.B)
		d.B = d.B[len(x):]
	}
	return x
}

// Signature reads a signature. In a transient message it has process.MaxSignatureBytes at most.
func (d *Decoder) Signature() Signature {
	s := d.Bytes()
	d.Require(!d.Transient || len(s) <= process.MaxSignatureBytes)
	return s
}

// Flag reads one byte that is 0 or 1.
func (d *Decoder) Flag() bool { return d.Flags(1) != 0 }

// Phase reads what a vote is for.
func (d *Decoder) Phase() Phase {
	p := Phase(d.Byte())
	if d.Require(p < phases); d.Bad {
		return 0
	}
	return p
}

// Vote reads a vote.
func (d *Decoder) Vote() *Vote {
	return &Vote{Phase: d.Phase(), By: d.ID(), View: d.Uint(), N: d.Uint(), Digest: d.Digest(), Sig: d.Signature()}
}

// Certificate reads a certificate.
func (d *Decoder) Certificate() *Certificate {
	c := &Certificate{Phase: d.Phase(), View: d.Uint(), N: d.Uint(), Digest: d.Digest()}
	c.Votes = List(d, d.Voter)
	return c
}

// Voter reads one of the replicas in a certificate.
func (d *Decoder) Voter() Voter { return Voter{By: d.ID(), Sig: d.Signature()} }

// Group reads a group.
func (d *Decoder) Group() Group { return List(d, d.ID) }

// Bundle reads a bundle.
func (d *Decoder) Bundle() *Bundle {
	b := &Bundle{By: d.ID(), Life: d.Uint(), Number: d.Uint()}
	b.Reqs = List(d, d.Request)
	if !d.Bad {
		b.sum = b.hash()
	}
	b.Sig = d.Signature()
	return b
}

// Batch reads a batch.
func (d *Decoder) Batch() []*Bundle { return List(d, d.Bundle) }

// Summary reads a summary.
func (d *Decoder) Summary() Summary {
	s := Summary{N: d.Uint(), Index: d.Uint(), History: d.Digest()}
	s.Done = List(d, func() Mark { return Mark{By: d.ID(), Life: d.Uint(), Number: d.Uint()} })
	return s
}

// Checkpoint reads a checkpoint.
func (d *Decoder) Checkpoint() Checkpoint {
	return Checkpoint{Summary: d.Summary(), Content: d.Bytes()}
}

// State reads a checkpoint with its proof.
func (d *Decoder) State() *State {
	return &State{By: d.ID(), Proof: d.Certificate(), Checkpoint: d.Checkpoint(), Sig: d.Signature()}
}

// List reads items behind their number, each of one byte or more.
func List[T any](d *Decoder, read func() T) []T {
	const believed = 1024 // items that get memory for their number alone
	n := d.Count(1)
	if n == 0 {
		return nil
	}
	xs := make([]T, 0, min(n, believed))
	for range n {
		if d.Bad {
			return nil
		}
		xs = append(xs, read())
	}
	return xs
}

// AppendList appends items behind their number.
func AppendList[T any](b []byte, xs []T, write func([]byte, T) []byte) []byte {
	b = wire.AppendUints(b, uint64(len(xs)))
	for _, x := range xs {
		b = write(b, x)
	}
	return b
}

// Optional reads what AppendOptional wrote: nil, or one item.
func Optional[T any](d *Decoder, read func() *T) *T {
	if d.Flag() {
		return read()
	}
	return nil
}

// AppendOptional appends an item that may be nil.
func AppendOptional[T any](b []byte, x *T, write func([]byte, *T) []byte) []byte {
	if x == nil {
		return append(b, 0)
	}
	return write(append(b, 1), x)
}

// Append appends m: for AppendList and AppendOptional.
func Append[M interface{ Append([]byte) []byte }](b []byte, m M) []byte { return m.Append(b) }

// AppendVoter appends one of the replicas in a certificate.
func AppendVoter(b []byte, v Voter) []byte {
	return wire.AppendBytes(wire.AppendUints(b, uint64(v.By)), v.Sig)
}

// AppendGroup appends a group.
func AppendGroup(b []byte, g Group) []byte {
	return AppendList(b, g, func(b []byte, id process.ID) []byte { return wire.AppendUints(b, uint64(id)) })
}

// AppendBatch appends a batch.
func AppendBatch(b []byte, batch []*Bundle) []byte { return AppendList(b, batch, Append) }

// The first bytes of the messages and records that the protocols share. Those of a protocol begin at
// FirstTag. Numbers are never reused: disks remember them.
const (
	tagBundle byte = iota + 1
	tagVote
	tagCertificate
	tagState
	tagContradiction

	// FirstEraTag is the first of those of package reconfig.
	FirstEraTag = 8
	// FirstTag is the first number that a protocol gives to a message of its own.
	FirstTag = 16
)

// AppendBinary implements process.Msg, like those below.
func (b *Bundle) AppendBinary(to []byte) ([]byte, error) { return b.Append(append(to, tagBundle)), nil }

func (v *Vote) AppendBinary(b []byte) ([]byte, error) { return v.Append(append(b, tagVote)), nil }

func (c *Certificate) AppendBinary(b []byte) ([]byte, error) {
	return c.Append(append(b, tagCertificate)), nil
}

func (m *State) AppendBinary(b []byte) ([]byte, error) { return m.Append(append(b, tagState)), nil }

func (m *Contradiction) AppendBinary(b []byte) ([]byte, error) {
	return m.Append(append(b, tagContradiction)), nil
}

// Shared reads a message that the protocols share; it is nil if the tag is of none.
func (d *Decoder) Shared(tag byte) process.Msg {
	d.Transient = tag == tagBundle || tag == tagVote // a replica saves only its own votes
	switch tag {
	case tagBundle:
		return d.Bundle()
	case tagVote:
		return d.Vote()
	case tagCertificate:
		return d.Certificate()
	case tagState:
		return d.State()
	case tagContradiction:
		return &Contradiction{One: d.Vote(), Other: d.Vote()}
	}
	return nil
}
