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

	"althing/server/member/core"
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
func TestForceRangesFindsLatentDamage(t *testing.T) {
	s, settings := newSeat(t, "a"), ranges.DefaultSettings(2)
	m := s.startSharded(t, sharded.Settings{Shard: &settings})
	client := s.dial(t, nil)
	for i := range rebuildKeys {
		eventually(t, "put", func(ctx context.Context) error {
			_, err := client.Put(ctx, fmt.Sprint("z", i), rebuildValue(i))
			return err
		})
	}
	must(t, m.Close())
	must(t, changeFile("*.sst", flipEarlyBit)(filepath.Join(s.dir, "ranges", "4-1")))
	_, err := s.start(t, func(c *Config) { c.ForceNewCluster = true })
	if refusal := new(sharded.MissingError); !errors.As(err, &refusal) || refusal.Resumed {
		t.Fatalf("the start: %v", err)
	}
}
