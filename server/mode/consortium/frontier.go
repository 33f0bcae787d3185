package consortium

import (
	"bytes"
	"slices"

	"althing/internal/wire"
	"althing/protocol/pnyx"
)

// maxFrontier bounds an encoded frontier, which the event loop reads again and again. An honest one has a few kilobytes
// for each member at most.
const maxFrontier = 512 << 10

// A frontier has the transactions that one member has finished or endorsed.
//
// The finished ones are not enough for a fresh read, because a member acknowledges a transaction as soon as it has
// finished it itself. But a quorum has endorsed it by then, so the frontiers of any quorum name it.
type frontier struct {
	era      uint64
	finished []byte // a pnyx.Replica.Frontier
	endorsed []endorsed
}

type endorsed struct {
	id     pnyx.ID
	digest []byte // A Byzantine submitter may use one ID for several transactions.
}

func appendFrontier(b []byte, r *pnyx.Replica) []byte {
	b = wire.AppendBytes(wire.AppendUints(b, r.Era().Number), r.Frontier())
	for _, t := range r.Endorsing() {
		digest := t.Digest()
		b = wire.AppendBytes(wire.AppendUints(b, uint64(t.ID)), digest[:])
	}
	return b
}

func (m *Mode) encodeFrontier() (b []byte) {
	if m.inspect(func(r *pnyx.Replica) { b = appendFrontier(nil, r) }) != nil {
		return nil
	}
	return b
}

func parseFrontier(b []byte) (*frontier, error) {
	d := wire.Decoder{B: b}
	d.Require(len(b) <= maxFrontier)
	f := &frontier{era: d.Uint(), finished: d.Bytes()}
	for len(d.B) > 0 && !d.Bad {
		f.endorsed = append(f.endorsed, endorsed{pnyx.ID(d.Uint()), d.Bytes()})
	}
	if d.Bad {
		return nil, errInvalidAnswer
	}
	return f, nil
}

// reached reports whether a replica has finished all transactions of the frontier that may write a key. The empty key
// stands for all.
func (f *frontier) reached(r *pnyx.Replica, key string) bool {
	if own := r.Era().Number; f.era != own {
		return f.era < own // Nothing of an era is done after its end.
	}
	return r.Reached(f.finished) && !slices.ContainsFunc(f.endorsed, func(e endorsed) bool {
		t, unfinished := r.Unfinished(e.id)
		if !unfinished || t == nil {
			return unfinished
		}
		digest := t.Digest()
		return !bytes.Equal(digest[:], e.digest) || mayWrite(t, key)
	})
}

// mayWrite is also true of a change of the configuration, after which other members may have written the key.
func mayWrite(t *pnyx.Transaction, key string) bool {
	return t.Next != nil || slices.ContainsFunc(t.Ops, func(o pnyx.Op) bool {
		return !o.Verb.Requires() && (key == "" || o.Key == key)
	})
}
