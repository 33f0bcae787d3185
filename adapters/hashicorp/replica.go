package hashicorp

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"althing"
)

// maxClockLag is how much older than its call the AppendedAt of a command with a key may be.
const maxClockLag = time.Second

// ErrNoResponse means that a command was applied, exactly once, but that this member does not have the FSM's response.
// Either an earlier request with the same key applied it, or the member received its effect in a snapshot.
var ErrNoResponse = errors.New("the command was applied, but this member does not have its response")

// A Replica is one member's copy of a replicated FSM. Reads, membership changes, leadership and backups are those of
// the embedded replica. Commands must go through [Replica.Apply] or [Replica.Do], never through the embedded Do.
type Replica struct {
	*althing.Replica
	machine *machine
}

// Open starts a member, like [althing.Open]. The founders of a cluster must start with equal FSMs, normally empty ones.
func Open(c althing.Config, fsm raft.FSM) (*Replica, error) {
	m := newMachine(fsm, c.Dir)
	var machine althing.StateMachine // It stays nil for a nil FSM, which althing.Open reports.
	if d, ok := fsm.(althing.Digester); ok {
		machine = digestingMachine{m, d}
	} else if fsm != nil {
		machine = m
	}
	r, err := althing.Open(c, machine)
	if err != nil {
		return nil, err
	}
	return &Replica{r, m}, nil
}

// A Request is a command for the FSM.
type Request struct {
	// Data and Extensions become the fields of the [raft.Log]. With 29 bytes of the adapter, they may have up to
	// [althing.MaxCommandBytes].
	Data, Extensions []byte
	// Key is an optional idempotency key; see [althing.WithKey] and [ErrNoResponse].
	Key string
	// Term, unless zero, applies the command only while that leadership term lasts; see [althing.IfTerm].
	Term uint64
}

// A Result describes an applied command.
type Result struct {
	Index    uint64 // of the [raft.Log]
	Response any    // the very value that this member's FSM returned
}

// Apply replicates a command, and returns the response of this member's FSM. It is short for [Replica.Do].
func (r *Replica) Apply(ctx context.Context, data []byte) (any, error) {
	result, err := r.Do(ctx, Request{Data: data})
	return result.Response, err
}

// Do replicates a command. It works at any member, and applies the command at most once. An error is an
// [*althing.Error], or [ErrNoResponse] with a Result that has the index. An error that the FSM returns is a response.
func (r *Replica) Do(ctx context.Context, q Request) (Result, error) {
	c := command{kind: kindApply, data: q.Data, extensions: q.Extensions}
	var options []althing.Option
	if q.Term != 0 {
		options = append(options, althing.IfTerm(q.Term))
	}
	if q.Key == "" {
		c.time = time.Now().UnixNano()
		rand.Read(c.id[:])
	} else {
		// A repetition must have the same bytes, so the ID follows from the key, and the time travels separately.
		if err := r.advanceClock(ctx); err != nil {
			return Result{}, err
		}
		sum := sha256.Sum256([]byte(q.Key))
		c.id, options = callID(sum[:]), append(options, althing.WithKey(q.Key))
	}

	end := r.machine.calls.begin(c.id)
	result, err := r.Replica.Do(ctx, c.encode(), options...)
	delivered := end()
	if err != nil {
		return Result{}, err
	}
	index := binary.BigEndian.Uint64(result)
	if delivered.index != index {
		return Result{Index: index}, ErrNoResponse
	}
	return Result{index, delivered.response}, nil
}

// advanceClock brings the machine's time to within maxClockLag of this member's clock.
func (r *Replica) advanceClock(ctx context.Context) error {
	now := time.Now()
	if r.machine.time.Load() >= now.Add(-maxClockLag).UnixNano() {
		return nil
	}
	_, err := r.Replica.Do(ctx, command{kind: kindClock, time: now.UnixNano()}.encode())
	if e, ok := errors.AsType[*althing.Error](err); ok {
		// Whatever became of this command, the caller's was not sent.
		return &althing.Error{Code: e.Code, Cause: e.Cause}
	}
	return err
}

// Close stops the replica, like [althing.Replica.Close], and waits until the FSM's last snapshot is released.
func (r *Replica) Close() error {
	err := r.Replica.Close()
	r.machine.awaitRelease()
	return err
}
