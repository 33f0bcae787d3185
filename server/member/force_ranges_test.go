package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode"
	"althing/server/mode/sharded"
	"althing/server/ranges"
)

var errInterrupted = errors.New("interrupted")

// An interruptedFS fails the first directory sync at which a condition holds.
type interruptedFS struct {
	core.OS
	when func() bool
	hit  atomic.Bool
}

func (f *interruptedFS) SyncDir(name string) error {
	if f.when() && !f.hit.Swap(true) {
		return errInterrupted
	}
	return f.OS.SyncDir(name)
}

// TestForceRangesResumes loses the store of one range, and interrupts the recovery before each step of its swap.
func TestForceRangesResumes(t *testing.T) {
	s, settings := newSeat(t, "a"), ranges.DefaultSettings(2)
	m := s.startSharded(t, sharded.Settings{Shard: &settings})
	client, last := s.dial(t, nil), int64(0)
	for _, key := range []string{"a", "z"} {
		eventually(t, "put", func(ctx context.Context) error {
			r, err := client.Put(ctx, key, "v")
			if err == nil {
				last = r.Header.Revision
			}
			return err
		})
	}
	must(t, m.Close())
	must(t, os.RemoveAll(filepath.Join(s.dir, "ranges", "4-1")))
	force := func(token string, files core.FS) error {
		_, err := s.start(t, func(c *Config) {
			c.ForceNewCluster, c.FS = true, files
			c.Mode = mode.Settings{Ranges: sharded.Settings{DiscardMissing: token}}.New
		})
		return err
	}
	identity := func() []byte {
		b, err := os.ReadFile(filepath.Join(s.dir, "member.json"))
		must(t, err)
		return b
	}

	before, refusal := identity(), new(sharded.MissingError)
	if err := force("another loss", core.OS{}); !errors.As(err, &refusal) ||
		!strings.Contains(err.Error(), `keys in ["n", end). Nothing was changed`) || !bytes.Equal(before, identity()) {
		t.Fatalf("without consent: %v", err)
	}
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(s.dir, name))
		return err == nil
	}
	for step, when := range []func() bool{
		func() bool { return has("ranges.new") },
		func() bool { return has("ranges.new/4-1") },
		func() bool { return !has("ranges") },
		func() bool { return has("ranges") && has("ranges.old") },
	} {
		if err := force(refusal.Token, &interruptedFS{when: when}); !errors.Is(err, errInterrupted) {
			t.Fatalf("interruption %d: %v", step, err)
		}
	}
	must(t, force(refusal.Token, core.OS{}))
	eventually(t, "read", func(ctx context.Context) error {
		r, err := client.Get(ctx, "", clientv3.WithPrefix())
		if err == nil && (r.Count != 1 || string(r.Kvs[0].Key) != "a" || r.Header.Revision <= last) {
			t.Fatalf("%v at revision %d, after %d", r.Kvs, r.Header.Revision, last)
		}
		return err
	})
	puts(t, client, "z")
	if has("ranges.new") || has("ranges.old") {
		t.Error("the recovery has left a directory behind")
	}
}

// A bad block that opening the store does not read is found before the member leaves its cluster.
func TestForceFindsLatentDamage(t *testing.T) {
	t.Parallel()
	settings := ranges.DefaultSettings(2)
	for store, start := range map[string]func(*testing.T, *seat) *Member{
		"ranges/4-1": func(t *testing.T, s *seat) *Member {
			return s.startSharded(t, sharded.Settings{Shard: &settings})
		},
		storeDir: func(t *testing.T, s *seat) *Member {
			m, err := s.start(t, func(c *Config) { c.Founders = map[string][]string{s.name: s.peerURLs()} })
			must(t, err)
			return m
		},
	} {
		t.Run(store, func(t *testing.T) {
			s := newSeat(t, "a")
			m, client := start(t, s), s.dial(t, nil)
			for i := range rebuildKeys {
				eventually(t, "put", func(ctx context.Context) error {
					_, err := client.Put(ctx, fmt.Sprint("z", i), rebuildValue(i))
					return err
				})
			}
			must(t, m.Close())
			must(t, changeFile("*.sst", flipEarlyBit)(filepath.Join(s.dir, store)))
			_, err := s.start(t, func(c *Config) { c.ForceNewCluster = true })
			if missing := new(sharded.MissingError); !errors.As(err, &missing) && !errors.Is(err, kv.ErrDamaged) ||
				!strings.Contains(err.Error(), "Nothing was changed") {
				t.Errorf("the start: %v", err)
			}
			if b, err := os.ReadFile(filepath.Join(s.dir, core.IdentityFile)); err != nil ||
				bytes.Contains(b, []byte("former")) {
				t.Errorf("the member has left its cluster: %s, %v", b, err)
			}
		})
	}
}

// A refusal names every log that its tokens would cut off.
func TestForceListsAllLosses(t *testing.T) {
	l := newLogRepairs(&deploy.Host{Self: core.NewSelf(core.Dir{}, new(core.Identity))}, nil, nil)
	losses := map[uint32]process.Damage{kv.MetaGroup: {ID: 7, Index: 90}, 4: {ID: 7, Index: 3}, 5: {ID: 8, Index: 6}}
	want := "the log is unreadable from entry 90 on; the log of range 4 is unreadable from entry 3 on; the log"
	if err := l.CheckLosses(losses); err == nil || !strings.Contains(err.Error(), want) ||
		!strings.HasSuffix(err.Error(), "add --discard-damaged-log=7 --discard-damaged-log=8") {
		t.Errorf("without tokens: %v", err)
	}
	if l.Discard = []string{"7"}; l.CheckLosses(losses) == nil {
		t.Error("one token covers another loss")
	}
	l.Discard = []string{"7", "8"}
	must(t, l.CheckLosses(losses))
}

// A flag that was left in place must not make the member advise forcing a healthy cluster.
func TestAdviceUnderForceNewCluster(t *testing.T) {
	for _, c := range []struct {
		flag, forced, alone bool
		want                string
	}{
		{false, false, false, "member replace"},
		{true, false, false, "--force-new-cluster on another"},
		{false, true, true, "--force-new-cluster on another"},
		{true, true, false, "member replace"},
	} {
		id := new(core.Identity)
		id.Forced, id.Alone = c.forced, c.alone
		h := &deploy.Host{Protocol: raft.Protocol, ClientURLs: []string{"unix:client"},
			Self: core.NewSelf(core.Dir{}, id)}
		if got := (&advisor{host: h, forceFlag: c.flag}).recovery(); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
