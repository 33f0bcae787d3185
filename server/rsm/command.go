package rsm

import (
	"errors"
	"time"

	"althing/internal/wire"
	"althing/process"
)

const (
	kindPlain byte = iota + 1
	kindGuarded
	kindTick
	kindClaim
	kindProbe
	kindReport
)

const (
	// MaxKeyBytes bounds an idempotency key.
	MaxKeyBytes = 1 << 10
	// MaxKeyCapacity bounds Guard.Capacity, because every snapshot contains the keys.
	MaxKeyCapacity = 1 << 30
)

// errNewer stops a replica at an entry that only a later release can apply. It would diverge by skipping it.
var errNewer = errors.New("the log has an entry of a later release: upgrade this member")

// A Guard has the conditions of a command. The zero value has none.
type Guard struct {
	// Term is the leadership term in which alone the command may be applied; 0 means any.
	Term uint64
	// Key is the idempotency key, or empty.
	Key string
	// Capacity is the size of the key table, in bytes, from which a new key is refused. It travels in the log, so that
	// all replicas decide alike whatever their settings are.
	Capacity uint64
}

// Command returns the log's form of an application's command.
func Command(cmd []byte, g Guard) []byte {
	if g.Term == 0 && g.Key == "" {
		return append(append(make([]byte, 0, 1+len(cmd)), kindPlain), cmd...)
	}
	b := wire.AppendString(wire.AppendUints([]byte{kindGuarded}, g.Term), g.Key)
	return append(wire.AppendUints(b, g.Capacity), cmd...)
}

// Tick returns a command that advances the log's clock, if that still reads from. The proposer has seen it read from
// for at least elapsed. Keys that are older than lifetime expire.
func Tick(from, elapsed, lifetime time.Duration) []byte {
	return wire.AppendUints([]byte{kindTick}, uint64(from), uint64(from+max(elapsed, 1)), uint64(lifetime))
}

// Claim returns a command that makes a replica the holder of the leadership term after term, if that is the current.
func Claim(term uint64, id process.ID) []byte {
	return wire.AppendUints([]byte{kindClaim}, term, uint64(id))
}

// Probe returns a command at which each replica computes its digest; see Hooks.Probed.
func Probe() []byte { return []byte{kindProbe} }

// A Report has the digest that a replica computed at a probe.
type Report struct {
	Replica process.ID
	Index   uint64
	Digest  []byte
}

// Command returns the command that tells all replicas of the report; see Hooks.Reported.
func (r Report) Command() []byte {
	return wire.AppendBytes(wire.AppendUints([]byte{kindReport}, uint64(r.Replica), r.Index), r.Digest)
}

// A command is a decoded one. Its kind says which fields are set.
type command struct {
	kind    byte
	payload []byte
	guard   Guard // A claim uses its Term.
	from    time.Duration
	vote    tickVote
	report  Report // A claim uses its Replica.
}

// decode reports whether b is a valid command.
func (c *command) decode(b []byte) bool {
	d := wire.Decoder{B: b}
	switch c.kind = d.Byte(); c.kind {
	case kindGuarded:
		c.guard = Guard{Term: d.Uint(), Key: string(d.Bytes()), Capacity: d.Uint()}
		d.Require(len(c.guard.Key) <= MaxKeyBytes && c.guard.Capacity <= MaxKeyCapacity)
		fallthrough
	case kindPlain:
		c.payload, d.B = d.B[:len(d.B):len(d.B)], nil // An append must not overwrite the next entry.
	case kindTick:
		c.from, c.vote.to, c.vote.lifetime = decodeDuration(&d), decodeDuration(&d), decodeDuration(&d)
		d.Require(c.vote.to > c.from)
	case kindClaim:
		c.guard.Term, c.report.Replica = d.Uint(), decodeID(&d)
	case kindProbe:
	case kindReport:
		c.report = Report{Replica: decodeID(&d), Index: d.Uint(), Digest: d.Bytes()}
	default:
		return false
	}
	return d.Done()
}

func decodeDuration(d *wire.Decoder) time.Duration {
	v := time.Duration(d.Uint())
	d.Require(v >= 0)
	return v
}

func decodeID(d *wire.Decoder) process.ID {
	v := d.Uint()
	d.Require(uint64(process.ID(v)) == v)
	return process.ID(v)
}
