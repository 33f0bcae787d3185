// Package reveal lets participants choose values without seeing each other's: each publishes a
// commitment first, and its value when no more commitments are accepted.
//
// A hash of the value and a salt is not enough: another participant could copy the hash, and later the
// value. A Commitment also binds the participant, the network, the subject and the round, each behind
// its length.
//
// The last participant to reveal knows the result, and can change it by staying silent. Round.End names
// such participants, so that the caller can make silence cost more than it gains. For random numbers,
// prefer package beacon, in which no participant has that choice.
package reveal

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"

	"althing/internal/wire"
)

// MaxValueBytes bounds what a Round keeps for each participant. Commit to the hash of a larger value.
const MaxValueBytes = 4096

// Errors of a Round. A call that returns one has changed nothing.
var (
	ErrPhase    = errors.New("reveal: the round is in another phase")
	ErrStranger = errors.New("reveal: not a participant of this round")
	ErrTwice    = errors.New("reveal: the participant has done this already")
	ErrMismatch = errors.New("reveal: the participant did not commit to this value and salt")
	ErrTooLarge = errors.New("reveal: the value has more than 4096 bytes")
)

// A Scope says where a commitment is valid. Use each scope for one Round only.
type Scope struct {
	Network string
	Subject string // a feed, or a question
	Round   uint64
}

// A Salt keeps others from trying all likely values. It is secret until the value is revealed.
type Salt [32]byte

// NewSalt returns a random salt. Make it durable before the commitment leaves.
func NewSalt() (s Salt) {
	rand.Read(s[:])
	return s
}

// A Commitment hides a value, and fits no other.
type Commitment [sha256.Size]byte

// Commitment returns the commitment of a participant to a value.
func (s Scope) Commitment(participant string, value []byte, salt Salt) Commitment {
	b := wire.AppendString(nil, "althing/reveal/1")
	b = wire.AppendString(b, s.Network)
	b = wire.AppendString(b, s.Subject)
	b = wire.AppendUints(b, s.Round)
	b = wire.AppendString(b, participant)
	b = wire.AppendBytes(b, value)
	return sha256.Sum256(append(b, salt[:]...))
}

type phase uint8

const (
	committing phase = iota
	revealing
	ended
)

// A Round collects commitments, and then values. It has no clock and checks no signatures: the caller
// authenticates participants, and calls Close and End at its deadlines.
type Round struct {
	scope        Scope
	phase        phase
	participants map[string]bool
	commitments  map[string]Commitment
	values       map[string][]byte
}

// NewRound returns a round that accepts commitments of the participants.
func NewRound(s Scope, participants ...string) *Round {
	r := &Round{s, committing, map[string]bool{}, map[string]Commitment{}, map[string][]byte{}}
	for _, p := range participants {
		r.participants[p] = true
	}
	return r
}

// Commit records the only commitment of a participant. It accepts a copy of another's commitment, which
// can never be opened: to refuse the second of two would let a fast copier shut out the author.
func (r *Round) Commit(participant string, c Commitment) error {
	switch _, committed := r.commitments[participant]; {
	case r.phase != committing:
		return ErrPhase
	case !r.participants[participant]:
		return ErrStranger
	case committed:
		return ErrTwice
	}
	r.commitments[participant] = c
	return nil
}

// Close ends the time for commitments, and begins the time for values.
func (r *Round) Close() { r.phase = max(r.phase, revealing) }

// Reveal records the value to which a participant committed.
func (r *Round) Reveal(participant string, value []byte, salt Salt) error {
	switch _, revealed := r.values[participant]; {
	case r.phase != revealing:
		return ErrPhase
	case revealed:
		return ErrTwice
	case len(value) > MaxValueBytes:
		return ErrTooLarge
	case r.commitments[participant] != r.scope.Commitment(participant, value, salt):
		return ErrMismatch
	}
	r.values[participant] = bytes.Clone(value)
	return nil
}

// Complete reports whether all commitments are opened. Only then may the round End before its deadline.
func (r *Round) Complete() bool { return r.phase != committing && len(r.values) == len(r.commitments) }

// An Opening is a value that a participant revealed.
type Opening struct {
	Participant string
	Value       []byte
}

// A Result lists each participant once. The lists are sorted by name, so the order of arrival has no effect.
type Result struct {
	Opened   []Opening
	Withheld []string // committed, and did not reveal
	Absent   []string // did not commit
}

// End ends the round. It returns ErrPhase before Close, when no participant could have revealed.
func (r *Round) End() (result Result, err error) {
	if r.phase == committing {
		return result, ErrPhase
	}
	r.phase = ended
	for _, p := range slices.Sorted(maps.Keys(r.participants)) {
		if value, ok := r.values[p]; ok {
			result.Opened = append(result.Opened, Opening{p, bytes.Clone(value)})
		} else if _, ok := r.commitments[p]; ok {
			result.Withheld = append(result.Withheld, p)
		} else {
			result.Absent = append(result.Absent, p)
		}
	}
	return result, nil
}
