package dynamo

import (
	"errors"
	"time"

	"althing/clock"
	"althing/protocol/internal/hlc"
)

const (
	// MaxClockOffset is how far the timestamp of a write may be ahead of a node's clock and still move it.
	MaxClockOffset = hlc.MaxOffset
	// futureMemory is how long a Report mentions a timestamp beyond that.
	futureMemory = 10 * time.Minute
)

// A sighting is the latest timestamp beyond MaxClockOffset that a node came across.
type sighting struct {
	at   clock.Hybrid
	when time.Duration
}

// witness moves the clock past the versions of an object.
func (r *Replica) witness(o *Object) {
	if at := o.latest(); !r.clock.Witness(at, r.now) {
		r.future = sighting{at, r.now}
	}
}

// ahead returns how far in the future a recently seen timestamp is, if that is more than MaxClockOffset.
func (r *Replica) ahead() time.Duration {
	if !hlc.Ahead(r.future.at, r.now) || r.now-r.future.when > futureMemory {
		return 0
	}
	return time.Duration(hlc.Time(r.future.at).Wall())*time.Millisecond - r.now
}

var errFuture = errors.New("the token has a timestamp from the future, and this node lacks the write that it stands " +
	"for: read the key again, and write with the token of that answer")

// timestamp returns the time of a write, which is later than all that it replaces. The time in a token comes from a
// client, so it counts only as far as this node's clock or its record of the key makes it plausible.
func (r *Replica) timestamp(c *command, was *Object) (clock.Hybrid, error) {
	r.witness(was)
	if at := c.token.at; at > was.latest() && (hlc.Ahead(at, r.now) || hlc.Epoch(at) > r.clock.Epoch()) {
		if c.key.Content == LastWriter && c.verb != "del" && c.token.behind(was) {
			return 0, errFuture // if that write exists, this one would replace it with an earlier timestamp
		}
		c.token.at = 0
	}
	return r.clock.Next(max(was.latest(), c.token.at), r.now), nil
}
