package dynamo

import (
	"errors"
	"time"

	"althing/clock"
	"althing/process"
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

// shareEpoch tells a node the epoch of the clock. Otherwise a node that joins, or was down, would stamp its first
// writes in an earlier epoch, and they would lose to older ones.
func (r *Replica) shareEpoch(to process.ID, out *process.Output) {
	if epoch := r.clock.Epoch(); epoch > 0 {
		out.Send(to, &Ping{uint64(epoch) << epochShift})
	}
}

// onPing answers a probe, confirms a bootstrap, learns of a rebuild, or adopts the epoch that shareEpoch sent.
func (r *Replica) onPing(from process.ID, m *Ping, out *process.Output) {
	if epoch := m.Changes >> epochShift; epoch > 0 {
		r.clock.Witness(hlc.Resume(uint8(min(epoch, hlc.MaxEpoch))).Last, r.now)
		return
	}
	if m.Changes&rebuildBit != 0 {
		r.onRebuild(from, m.Changes&^rebuildBit, out)
		return
	}
	if m.Changes == bootstrapBit|r.version() && r.confirms(from) {
		out.Send(from, &Pong{m.Changes})
		return
	}
	// Now: it says nothing of what is stored here.
	out.SendNow(from, &Pong{r.version()})
	r.tell(from, m.Changes&^bootstrapBit, out)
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
