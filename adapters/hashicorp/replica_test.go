package hashicorp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"althing"
)

type member struct {
	*Replica
	config  althing.Config
	journal *journal
}

// startCluster starts three members, from a backup unless that is nil.
func startCluster(t *testing.T, backup []byte) []*member {
	peers := make(map[string]string)
	var members []*member
	for _, name := range []string{"a", "b", "c"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		peers[name] = l.Addr().String()
		members = append(members, &member{config: althing.Config{Name: name, Dir: t.TempDir(), Peers: peers,
			Listener: l, SnapshotEvery: 10, ElectionTimeout: 200 * time.Millisecond, Timeout: time.Minute}})
	}
	// The members open concurrently, because Open waits for a peer that listens but does not yet answer.
	opened := make(chan error, len(members))
	for _, m := range members {
		if backup != nil {
			must(t, althing.Restore(m.config, bytes.NewReader(backup)))
		}
		go func() { opened <- m.open(t) }()
	}
	must(t, errors.Join(<-opened, <-opened, <-opened))
	return members
}

func (m *member) open(t *testing.T) error {
	m.journal = new(journal)
	r, err := Open(m.config, m.journal)
	if err != nil {
		return err
	}
	m.Replica, m.config.Listener = r, nil
	t.Cleanup(func() { r.Close() })
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// agreedLogs returns the entries, which all members must have.
func agreedLogs(t *testing.T, members []*member) (logs []raft.Log) {
	t.Helper()
	states := make(map[string]bool)
	for _, m := range members {
		must(t, m.Read(t.Context(), func() { logs, states[m.journal.String()] = m.journal.logs, true }))
	}
	if len(states) != 1 {
		t.Fatalf("the members differ: %v", states)
	}
	return logs
}

func TestEachCallerGetsItsResponse(t *testing.T) {
	const callers, commands = 9, 20
	members := startCluster(t, nil)
	var running sync.WaitGroup
	for caller := range callers {
		m := members[caller%len(members)]
		running.Go(func() {
			for i := range commands {
				q := Request{Data: []byte("the same"), Extensions: fmt.Append(nil, caller, i)}
				before := time.Now()
				result, err := m.Do(t.Context(), q)
				if errors.Is(err, ErrNoResponse) { // On a busy machine, a member may catch up by snapshot.
					continue
				}
				r, _ := result.Response.(receipt)
				if err != nil || r.from != m.journal || r.log.Index != result.Index || r.log.Type != raft.LogCommand ||
					!bytes.Equal(r.log.Extensions, q.Extensions) || r.log.AppendedAt.Before(before) {
					t.Errorf("%s: got %+v with %+v, %v", q.Extensions, result, r.log, err)
				}
			}
		})
	}
	running.Wait()
	if logs := agreedLogs(t, members); len(logs) != callers*commands || logs[len(logs)-1].Index != callers*commands {
		t.Errorf("the journal has %d entries, up to %+v", len(logs), logs[len(logs)-1])
	}
}

func TestIndexesSurviveSnapshotsAndRestarts(t *testing.T) {
	members := startCluster(t, nil)
	agreedLogs(t, members)
	must(t, members[2].Close())
	for range 50 { // The others compact their logs, so the third member needs a snapshot.
		_, err := members[0].Apply(t.Context(), []byte("x"))
		must(t, err)
	}
	must(t, members[2].open(t))
	agreedLogs(t, members)
	for _, m := range members {
		must(t, m.Close())
		must(t, m.open(t))
	}
	agreedLogs(t, members)
	response, err := members[2].Apply(t.Context(), []byte("y"))
	must(t, err)
	if log := response.(receipt).log; log.Index != 51 || log.Term != 1 || len(agreedLogs(t, members)) != 51 {
		t.Errorf("got %+v, want index 51 in term 1", log)
	}
}

func TestKey(t *testing.T) {
	members, q, before := startCluster(t, nil), Request{Data: []byte("x"), Key: "k"}, time.Now()
	first, err := members[0].Do(t.Context(), q)
	must(t, err)
	if at := first.Response.(receipt).log.AppendedAt; at.Before(before) {
		t.Errorf("AppendedAt is %v, before the call", at)
	}
	agreedLogs(t, members)
	for _, m := range members {
		if again, err := m.Do(t.Context(), q); !errors.Is(err, ErrNoResponse) || again.Index != first.Index {
			t.Errorf("a repetition returned %+v, %v", again, err)
		}
	}
	if _, err := members[1].Do(t.Context(), Request{Key: q.Key}); !errors.Is(err, althing.ErrDuplicateRequest) {
		t.Errorf("another command with the key returned %v", err)
	}
	if logs := agreedLogs(t, members); len(logs) != 1 {
		t.Errorf("the journal has %d entries, want 1", len(logs))
	}
}

func TestTermFences(t *testing.T) {
	members := startCluster(t, nil)
	m := members[0]
	leadership, changed := m.Leadership()
	for ; leadership.Term == 0; leadership, changed = m.Leadership() {
		<-changed
	}
	for _, other := range members {
		must(t, m.TransferLeadership(t.Context(), other.config.Name))
	}
	if _, err := m.Do(t.Context(), Request{Term: leadership.Term}); !errors.Is(err, althing.ErrInvalidTerm) {
		t.Errorf("a command of an old term returned %v", err)
	}
}

func TestFailedClockCommandIsNoUnknownOutcome(t *testing.T) {
	members := startCluster(t, nil)
	agreedLogs(t, members)
	must(t, errors.Join(members[1].Close(), members[2].Close()))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := members[0].Do(ctx, Request{Key: "k"}); err == nil || errors.Is(err, althing.ErrUnknownOutcome) {
		t.Errorf("got %v, want an error with a known outcome", err)
	}
}
