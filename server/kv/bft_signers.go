package kv

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
)

// The table of signers protects against replays. When it forgets a signer, the floor rises to that signer's highest
// number, and a signer that is not in the table must begin above the floor. Clients therefore count from their clocks,
// in ns since 1970.
//
// From cluster version 1 on, nobody can raise the floor beyond the present, or fill the table for others:
//
//  1. A signer counts towards the share of the member that submitted its highest number. A full share takes no more.
//  2. When a share is half full, the members vote on the time.
//  3. Only signers whose numbers are signerGrace behind that time are forgotten.
//  4. An honest member submits no number from the future, so its share always drains.
const (
	// maxSigners bounds the signers of one member's share, and at cluster version 0 the whole table.
	maxSigners = 4096
	// signerGrace is how far the clock of a new signer may lag, and how long a burst of signers occupies a share.
	signerGrace = uint64(time.Minute)
	// MaxClockAhead is how far a signer's clock may be ahead of that of the member that submits for it.
	MaxClockAhead = 5 * time.Minute
	// clockVoteEvery is the least time between two votes of a member on the time.
	clockVoteEvery = signerGrace / 4
)

// Why a signed command is not applied now. Its number remains unused.
var (
	ErrTooManySigners = errors.New("this member has too many new proxies and users: try again in a minute")
	ErrClockAhead     = errors.New("the clock of the proxy is more than " + MaxClockAhead.String() +
		" ahead of this member's: synchronize them, and restart the proxy")
)

// floorKey stands for all forgotten signers in the table.
var floorKey signing.Public

func signerKey(c signing.Public) []byte { return append([]byte{tableSigner}, c[:]...) }

// floor returns the highest number of all forgotten signers.
func (t *clientTables) floor() uint64 {
	if n := t.signers[floorKey]; n != nil {
		return n.low
	}
	return 0
}

// useNumber records the number of a signed command, unless it was used before.
func (w *applyBatch) useNumber(c *Signed) error {
	s := w.s
	s.clients.Lock()
	defer s.clients.Unlock()
	if s.meta.version == 0 {
		return w.useNumberV0(c)
	}
	if c.Client == floorKey { // It is a point of small order, for which anybody can sign.
		return ErrCommand
	}
	n := &usedNumbers{low: s.floor()}
	if was := s.signers[c.Client]; was != nil {
		*n = *was
		n.runs = slices.Clone(was.runs)
	}
	moves := c.Number > n.highest() && n.by != w.proposer
	if !n.take(c.Number) {
		return ErrDuplicate
	}
	if w.neverForgotten(c) {
		return ErrTooManySigners
	}
	if moves {
		if s.signerShares[w.proposer] >= s.limits.signers || s.reservedForUsers(&s.meta, w.proposer, c.Client) {
			return ErrTooManySigners
		}
		n.by = w.proposer
	}
	n.used = w.index
	w.setSigner(c.Client, n)
	return nil
}

// setSigner replaces the record of a signer; nil removes it.
func (w *applyBatch) setSigner(client signing.Public, n *usedNumbers) {
	w.s.countSigner(client, -1)
	if n == nil {
		delete(w.s.signers, client)
		w.replace(signerKey(client), nil)
		return
	}
	w.s.signers[client] = n
	w.s.countSigner(client, 1)
	w.replace(signerKey(client), n.append(nil))
}

// forgetSigner removes a signer, and raises the floor to its highest number.
func (w *applyBatch) forgetSigner(client signing.Public) {
	highest := w.s.signers[client].highest()
	w.setSigner(client, nil)
	w.setSigner(floorKey, &usedNumbers{low: max(w.s.floor(), highest)})
}

