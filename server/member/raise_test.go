package member

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"althing/server/etcd"
	"althing/server/mode"
	"althing/server/mode/sharded"
	"althing/server/ranges"
)

func raise(ctx context.Context, client *clientv3.Client, revision int64) error {
	_, err := client.Compact(metadata.AppendToOutgoingContext(ctx, etcd.HeaderRaise, "true"), revision)
	return err
}

// startSharded starts a cluster of one member, and waits until it has ranges.
func (s *seat) startSharded(t *testing.T, r sharded.Settings) *Member {
	t.Helper()
	m, err := s.start(t, func(c *Config) {
		c.Founders, c.Mode = map[string][]string{s.name: s.peerURLs()}, mode.Settings{Ranges: r}.New
	})
	must(t, err)
	eventually(t, "divide the store", func(context.Context) error {
		if !m.current().host.Store.Sharded() {
			return errors.New("it is one group")
		}
		return nil
	})
	return m
}

// continuesAbove checks that a write gets a higher revision than some, and that reads and watches see it.
func continuesAbove(t *testing.T, client *clientv3.Client, revision int64) int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var put *clientv3.PutResponse
	eventually(t, "write", func(ctx context.Context) (err error) {
		put, err = client.Put(ctx, "next", "x")
		return err
	})
	at := put.Header.Revision
	if at <= revision {
		t.Fatalf("a write has revision %d, after %d", at, revision)
	}
	got, err := client.Get(ctx, "next")
	if must(t, err); len(got.Kvs) != 1 || got.Kvs[0].ModRevision != at {
		t.Fatalf("read %v after a write at %d", got.Kvs, at)
	}
	if w := <-client.Watch(ctx, "next", clientv3.WithRev(revision+1)); len(w.Events) == 0 {
		t.Fatalf("a watch from %d has no events: %v", revision+1, w.Err())
	}
	return at
}

// A member that was never reached may run release 0.2, which would stop at the entry.
func TestRaiseNeedsTheReleaseOfEveryMember(t *testing.T) {
	seats, founders := []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")}, make(map[string][]string)
	for _, s := range seats {
		founders[s.name] = s.peerURLs()
	}
	start := func(s *seat) {
		_, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
	}
	start(seats[0])
	start(seats[1])
	client := seats[0].dial(t, nil)
	last := continuesAbove(t, client, 1)
	if err := raise(t.Context(), client, 1000); status.Code(err) != codes.FailedPrecondition ||
		!strings.Contains(err.Error(), "start it, or remove it") {
		t.Fatalf("with a member of an unknown release: %v", err)
	}
	start(seats[2])
	watch := client.Watch(t.Context(), "next", clientv3.WithRev(last+1))
	eventually(t, "raise the revision", func(ctx context.Context) error { return raise(ctx, client, 1000) })
	if w := <-watch; !errors.Is(w.Err(), rpctypes.ErrCompacted) {
		t.Errorf("a watch across the skipped revisions: %v", w.Err())
	}
	continuesAbove(t, seats[2].dial(t, nil), 1000)
}

func TestRaiseWithRanges(t *testing.T) {
	const revision = 1 << 40
	s, settings := newSeat(t, "a"), ranges.DefaultSettings(2)
	m, client := s.startSharded(t, sharded.Settings{Shard: &settings}), s.dial(t, nil)
	last := continuesAbove(t, client, 1)
	watch := client.Watch(t.Context(), "next", clientv3.WithRev(last+1))
	must(t, raise(t.Context(), client, revision))
	if w := <-client.Watch(t.Context(), "next", clientv3.WithRev(last+1)); !errors.Is(w.Err(), rpctypes.ErrCompacted) {
		t.Errorf("a watch that resumes at a skipped revision: %v", w.Err())
	}
	last = continuesAbove(t, client, revision)
	if w := <-watch; len(w.Events) == 0 && !errors.Is(w.Err(), rpctypes.ErrCompacted) {
		t.Errorf("a watch across the skipped revisions: %v", w.Err())
	}
	must(t, m.Close())
	s.startSharded(t, sharded.Settings{})
	continuesAbove(t, s.dial(t, nil), last)
}

// A store that was restored a year ahead of the clock takes writes at once, also after a restart.
func TestClockRevisionsContinueAboveARestore(t *testing.T) {
	file, _ := save(t)
	s, settings := newSeat(t, "a"), ranges.DefaultSettings(1)
	r := Restoration{File: file, Dir: s.dir, Name: s.name, Founders: map[string][]string{s.name: s.peerURLs()},
		MinRevision: time.Now().AddDate(1, 0, 0).UnixMicro() * ranges.RevisionsPerMicrosecond}
	done, err := r.Run()
	must(t, err)
	settings.Clock = true
	last := done.Revision
	for range 2 {
		m := s.startSharded(t, sharded.Settings{Shard: &settings, Uncertainty: time.Millisecond})
		last = continuesAbove(t, s.dial(t, nil), last)
		if d := m.current().mode.(*sharded.Mode).Directory(); d.Format == 1 {
			t.Errorf("release 0.2 would read the directory, and ignore its offset of %d µs", d.ClockOffset)
		}
		must(t, m.Close())
	}
}
