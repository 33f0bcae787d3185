package althing_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing"
	"althing/retry"
)

// Leaders crash under load. The members that return need snapshots.
func TestExactlyOnce(t *testing.T) {
	eachProtocol(t, allProtocols, func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, nil)
		var l ledger
		for round := range 3 {
			victim := c.Names()[round]
			if p != althing.HotStuff && p != althing.Tendermint {
				victim = c.Leader()
			}
			stop, stopVictim := l.write(t, c.Replica(c.other(victim)), 8), l.write(t, c.Replica(victim), 4)
			l.advance(t, 50)
			c.Stop(victim)
			stopVictim()
			l.advance(t, 150)
			c.Start(victim)
			c.lines(victim)
			stop()
		}
		for _, name := range c.Names() {
			l.check(t, c.lines(name))
		}
		c.Stop(c.Names()...)
		c.Start(c.Names()...)
		l.check(t, c.lines("b"))
	})
}

func TestKeys(t *testing.T) {
	eachProtocol(t, []althing.Protocol{althing.Raft, althing.PBFT}, func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, nil)
		c.fill("a", "x", 60) // A snapshot has some of the keys, and the log the rest.
		c.Stop(c.Names()...)
		c.Start(c.Names()...)
		if first, last := c.do("b", "x0"), c.do("c", "x59"); first != "1" || last != "60" {
			t.Errorf("the retries returned %s and %s", first, last)
		}
		_, err := c.Replica("b").Do(t.Context(), []byte("another"), althing.WithKey("x0"))
		if !errors.Is(err, althing.ErrDuplicateRequest) || errors.Is(err, althing.ErrUnknownOutcome) {
			t.Errorf("another command with the same key: %v", err)
		}
		c.requireLines(60)
	})
}

func TestFullKeyTableRefusesUntilKeysExpire(t *testing.T) {
	eachProtocol(t, []althing.Protocol{althing.VR, althing.HotStuff}, func(t *testing.T, p althing.Protocol) {
		const lifetime = time.Second
		c := start(t, p, 0, func(c *althing.Config) { c.KeyCapacity, c.KeyLifetime = 1, lifetime })
		c.lines("a")
		began := time.Now()
		c.do("a", "first")
		refusals := 0
		eventually(t, "the first key has expired", func() bool {
			_, err := c.Replica("b").Do(t.Context(), []byte("second"), althing.WithKey("second"))
			if err != nil && (!errors.Is(err, althing.ErrOverloaded) || errors.Is(err, althing.ErrUnknownOutcome)) {
				t.Fatal(err)
			}
			refusals++
			return err == nil
		})
		if lived := time.Since(began); lived < lifetime {
			t.Errorf("the key lived for %v, during %d attempts", lived, refusals)
		}
		c.requireLines(2)
	})
}

// A deafConn drops what is written while it is told to.
type deafConn struct {
	net.Conn
	deaf func() bool
}

func (c deafConn) Write(b []byte) (int, error) {
	if c.deaf() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// A follower's command is committed, and it learns of that only by a snapshot.
func TestResultLostToSnapshot(t *testing.T) {
	t.Parallel()
	for _, lifetime := range []time.Duration{time.Hour, time.Millisecond} {
		var deaf atomic.Value
		c := start(t, althing.Raft, 0, func(c *althing.Config) {
			dial := c.Dial
			c.KeyLifetime, c.ElectionTimeout = lifetime, time.Second
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				return deafConn{conn, func() bool { return deaf.Load() == address }}, err
			}
		})
		leader := c.Leader()
		follower := c.other(leader)
		c.do(follower, "opens the session")
		deaf.Store(follower + ":7000")
		r, failed := c.Replica(follower), make(chan error, 1)
		go func() {
			_, err := r.Do(t.Context(), []byte("once"), althing.WithKey("k"))
			failed <- err
		}()
		eventually(t, "it is applied", func() bool { return len(c.lines(leader)) == 2 })
		c.Partition(follower)
		c.fill(leader, "x", 130)
		expires := lifetime < time.Hour
		eventually(t, "the key has expired", func() bool { return !expires || c.Replica(leader).Status().Keys == 0 })
		deaf.Store("")
		c.Heal()
		if err := <-failed; (err != nil) != expires || expires && !errors.Is(err, althing.ErrUnknownOutcome) {
			t.Errorf("with a lifetime of %v: %v", lifetime, err)
		}
		c.requireLines(132)
	}
}