// useNumberV0 is useNumber as in release 0.2: a refused signer counts until the next restart, and the signer that has
// been silent for longest is forgotten whatever its numbers are.
func (w *applyBatch) useNumberV0(c *Signed) error {
	all := w.s.signers
	n := all[c.Client]
	if n == nil {
		n = &usedNumbers{low: w.s.floor()}
		all[c.Client] = n
	}
	if !n.take(c.Number) {
		return ErrDuplicate
	}
	n.used = w.index
	w.setSigner(c.Client, n)
	if len(all) > w.s.limits.signers {
		w.forgetSigner(slices.MinFunc(slices.Collect(maps.Keys(all)), func(a, b signing.Public) int {
			return cmp.Or(cmp.Compare(wire.Flag(a == floorKey, 1), wire.Flag(b == floorKey, 1)),
				cmp.Compare(all[a].used, all[b].used), bytes.Compare(a[:], b[:])) // Refused signers tie.
		}))
	}
	return nil
}

// advanceClock takes the time from the clock ballot, and forgets the signers that it allows to.
func (w *applyBatch) advanceClock() {
	s, f := w.s, w.faults()
	// Of 2f+1 votes or more, the one at f has an honest vote at or above it, and one at or below it.
	votes := s.attestations[clockBallot].tally(s.meta.state.Group.Voters)
	if len(votes) == 0 || votes[2*f] == 0 || votes[f] <= s.meta.clock {
		return
	}
	s.meta.clock = votes[f]
	if s.floor() > s.meta.clock {
		// Version 0 has raised it. Honest members vote on the time only after that, so the forgotten numbers of honest
		// signers are still below.
		w.setSigner(floorKey, &usedNumbers{low: s.meta.clock})
	}
	horizon := s.meta.clock - min(s.meta.clock, signerGrace)
	var old []signing.Public
	for k, n := range s.signers {
		if k != floorKey && s.crowded(n.by) && n.highest() <= horizon {
			old = append(old, k)
		}
	}
	// An entry has one signer, so no two were last used at the same index.
	slices.SortFunc(old, func(a, b signing.Public) int { return cmp.Compare(s.signers[a].used, s.signers[b].used) })
	for _, k := range old {
		if s.signerShares[s.signers[k].by] > s.limits.signers/4 {
			w.forgetSigner(k)
		}
	}
}

// crowded reports whether a member's share of the signers is more than half full.
func (t *clientTables) crowded(member process.ID) bool {
	return t.signerShares[member] > t.limits.signers/2
}

// reservedForUsers reports whether the rest of a member's share is closed to a client. With authentication on, half of
// it is reserved for users. One member's attestation or a place in another share does not qualify, because a Byzantine
// member can give itself those.
func (t *clientTables) reservedForUsers(m *meta, member process.ID, client signing.Public) bool {
	if n := t.signers[client]; !m.access.On || !t.crowded(member) || n != nil && n.by == member {
		return false
	}
	return t.attestations[client].identity(m).User == "" && !m.access.IsRootKey(client[:])
}

// ClockVote returns a member's vote on the time, or nil if none is needed now.
func (s *Store) ClockVote(self process.ID, now time.Time) Command {
	p := s.pub.Load()
	if p == nil || p.meta.version == 0 || !p.meta.state.Group.Votes(self) {
		return nil
	}
	s.clients.RLock()
	defer s.clients.RUnlock()
	at, last := uint64(now.UnixNano()), s.attestations[clockBallot].voteOf(self)
	needed := s.floor() > at || s.crowded(process.Anonymous) ||
		slices.ContainsFunc(p.meta.state.Group.Voters, s.crowded)
	if !needed || max(at, last)-min(at, last) < clockVoteEvery {
		return nil
	}
	return vote(clockBallot, at)
}

// MaySubmit returns an error unless a member should submit a client's command, at the cost of its own share.
func (s *Store) MaySubmit(self process.ID, c *Signed, now time.Time) error {
	if _, err := c.inner(); err != nil { // The other members would refuse the whole bundle.
		return err
	}
	if c.Number > uint64(now.Add(MaxClockAhead).UnixNano()) {
		return ErrClockAhead
	}
	s.clients.RLock()
	defer s.clients.RUnlock()
	if p := s.pub.Load(); p != nil && s.reservedForUsers(&p.meta, self, c.Client) {
		return ErrTooManySigners
	}
	return nil
}
