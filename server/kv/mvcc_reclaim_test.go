package kv

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// scattered writes n values of many sizes, large and small ones side by side, a part of them
// to files, and returns the keys.
func (r *rig) scattered(n int) (keys []string) {
	r.t.Helper()
	rnd := rand.New(rand.NewPCG(1, uint64(n)))
	for i := range n {
		k := fmt.Sprintf("%08x", rnd.Uint32())
		r.ok(&Put{Key: []byte(k), Value: noise(rnd, 1<<(6+i%11))})
		keys = append(keys, k)
		if i%(n/5) == 0 {
			if _, err := r.Sync(); err != nil {
				r.t.Fatal(err)
			}
		}
	}
	return keys
}

// TestSpaceComesBack: after a compaction the files shrink to what is left, though nobody writes
// and nobody asks for it.
func TestSpaceComesBack(t *testing.T) {
	r := newRig(t)
	keys := r.scattered(1000)
	for i, k := range keys {
		if i%3 > 0 {
			r.ok(del(k))
		}
	}
	before, _ := r.Size()
	r.ok(&Compact{Revision: r.rev()})
	r.sweep()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		total, inUse := r.Size()
		if total-inUse < total/reclaimDivisor {
			break
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("%d bytes, %d in use, %d before the compaction", total, inUse, before)
		}
	}
}

// TestReclaim: the space is free when Reclaim returns, also what was too little to be reclaimed
// without being asked, and what was left is there.
func TestReclaim(t *testing.T) {
	r := newRig(t)
	keys := r.scattered(1000)
	for round := range 3 {
		for i, k := range keys {
			if i%10 == round {
				r.ok(del(k))
			}
		}
		want := r.hash(0)
		r.ok(&Compact{Revision: r.rev()})
		if err := r.Reclaim(t.Context()); err != nil {
			t.Fatal(err)
		}
		if total, inUse := r.Size(); total > inUse+inUse/8 {
			t.Errorf("%d bytes for %d in use", total, inUse)
		}
		if got := r.hash(0); got.Sum != want.Sum {
			t.Fatalf("%+v, was %+v", got, want)
		}
	}
}

// TestReclaimEnds: neither a client that gives up nor the end of the store waits for it.
func TestReclaimEnds(t *testing.T) {
	r := openRig(t, vfs.NewMem())
	r.scattered(100)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Reclaim(ctx); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() {
		var err error
		for err == nil {
			err = r.Reclaim(context.Background())
		}
		ended <- err
	}()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, context.Canceled) && !errors.Is(err, ErrClosed) {
		t.Fatal(err)
	}
}