func TestTermFencesDeposedLeader(t *testing.T) {
	protocols := []althing.Protocol{althing.Raft, althing.MultiPaxos, althing.VR, althing.PBFT}
	eachProtocol(t, protocols, func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, nil)
		var old althing.Leadership
		var changed <-chan struct{}
		eventually(t, "a leader works in its term", func() bool {
			r := c.Replica(c.Leader())
			old, changed = r.Leadership()
			_, err := r.Do(t.Context(), []byte("in time"), althing.IfTerm(old.Term), althing.WithKey("k"))
			return err == nil && old.Self
		})
		c.Partition(old.Leader)
		follower := c.Replica(c.other(old.Leader))
		c.do(c.other(old.Leader), "work for the next leader")
		eventually(t, "a new term has begun", func() bool { return follower.Status().Term > old.Term })
		c.Heal()
		<-changed
		c.lines(old.Leader)
		r := c.Replica(old.Leader)
		_, err := r.Do(t.Context(), []byte("late"), althing.IfTerm(old.Term))
		if !errors.Is(err, althing.ErrInvalidTerm) {
			t.Errorf("in a term that has ended: %v", err)
		}
		result, err := r.Do(t.Context(), []byte("in time"), althing.IfTerm(old.Term), althing.WithKey("k"))
		if err != nil || string(result) != "1" {
			t.Errorf("the retry of a command that was applied in its term: %q, %v", result, err)
		}
		c.requireLines(2)
	})
}

func TestErrorsWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	c.do("a", "before")
	c.lines("a")
	r := c.Replica("a")
	c.Partition("a")
	eventually(t, "a has lost its leader", func() bool { return r.Status().Leader == "" && !r.Status().Quorum })
	var err error
	eventually(t, "Do is refused", func() bool {
		_, err = r.Do(briefly(t), []byte("isolated"))
		return !errors.Is(err, althing.ErrUnknownOutcome)
	})
	readErr := r.Read(briefly(t), func() { t.Error("a read without a quorum") })
	for _, err := range []error{err, readErr, r.RemoveMember(briefly(t), "b")} {
		if !errors.Is(err, althing.ErrQuorumUnreachable) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without a quorum: %v", err)
		}
	}
	stale := 0
	must(t, r.ReadStale(func() { stale = len(c.Machine("a").Lines) }))
	if stale != 1 {
		t.Errorf("a stale read sees %d lines", stale)
	}
}

// The call that times out is reused from an earlier request, whose deadline comes first.
func TestDefaultTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 300 * time.Millisecond
	c := start(t, althing.Raft, 1, func(c *althing.Config) { c.Timeout = timeout })
	r := c.Replica(c.Leader())
	for began := time.Now(); time.Since(began) < timeout/2; {
		_, _ = r.Do(context.Background(), nil) // It may time out on a busy machine.
	}
	must(t, r.ReadStale(func() { // It holds up Apply.
		began := time.Now()
		_, err := r.Do(context.Background(), nil)
		if !errors.Is(err, althing.ErrTimeout) || !errors.Is(err, althing.ErrUnknownOutcome) ||
			time.Since(began) < timeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	}))
}

// The member's Apply is held up by a read, so it has contact but does not catch up.
func TestErrorWhileCatchingUp(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	leader := c.Leader()
	name := c.other(leader)
	r := c.Replica(name)
	c.lines(name)
	c.Partition(name)
	eventually(t, "it has noticed the partition", func() bool { return !r.Status().Quorum && r.Status().CatchingUp })
	c.do(leader, "missed")
	reading, release := make(chan bool), make(chan bool)
	var reader sync.WaitGroup
	reader.Go(func() { _ = r.ReadStale(func() { reading <- true; <-release }) })
	<-reading
	c.Heal()
	func() {
		defer close(release)
		eventually(t, "reads fail as healing", func() bool {
			return errors.Is(r.Read(briefly(t), func() {}), althing.ErrPartitionHealing)
		})
	}()
	reader.Wait()
	eventually(t, "it has caught up", func() bool { return !r.Status().CatchingUp })
}

