package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/archive/blob/blobtest"
	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/kv/auth"
	"althing/server/member/core"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A cluster has real stores and archivers, in virtual time. Its log is a slice.
type cluster struct {
	t        *testing.T
	target   *blobtest.Memory
	settings Settings
	full     bool // only base backups
	members  []*member
	log      []process.Entry
	history  []state // after each entry

	calls chan func() // see outside
	done  chan struct{}
	turn  chan struct{}
}

// A state is what a cluster had at a time, or what a recovery has restored.
type state struct {
	revision int64
	time     time.Time
	keys     string
	leases   map[int64]int64
	users    string
}

type member struct {
	*cluster
	id       uint64
	store    *kv.Store
	archiver *Archiver // nil: down
	applied  int
	isolated atomic.Bool
	blind    atomic.Bool   // it cannot read changes
	ahead    time.Duration // of its clock
}

func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{t: t, target: new(blobtest.Memory), calls: make(chan func()), done: make(chan struct{}),
		turn: make(chan struct{}, 1)}
	c.settings = Settings{Flush: 2 * time.Second, BaseEvery: time.Hour, BufferBytes: 1 << 20}
	c.settings.Store = c.target
	go func() {
		for f := range c.calls {
			f()
			c.done <- struct{}{}
		}
	}()
	t.Cleanup(func() { close(c.calls) })
	for i := range size {
		c.members = append(c.members, &member{cluster: c, id: uint64(i + 1)})
	}
	c.wipe()
	return c
}

// outside runs f outside of virtual time, which stands still meanwhile. The stores' engines live there.
func (c *cluster) outside(f func()) {
	c.turn <- struct{}{}
	c.calls <- f
	<-c.done
	<-c.turn
}

// wipe gives all members an empty store.
func (c *cluster) wipe() {
	c.log, c.history = nil, nil
	c.outside(func() {
		for _, m := range c.members {
			store, err := kv.Open(kv.Options{Dir: "kv", FS: vfs.NewMem(), Log: slog.New(slog.DiscardHandler),
				MemTableBytes: 1 << 20, Group: process.Group{Voters: []process.ID{1}}})
			if err != nil {
				panic(err)
			}
			c.t.Cleanup(func() { must(c.t, store.Close()) })
			m.store, m.applied = store, 0
		}
	})
}

// run starts the members, calls f in virtual time, and then lets all crash.
func (c *cluster) run(f func()) {
	synctest.Test(c.t, func(*testing.T) {
		defer c.crashAll()
		c.startAll()
		f()
	})
}

func (c *cluster) startAll() {
	for _, m := range c.members {
		m.start()
	}
}

func (c *cluster) crashAll() {
	for _, m := range c.members {
		m.crash()
	}
}

func (m *member) start() {
	if m.archiver != nil {
		return
	}
	ready := make(chan struct{})
	close(ready)
	env := core.Env{}.WithDefaults()
	env.Clock = wrongClock{env.Clock, m.ahead}
	m.archiver = Start(Options{Settings: m.settings, Env: env, NeedsQuorum: true, Cluster: 7, Member: m.id,
		Log:      slog.New(slog.NewTextHandler(m.t.Output(), nil)).With("member", m.id),
		Protocol: "raft", Continuous: !m.full, Rank: func() int { return int(m.id - 1) }, Feed: m, Metadata: m.store,
		Scratch: m.t.TempDir(), Ready: ready})
}

type wrongClock struct {
	core.Clock
	ahead time.Duration
}

func (c wrongClock) Date() time.Time { return time.Now().Add(c.ahead) }

func (m *member) crash() {
	if m.archiver != nil {
		m.archiver.cancel()
		m.stop()
	}
}

func (m *member) stop() {
	if m.archiver != nil {
		m.archiver.Close()
		m.archiver = nil
	}
}

func (c *cluster) writers() (all []*member) {
	synctest.Wait()
	for _, m := range c.members {
		if m.archiver != nil && m.archiver.Status().Writer {
			all = append(all, m)
		}
	}
	return all
}

// writer returns the only writer.
func (c *cluster) writer() *member {
	all := c.writers()
	if len(all) != 1 {
		panic(fmt.Sprint(len(all), " writers"))
	}
	return all[0]
}

// do commits a command, which all members apply that are not isolated. It takes a millisecond.
func (c *cluster) do(command kv.Command) {
	time.Sleep(time.Millisecond)
	synctest.Wait()
	c.log = append(c.log, process.Entry{Epoch: 1, Index: uint64(len(c.log) + 2),
		Req: process.Request{Kind: process.Command, Cmd: kv.Encode(command)}})
	s := state{time: time.Now(), leases: map[int64]int64{}}
	c.outside(func() {
		for _, m := range c.members {
			if m.isolated.Load() {
				continue
			}
			m.catchUp()
			r, _ := m.store.Range(&kv.Range{Key: []byte{0}, End: []byte{0}}) // It reads the current revision.
			s.revision, _ = m.store.Revisions()
			s.keys, s.users = "", usersOf(m.store.Auth())
			for i := range r.KVs {
				s.keys += describe(&r.KVs[i])
			}
			for _, l := range m.store.Leases() {
				s.leases[l.ID] = l.TTL
			}
		}
	})
	c.history = append(c.history, s)
}

