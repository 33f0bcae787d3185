package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// OverlappedRead counts the reads of ReadAfterWrite that began while an older one was in flight at the same reader.
const OverlappedRead = "read behind an older read"

// ReadAfterWrite checks that a linearizable read sees a write that was acknowledged elsewhere. An older read is started
// before each write, because a server that shares work between reads must not answer the new one with the old one's.
type ReadAfterWrite struct {
	cluster *rig.Cluster
	readers []string
}

// NewReadAfterWrite returns a workload that writes at members, and reads at some URLs.
func NewReadAfterWrite(c *rig.Cluster, readers []string) *ReadAfterWrite {
	return &ReadAfterWrite{cluster: c, readers: readers}
}

// Run implements rig.Workload.
func (w *ReadAfterWrite) Run(ctx context.Context) {
	clients(ctx, w.cluster, "read after write", len(w.readers), 3*time.Second,
		func(ctx context.Context, i int, r *rng.Source) {
			_ = w.round(ctx, w.cluster.Pick(r), w.readers[i], r) // Faults make requests fail.
		})
}

func (w *ReadAfterWrite) round(ctx context.Context, m *rig.Machine, url string, r *rng.Source) error {
	key := "read-after-write/" + url
	var options []clientv3.OpOption
	if r.Below(4) > 0 { // A proxy reads a single key through the log, and a range behind a fence.
		options = append(options, clientv3.WithPrefix())
	}
	pause := r.Span(time.Millisecond, 20*time.Millisecond)
	writer, writerErr := w.cluster.EtcdAt(m.ClientURL())
	reader, readerErr := w.cluster.EtcdAt(url)
	if err := errors.Join(writerErr, readerErr); err != nil {
		return err
	}
	older := make(chan struct{})
	defer func() { <-older }()
	go func() {
		defer close(older)
		_, _ = reader.Get(ctx, key, options...) // It may see the write or not.
	}()
	time.Sleep(pause)
	put, err := writer.Put(ctx, key, "")
	if err != nil {
		return err
	}
	select {
	case <-older:
	default:
		w.cluster.Reach(OverlappedRead)
	}
	got, err := reader.Get(ctx, key, options...)
	if err != nil {
		return err
	}
	if len(got.Kvs) != 1 || got.Kvs[0].ModRevision < put.Header.Revision {
		w.cluster.Failf("stale read: %s acknowledged a put at revision %d, and then %s returned %v at revision %d",
			m, put.Header.Revision, url, got.Kvs, got.Header.Revision)
	}
	return nil
}

// Check implements rig.Workload. Each reader must serve again once the faults have ended.
func (w *ReadAfterWrite) Check(ctx context.Context) error {
	r := w.cluster.Random("read after write")
	for _, url := range w.readers {
		round := func(ctx context.Context) error { return w.round(ctx, w.cluster.Pick(r), url, r) }
		if err := w.cluster.Retry(ctx, round); err != nil {
			return fmt.Errorf("read at %s: %w", url, err)
		}
	}
	return nil
}
