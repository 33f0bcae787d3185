package kv

import (
	"encoding/binary"
	"slices"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/auth"
)

// A Signed is a command with its client's signature, for Byzantine fault-tolerant groups. It is executed once, however
// many members submit it, because a client never reuses a number.
type Signed struct {
	Client    signing.Public
	Number    uint64
	Signature []byte
	// Command is as Encode wrote it: an Op, Compact, a grant, renewal or revocation of a lease, a change
	// of users and roles, or a Batch.
	Command []byte
}

func (c *Signed) append(b []byte) []byte {
	b = binary.AppendUvarint(append(append(b, tagSigned), c.Client[:]...), c.Number)
	return wire.AppendBytes(wire.AppendBytes(b, c.Signature), c.Command)
}

func cutSigned(d *wire.Decoder) *Signed {
	return &Signed{Client: cutPublic(d), Number: d.Uint(), Signature: d.Bytes(), Command: d.Bytes()}
}

func cutPublic(d *wire.Decoder) (k signing.Public) {
	if d.Require(len(d.B) >= len(k)); !d.Bad {
		d.B = d.B[copy(k[:], d.B):]
	}
	return k
}

// inner returns the command that the client has signed.
func (c *Signed) inner() (Command, error) {
	i, err := Decode(c.Command)
	if err != nil {
		return nil, err
	}
	switch i := i.(type) {
	case Op, *Compact, *LeaseGrant, *LeaseRenew, *LeaseRevoke, *Batch:
		return i, nil
	case *ChangeAuth:
		if i.Verb != auth.SetSecret { // that is for members
			return i, nil
		}
	}
	return nil, ErrCommand
}

// Sensible implements process.Checker: it reports whether requests are well-formed and correctly signed. Members vote
// only for such requests, so a Byzantine member can neither halt the others with an entry that they cannot decode, nor
// impersonate a client.
func (s *Store) Sensible(reqs []process.Request) bool {
	var all []*Signed
	for i := range reqs {
		q := &reqs[i]
		if q.Kind == process.Members && q.Client == 0 && s.allowsChange(q.Cmd) {
			continue
		}
		if q.Kind != process.Command || q.Client != 0 { // these groups have no sessions
			return false
		}
		if DecodePut(q.Cmd, new(Put)) { // nearly always, and without an allocation
			continue
		}
		c, err := Decode(q.Cmd)
		if _, divides := c.(rangeCommand); err != nil || divides {
			return false
		}
		// Release 0.2 refuses a Raise, so a Byzantine member could leave its members behind with one. Every honest
		// member is pinned before the cluster version changes, however far it lags.
		if s.opts.Byzantine && raises(c) && !s.pinned.Load() {
			return false
		}
		if _, labels := c.(*LabelMember); labels && s.opts.Byzantine { // See LabelMember.Attestation.
			return false
		}
		if c, ok := c.(*Signed); ok {
			if _, err := c.inner(); err != nil {
				return false
			}
			all = append(all, c)
		}
	}
	return s.signatures.verify(s.opts.Cluster, all)
}

// VerifySignature reports whether the signature of a command is valid.
func (s *Store) VerifySignature(c *Signed) bool {
	return s.signatures.verify(s.opts.Cluster, []*Signed{c})
}

// usedNumbers is the set of command numbers that a client has used: all up to low, and those in runs.
type usedNumbers struct {
	low  uint64
	runs []numberRun // above low, ascending, with gaps between
	used uint64      // index of the last entry of the client
	by   process.ID  // whose share it counts towards; 0: it is from cluster version 0
}

type numberRun struct{ first, last uint64 }

// maxRuns bounds the gaps: older numbers than these leave are refused.
const maxRuns = 256

// highest returns the highest number that cannot be used any more.
func (n *usedNumbers) highest() uint64 {
	if len(n.runs) > 0 {
		return n.runs[len(n.runs)-1].last
	}
	return n.low
}

// take notes that a number is used, and returns false if it was before.
func (n *usedNumbers) take(number uint64) bool {
	i, found := slices.BinarySearchFunc(n.runs, number, func(r numberRun, number uint64) int {
		switch {
		case r.last < number:
			return -1
		case r.first > number:
			return 1
		}
		return 0
	})
	if number <= n.low || found {
		return false
	}
	n.runs = slices.Insert(n.runs, i, numberRun{number, number})
	if i+1 < len(n.runs) && n.runs[i+1].first == number+1 {
		n.runs[i].last = n.runs[i+1].last
		n.runs = slices.Delete(n.runs, i+1, i+2)
	}
	if i > 0 && n.runs[i-1].last+1 == number {
		n.runs[i-1].last = n.runs[i].last
		n.runs = slices.Delete(n.runs, i, i+1)
	}
	if len(n.runs) > maxRuns {
		n.low = n.runs[0].last
		n.runs = slices.Delete(n.runs, 0, 1)
	}
	return true
}

func (n *usedNumbers) append(b []byte) []byte {
	b = wire.AppendUints(b, n.low, n.used)
	for _, r := range n.runs {
		b = wire.AppendUints(b, r.first, r.last-r.first)
	}
	if n.by != 0 {
		b = wire.AppendUints(b, uint64(n.by))
	}
	return b
}

func cutUsedNumbers(b []byte) (*usedNumbers, error) {
	d := wire.Decoder{B: b}
	n := &usedNumbers{low: d.Uint(), used: d.Uint()}
	for after := n.low; len(d.B) > 0 && !d.Bad; {
		r := numberRun{first: d.Uint()}
		if len(d.B) == 0 { // An odd number at the end is the member.
			n.by = process.ID(r.first)
			d.Require(n.by != 0 && uint64(n.by) == r.first)
			break
		}
		r.last = r.first + d.Uint()
		d.Require(r.first > after && r.last >= r.first)
		after = r.last
		n.runs = append(n.runs, r)
	}
	if d.Bad || len(n.runs) > maxRuns {
		return nil, errMalformed
	}
	return n, nil
}

// onSigned does a signed command, unless that was done.
func (w *applyBatch) onSigned(c *Signed, r *resultSlot) (Reply, error) {
	if err := w.useNumber(c); err != nil {
		return nil, err
	}
	w.signed = append(w.signed, commandID{c.Client, c.Number})
	w.results = append(w.results, &r.Result)
	i, err := c.inner()
	if panicIfNewer(err); err != nil {
		return nil, ErrCommand
	}
	if err := Validate(i, 0); err != nil {
		return nil, err
	}
	w.signer = c.Client
	if _, many := i.(*Batch); !many { // each of a batch is looked at by itself
		if err := w.permitSigned(i); err != nil {
			return nil, err
		}
	}
	return w.do(i, r)
}