func describe(x *kv.KeyValue) string {
	return fmt.Sprintf("%s=%.20q %d %d %d %d\n", x.Key, x.Value, x.Create, x.Mod, x.Version, x.Lease)
}

func usersOf(t *auth.Table) string { return strings.Join(t.Users(), " ") }

// write puts a key ten times a second.
func (c *cluster) write(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(99 * time.Millisecond) {
		c.do(&kv.Put{Key: fmt.Append(nil, "k", len(c.log)%7), Value: fmt.Append(nil, time.Now().UnixMilli())})
	}
}

func (c *cluster) last() state { return c.history[len(c.history)-1] }

func (m *member) Barrier(ctx context.Context) (err error) {
	if m.isolated.Load() {
		new(core.Env{}.WithDefaults()).Sleep(ctx, 7*time.Second)
		return errors.New("no quorum")
	}
	m.outside(m.catchUp)
	return nil
}

func (m *member) catchUp() {
	if m.applied < len(m.log) {
		m.store.Apply(m.log[m.applied:], func(int, any) {})
		m.applied = len(m.log)
	}
}

func (m *member) Revision(context.Context) (int64, error) {
	revision, _ := m.store.Revisions()
	return revision, nil
}

func (m *member) PollInterval() time.Duration { return 50 * time.Millisecond }

func (m *member) Changes(_ context.Context, from, to int64) (cs []kv.Change, next int64, err error) {
	if m.blind.Load() {
		return nil, from, errors.New("no range answers")
	}
	if _, compacted := m.store.Revisions(); from < compacted { // A sharded cluster keeps nothing in memory.
		return nil, from, kv.ErrCompacted
	}
	m.outside(func() { cs, next, err = m.store.RecentEvents(from, to, 200) })
	return cs, next, err
}

func (m *member) Backup(_ context.Context, file string) (revision int64, err error) {
	m.outside(func() {
		var b *kv.Backup
		if b, err = m.store.Backup(); err == nil {
			revision, err = b.Revision, errors.Join(backup.Write(context.Background(), file, "raft", b), b.Close())
		}
	})
	return revision, err
}

func (c *cluster) catalog() *Catalog {
	c.t.Helper()
	catalog, err := c.settings.Catalog(context.Background())
	must(c.t, err)
	return catalog
}

// restore returns the state at a goal.
func (c *cluster) restore(goal Goal) (s state, err error) {
	ctx := context.Background()
	r, err := c.catalog().Plan(ctx, goal)
	if err != nil {
		return s, err
	}
	file := filepath.Join(c.t.TempDir(), "base")
	defer os.Remove(file)
	if err := r.Download(ctx, file); err != nil {
		return s, err
	}
	f, err := backup.Open(file, backup.Options{})
	must(c.t, err)
	defer f.Close()
	w, err := kv.Build(kv.Options{Dir: "kv", FS: vfs.NewMem(), MemTableBytes: 1 << 20}, 1<<40, 1<<40)
	must(c.t, err)
	defer w.Close()
	if err := r.Replay(ctx, f, w, nil); err != nil {
		return s, err
	}
	s = state{revision: r.Point.Revision, time: r.Point.Time(), users: usersOf(f.Access), leases: map[int64]int64{}}
	for _, l := range f.Leases {
		s.leases[l.ID] = l.TTL
	}
	return s, w.Keys(func(x *kv.KeyValue) error {
		if s.keys += describe(x); x.Lease != 0 && s.leases[x.Lease] == 0 {
			return fmt.Errorf("key %s has lost its lease", x.Key)
		}
		return nil
	})
}

// check restores a goal, and requires the keys that the cluster had at the restored revision. It returns the restored
// state, and the cluster's last at that revision.
func (c *cluster) check(goal Goal) (got, want state) {
	c.t.Helper()
	got, err := c.restore(goal)
	must(c.t, err)
	if i := lastIndex(c.history, func(s state) bool { return s.revision == got.revision }); i >= 0 {
		want = c.history[i]
	}
	if got.keys != want.keys || goal.Revision != 0 && got.revision != goal.Revision {
		c.t.Fatalf("%v: restored revision %d with\n%swant\n%s", goal, got.revision, got.keys, want.keys)
	}
	first := slices.IndexFunc(c.history, func(s state) bool { return s.revision == got.revision })
	if !goal.Time.IsZero() && got.revision > 1 && c.history[first].time.After(goal.Time) {
		c.t.Fatalf("%v: restored a write of %v", goal, c.history[first].time)
	}
	return got, want
}

// refused requires that a goal cannot be restored, with an error that has all the texts.
func (c *cluster) refused(goal Goal, texts ...string) {
	c.t.Helper()
	got, err := c.restore(goal)
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			c.t.Fatalf("%v: got revision %d and error %v, want %q", goal, got.revision, err, text)
		}
	}
}

// reasons requires the generations of the repository.
func (c *cluster) reasons(want ...Reason) {
	c.t.Helper()
	var got []Reason
	for _, g := range c.catalog().Generations {
		if got = append(got, g.Head.Reason); len(g.Problems()) > 0 {
			c.t.Errorf("generation %d: %v", g.Number, g.Problems())
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("got generations %q, want %q", got, want)
	}
}
