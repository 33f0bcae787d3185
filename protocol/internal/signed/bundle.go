package signed

import (
	"crypto/sha256"
	"slices"

	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
	"althing/protocol/internal/requests"
)

// A Bundle is what clients asked of replica By at one time. The life of the replica and the
// number within it identify the bundle: a batch that repeats it executes it once.
type Bundle struct {
	By           process.ID
	Life, Number uint64
	Reqs         []process.Request
	Sig          Signature

	sum Digest // of all but Sig; zero if it was not computed yet
}

// Kind implements process.Msg.
func (*Bundle) Kind() string { return "Request" }

// Bulk implements process.Bulk.
func (*Bundle) Bulk() {}

// hash does as Hash does, but piece by piece: requests are most of what a member hashes.
func (b *Bundle) hash() (d Digest) {
	var room [2048]byte
	h, piece := sha256.New(), b.appendHead(wire.AppendString(room[:0], "request"))
	for i := range b.Reqs {
		if piece = oplog.AppendRequest(piece, &b.Reqs[i]); len(piece) >= len(room)/2 {
			h.Write(piece)
			piece = piece[:0]
		}
	}
	h.Write(piece)
	h.Sum(d[:0])
	return d
}

func (b *Bundle) appendHead(to []byte) []byte {
	return wire.AppendUints(to, uint64(b.By), b.Life, b.Number, uint64(len(b.Reqs)))
}

// digest does not store what it computes: several goroutines may have the bundle.
func (b *Bundle) digest() Digest {
	if b.sum == (Digest{}) {
		return b.hash()
	}
	return b.sum
}

func (b *Bundle) appendContent(to []byte) []byte {
	to = b.appendHead(to)
	for i := range b.Reqs {
		to = oplog.AppendRequest(to, &b.Reqs[i])
	}
	return to
}

// Append appends the form on the wire.
func (b *Bundle) Append(to []byte) []byte { return wire.AppendBytes(b.appendContent(to), b.Sig) }

// Sign implements process.Signed.
func (b *Bundle) Sign(s process.Signer) process.Msg {
	c := *b
	c.sum = b.digest()
	c.Sig = Sign(s, c.sum)
	return &c
}

// Verify implements process.Signed. A bundle with a request that makes no sense is worth as little as
// one with a forged signature.
func (b *Bundle) Verify(v process.Verifier) bool {
	if !Verify(v, b.By, b.digest(), b.Sig) {
		return false
	}
	c, ok := v.(process.Checker)
	return !ok || c.Sensible(b.Reqs)
}

// size is that of the commands, in bytes.
func (b *Bundle) size() (n int) {
	for i := range b.Reqs {
		n += len(b.Reqs[i].Cmd)
	}
	return n
}

// Size returns that of the commands of a batch, in bytes.
func Size(batch []*Bundle) (n int) {
	for _, b := range batch {
		n += b.size()
	}
	return n
}

// Requests returns how many there are in a batch.
func Requests(batch []*Bundle) (n int) {
	for _, b := range batch {
		n += len(b.Reqs)
	}
	return n
}

// Sensible reports whether a batch has only what the replicas of a group ask, and what can be
// executed. A change of the group is alone in its bundle.
func Sensible(batch []*Bundle, g Group) bool {
	return !slices.ContainsFunc(batch, func(b *Bundle) bool {
		return !g.Has(b.By) || slices.ContainsFunc(b.Reqs, func(q process.Request) bool {
			return !requests.Command(q) && (q.Kind != process.Members || len(b.Reqs) > 1)
		})
	})
}

// DigestOf returns the digest of a batch; that of the empty one stands for a slot that executes to
// nothing.
func DigestOf(batch []*Bundle) Digest {
	b := make([]byte, 0, len(batch)*len(Digest{}))
	for _, x := range batch {
		d := x.digest()
		b = append(b, d[:]...)
	}
	return Hash("batch", b)
}

// Null is the digest of the batch that executes to nothing.
var Null = DigestOf(nil)
