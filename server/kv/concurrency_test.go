package kv

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/stuck"
	"althing/process"
)

// Watchers are told of a revision when readers see it, and not before: the test holds
// Apply up where it tells them.
func TestWatchersAreToldLast(t *testing.T) {
	r := newRig(t)
	before := r.rev()
	applied := make(chan struct{})
	r.changed.mu.Lock()
	go func() {
		defer close(applied)
		r.Apply(r.entries(put("a", "1")), func(int, any) {})
	}()
	stuck.AtLock("(*revisionNotifier).set")
	if now := r.rev(); now != before+1 {
		t.Errorf("watchers are about to be told of revision %d, and readers see %d", before+1, now)
	}
	r.changed.mu.Unlock()
	<-applied
}

// copied is what a store gave away while entries were applied, and what it said of it.
type copied struct {
	said  process.State
	image []byte     // of Image,
	disk  *vfs.MemFS // or of Sync: what a power cut leaves
}

const (
	// besideKept bounds what is kept of one history: each is opened and fed.
	besideKept = 8
	// besideRounds is how often a history is applied: most moments are harmless.
	besideRounds = 25
)

// TestConcurrentWithApply takes snapshots and syncs while a history is applied. Each must hold the entry that it is
// said to hold; and a store that goes on from it, whatever it held before, gives the same results and events and ends
// in the same state.
func TestConcurrentWithApply(t *testing.T) {
	for seed := range uint64(besideRounds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			cs, want, m := draw(seed)
			rnd := rand.New(rand.NewPCG(seed, 5))
			fs := vfs.NewCrashableMem()
			r := openRig(t, fs)
			done := make(chan struct{})
			var images, syncs []copied
			var beside sync.WaitGroup
			beside.Go(func() { images = r.takeImages(done) })
			beside.Go(func() { syncs = r.takeSyncs(fs, done) })
			r.apply(cs, want, 1, rnd)
			close(done)
			beside.Wait()
			end := r.canonical()
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
			for _, k := range append(images, syncs...) {
				o := k.open(t, cs, want, rnd)
				o.apply(cs, want, 20, rnd)
				if got := o.canonical(); got != end {
					t.Fatalf("from %+v on\n got %s\nwant %s", k.said, got, end)
				}
				o.tells(m, rnd)
				if err := o.Close(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// takeImages takes snapshots until done, and keeps some. All must be of the entry that they name.
func (r *rig) takeImages(done <-chan struct{}) (some []copied) {
	for n := 0; ; n++ {
		select {
		case <-done:
			return some
		default:
		}
		i, err := r.Image()
		if err != nil {
			r.t.Error(err)
			return some
		}
		b, err := value(i.(*storeSnapshot).snap, keyMeta)
		m, cutErr := cutMeta(b)
		if said := i.State(); err != nil || cutErr != nil || m.state.Index != said.Index {
			r.t.Errorf("image of entry %d is said to be of %d: %v, %v", m.state.Index, said.Index, err, cutErr)
		}
		if n%8 == 0 && len(some) < besideKept {
			var b bytes.Buffer
			if _, err := i.WriteTo(&b); err != nil {
				r.t.Error(err)
			}
			some = append(some, copied{said: i.State(), image: b.Bytes()})
		}
		if err := i.Close(); err != nil {
			r.t.Error(err)
		}
	}
}

// takeSyncs syncs until done, and keeps what a power cut right after it leaves.
func (r *rig) takeSyncs(fs *vfs.MemFS, done <-chan struct{}) (all []copied) {
	for {
		select {
		case <-done:
			return all
		default:
		}
		said, err := r.Sync()
		if err != nil {
			r.t.Error(err)
			return all
		}
		k := copied{said: said, disk: fs.CrashClone(vfs.CrashCloneCfg{})}
		if len(all) == besideKept {
			all = all[1:]
		}
		all = append(all, k)
	}
}

// open returns a store that holds what was kept. One that takes a snapshot was somewhere else in the same history
// before.
func (k *copied) open(t *testing.T, cs []Command, want []string, rnd *rand.Rand) *rig {
	t.Helper()
	if k.disk != nil {
		r := openRig(t, k.disk)
		if got := r.State(); got.Index < k.said.Index {
			t.Fatalf("entry %d was said to be durable; after a power cut there is %d", k.said.Index, got.Index)
		}
		return r
	}
	r := openRig(t, vfs.NewMem())
	n := rnd.IntN(len(cs))
	r.apply(cs[:n], want[:n], 20, rnd)
	got, err := r.Stage(bytes.NewReader(k.image))
	if err != nil || got.Index != k.said.Index {
		t.Fatalf("image of entry %d is said to be of %d: %v", got.Index, k.said.Index, err)
	}
	if err := r.Load(); err != nil {
		t.Fatal(err)
	}
	return r
}
