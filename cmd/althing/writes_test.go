package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// writes are made by several clients without a pause. What is refused is written again.
type writes struct {
	cancel  context.CancelFunc
	writers sync.WaitGroup
	done    [8]atomic.Int64 // writes acknowledged to each writer
}

func beginWrites(t *testing.T, at []string) *writes {
	t.Helper()
	w := new(writes)
	var ctx context.Context
	ctx, w.cancel = context.WithCancel(t.Context())
	t.Cleanup(w.end)
	for i := range w.done {
		c := dial(t, at[i%len(at):]...)
		w.writers.Go(func() {
			for ctx.Err() == nil {
				key := fmt.Sprintf("%d/%d", i, w.done[i].Load())
				call, end := context.WithTimeout(ctx, 5*time.Second)
				_, err := c.Put(call, key, key)
				if end(); err == nil {
					w.done[i].Add(1) // else the same again
				}
			}
		})
	}
	return w
}

func (w *writes) end() {
	w.cancel()
	w.writers.Wait()
}

func (w *writes) all() (n int64) {
	for i := range w.done {
		n += w.done[i].Load()
	}
	return n
}

// progress waits for more writes.
func (w *writes) progress(t *testing.T, what string) {
	t.Helper()
	before := w.all()
	eventually(t, what, func() bool { return w.all() >= before+20 })
}

// check fails unless a member has all that was acknowledged.
func (w *writes) check(t *testing.T, endpoint string) {
	t.Helper()
	r, err := dial(t, endpoint).Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		t.Fatal(err)
	}
	have := make(map[string]bool)
	for _, kv := range r.Kvs {
		have[string(kv.Key)] = true
	}
	for i := range w.done {
		for n := range w.done[i].Load() {
			if key := fmt.Sprintf("%d/%d", i, n); !have[key] {
				t.Errorf("%s lacks %s, which was acknowledged", endpoint, key)
			}
		}
	}
}