// The first attempt is applied, but its caller has given up.
func TestRetryRepeatsUnknownOutcomeOnlyWithKey(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 1, nil)
	r := c.Replica(c.Leader())
	for _, options := range [][]althing.Option{{althing.WithKey("k")}, nil} {
		attempts := 0
		err := retry.Do(t.Context(), retry.Consensus, rand.Float64, func(ctx context.Context) (err error) {
			if attempts++; attempts > 1 {
				_, err = r.Do(ctx, []byte("x"), options...)
				return err
			}
			must(t, r.ReadStale(func() { // It holds up Apply.
				var doing sync.WaitGroup
				doing.Go(func() { _, err = r.Do(briefly(t), []byte("x"), options...) })
				doing.Wait()
			}))
			return err
		})
		if keyed := options != nil; keyed != (err == nil) || keyed != (attempts == 2) ||
			!keyed && !errors.Is(err, althing.ErrUnknownOutcome) {
			t.Errorf("with a key: %t; %d attempts, %v", keyed, attempts, err)
		} else if keyed {
			c.requireLines(1)
		}
	}
}

func TestLimits(t *testing.T) {
	eachProtocol(t, []althing.Protocol{althing.Raft, althing.Tendermint}, func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, func(c *althing.Config) { c.ElectionTimeout = time.Second })
		r, largest := c.Replica("b"), strings.Repeat("x", althing.MaxCommandBytes)
		for name, option := range map[string]althing.Option{
			"empty key": althing.WithKey(""), "long key": althing.WithKey(largest[:1025]), "term 0": althing.IfTerm(0),
		} {
			_, err := r.Do(t.Context(), nil, option)
			if e, ok := errors.AsType[*althing.Error](err); !ok || e.Code.Retryable() || e.MaybeApplied {
				t.Errorf("%s: %v", name, err)
			}
		}
		if _, err := r.Do(t.Context(), []byte(largest+"x")); !errors.Is(err, althing.ErrPermanentFailure) {
			t.Errorf("too large a command: %v", err)
		}
		for _, cmd := range []string{largest, ""} {
			_, err := r.Do(t.Context(), []byte(cmd))
			must(t, err)
		}
		if !slices.Equal(c.lines("a"), []string{largest, ""}) {
			t.Error("the commands have changed")
		}
	})
}

// Beyond the node's limit, callers wait for their turn.
func TestManyCallers(t *testing.T) {
	t.Parallel()
	const callers = 12_000
	c := start(t, althing.Raft, 1, func(c *althing.Config) { c.SnapshotEvery = callers })
	r := c.Replica("a")
	var l ledger
	var calling sync.WaitGroup
	for i := range callers {
		calling.Go(func() {
			cmd := fmt.Sprint(i)
			result, err := r.Do(t.Context(), []byte(cmd))
			l.record(cmd, result, err)
		})
	}
	calling.Wait()
	if l.check(t, c.lines("a")); len(l.acked) != callers {
		t.Errorf("%d of %d calls succeeded", len(l.acked), callers)
	}
}

func TestStoppedReplica(t *testing.T) {
	t.Parallel()
	for cmd, cause := range map[string]string{"panic": "a bug in Apply", "": althing.ErrClosed.Error()} {
		c := start(t, althing.Raft, 1, nil)
		r := c.Replica(c.Leader())
		_, changed := r.Leadership()
		if _, err := r.Do(t.Context(), []byte(cmd)); cmd == "" {
			must(t, errors.Join(err, r.Close()))
		} else if !errors.Is(err, althing.ErrUnknownOutcome) {
			t.Errorf("the command that panics: %v", err)
		}
		<-r.Done()
		<-changed
		_, doErr := r.Do(t.Context(), nil)
		for _, err := range []error{doErr, r.Read(t.Context(), func() {}), r.RemoveMember(t.Context(), "a")} {
			if !errors.Is(err, althing.ErrPermanentFailure) || errors.Is(err, althing.ErrUnknownOutcome) ||
				!strings.Contains(err.Error(), cause) {
				t.Errorf("after %q: %v", cause, err)
			}
		}
		if err := r.ReadStale(func() { t.Error("the machine is still read") }); err == nil || r.Status().Self {
			t.Errorf("after %q: %v, %+v", cause, err, r.Status())
		}
	}
}

func TestDivergenceIsReported(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, func(c *althing.Config) { c.DigestInterval = time.Millisecond })
	salt := func(s string) { // Against the rules, but no other read runs.
		must(t, c.Replica("c").ReadStale(func() { c.Machine("c").salt = s }))
	}
	reported := func(at string, want ...string) bool { return slices.Equal(c.Replica(at).Status().Diverged, want) }
	salt("differs")
	c.do("a", "first")
	eventually(t, "c is reported", func() bool { return reported("a", "c") && reported("c", "a", "b") })
	salt("")
	c.do("a", "second")
	eventually(t, "the report has ended", func() bool { return reported("a") && reported("c") })
}
