package node

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"althing/internal/wire"
	"althing/process"
)

// An offer is a peer's answer to a member that refills its machine: the snapshots that it can send.
type offer struct {
	from   process.ID
	err    error  // why there is no answer; the fields below are then empty
	era    uint64 // see process.Successor; 0 if the protocol has no eras
	states []process.State
}

// maxOffered bounds the states of an offer: the retained snapshots and the current state.
const maxOffered = process.CertifiedStates + 1

func (o *offer) append(b []byte) []byte {
	b = wire.AppendUints(b, o.era, uint64(len(o.states)))
	for i := range o.states {
		b = appendOffered(b, &o.states[i])
	}
	return b
}

func appendOffered(b []byte, s *process.State) []byte {
	return wire.AppendBytes(wire.AppendBytes(wire.AppendUints(b, s.Index, s.Epoch), s.Digest),
		process.AppendGroup(nil, s.Group))
}

func sameState(a, b *process.State) bool {
	return bytes.Equal(appendOffered(nil, a), appendOffered(nil, b))
}

func decodeOffer(from process.ID, b []byte) offer {
	d := wire.Decoder{B: b}
	o := offer{from: from, era: d.Uint()}
	n := d.Uint()
	for d.Require(n <= maxOffered); n > 0 && !d.Bad; n-- {
		s := process.State{Index: d.Uint(), Epoch: d.Uint(), Digest: d.Bytes()}
		group, _, err := process.CutGroup(d.Bytes())
		d.Require(err == nil && s.Index > 0)
		s.Group = group
		o.states = append(o.states, s)
	}
	if d.Bad {
		return offer{from: from, err: errInvalidOffer}
	}
	return o
}

var (
	errInvalidOffer = errors.New("sent an invalid answer")
	errSilentPeer   = errors.New("does not answer")
	errOldPeer      = errors.New("runs an earlier release, which sends no snapshot for a repair: upgrade it")
)

// A source is a snapshot, and a peer that has offered it.
type source struct {
	peer  process.ID
	state *process.State
}

// offers has one offer of each peer that is trusted.
type offers []offer

// sources returns the snapshots that at least so many peers have offered: those of the peers with the fewest failures
// first, and among these the latest.
func (all offers) sources(witnesses int, failures map[process.ID]int) (found []source) {
	for _, o := range all {
		for i := range o.states {
			if s := &o.states[i]; all.count(func(o *offer) bool { return o.has(s) }) >= witnesses {
				found = append(found, source{o.from, s})
			}
		}
	}
	slices.SortStableFunc(found, func(a, b source) int {
		return cmp.Or(cmp.Compare(failures[a.peer], failures[b.peer]), cmp.Compare(b.state.Index, a.state.Index))
	})
	return found
}

func (o *offer) has(s *process.State) bool {
	return slices.ContainsFunc(o.states, func(own process.State) bool { return sameState(&own, s) })
}

func (all offers) count(is func(*offer) bool) (n int) {
	for i := range all {
		if is(&all[i]) {
			n++
		}
	}
	return n
}

// explain says why none of the offers is of use. It names no index, so that it changes only with the reason.
func (all offers) explain(witnesses int) string {
	var parts []string
	if witnesses > 1 {
		parts = append(parts, fmt.Sprintf("%d members must vouch for the same snapshot", witnesses))
	}
	for _, o := range all {
		what := "has a snapshot that too few members vouch for"
		switch {
		case o.err != nil:
			what = o.err.Error()
		case len(o.states) == 0:
			what = "has no data either"
		case slices.ContainsFunc(all.sources(witnesses, nil), func(s source) bool { return s.peer == o.from }):
			what = "is behind the start of this member's log"
		}
		parts = append(parts, fmt.Sprintf("replica %d %s", o.from, what))
	}
	return strings.Join(parts, "; ")
}

// A refillStep tells the messages of a refill apart, also in their signatures.
type refillStep byte

const (
	stepQuery   refillStep = iota + 1 // nonce: which snapshots does the peer have?
	stepOffer                         // nonce, offer
	stepRequest                       // nonce, position of a state in the offer: send it
	stepStream                        // nonce: the header of the snapshot
)

// sealRefill encodes a message to a peer. Where members may be Byzantine it is signed, because a connection without
// TLS does not prove who made it.
func (g *Group) sealRefill(to process.ID, step refillStep, nonce uint64, body []byte) []byte {
	text := append(wire.AppendUints([]byte{byte(step)}, nonce), body...)
	var signature []byte
	if g.signer != nil {
		s, done := g.signer.keys.Together(1)
		signature = s.Sign(refillDigest(to, text))
		done()
	}
	return append(wire.AppendBytes(nil, signature), text...)
}

// openRefill decodes what sealRefill wrote. The step is 0 if the message is malformed or forged.
func (g *Group) openRefill(from process.ID, b []byte) (step refillStep, nonce uint64, body []byte) {
	d := wire.Decoder{B: b}
	signature := d.Bytes()
	if d.Bad || g.signer != nil && !g.signer.keys.Verify(from, refillDigest(g.n.o.Self, d.B), signature) {
		return 0, 0, nil
	}
	if step, nonce = refillStep(d.Byte()), d.Uint(); d.Bad {
		return 0, 0, nil
	}
	return step, nonce, d.B
}

func refillDigest(to process.ID, text []byte) []byte {
	sum := sha256.Sum256(append(wire.AppendUints([]byte("althing refill\x00"), uint64(to)), text...))
	return sum[:]
}
