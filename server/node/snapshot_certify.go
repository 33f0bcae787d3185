package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"althing/process"
)

// A retainedSnapshot is a snapshot that the process has had certified. It is kept for members that are far behind.
type retainedSnapshot struct {
	process.Image
	users atomic.Int64 // it is closed when there are none
}

// retainedSnapshots holds the most recent certified snapshots.
type retainedSnapshots struct {
	mu  sync.Mutex
	all []*retainedSnapshot
}

func (k *retainedSnapshot) release(g *Group) {
	if k.users.Add(-1) > 0 {
		return
	}
	if err := k.Close(); err != nil {
		g.n.o.Log.Warn("could not close a snapshot", "group", g.id, "error", err)
	}
}

// certify takes a snapshot at index and computes its digest in the background. The applier calls it between two
// entries.
func (g *Group) certify(index uint64) {
	if g.machine.State().Index != index {
		return // The machine was already past index before the restart.
	}
	image, err := g.machine.Image()
	if err != nil {
		g.n.o.Log.Warn("could not take a snapshot to certify", "group", g.id, "error", err)
		return
	}
	k := &retainedSnapshot{Image: image}
	k.users.Store(1)
	g.snapshots.mu.Lock()
	g.snapshots.all = append(g.snapshots.all, k)
	var old *retainedSnapshot
	if len(g.snapshots.all) > process.CertifiedStates {
		old = g.snapshots.all[0] // in a statement of its own: Delete moves the others to its place
		g.snapshots.all = slices.Delete(g.snapshots.all, 0, 1)
	}
	g.snapshots.mu.Unlock()
	if old != nil {
		old.release(g)
	}
	k.users.Add(1)
	g.certifying.Go(func() {
		defer k.release(g)
		s := k.State()
		if d, ok := k.Image.(process.Digested); ok {
			if s.Digest, err = d.Digest(); err != nil {
				g.n.o.Log.Warn("could not compute the digest of a snapshot", "group", g.id, "error", err)
				return
			}
		}
		g.enqueue(func(in *inbox) { in.certified = append(in.certified, &s) })
	})
}

// openSnapshot returns the retained snapshot at an index, or a new one if the index is 0. It returns nil if that
// snapshot is no longer retained. The caller calls done to close it.
func (g *Group) openSnapshot(at uint64) (image process.Image, done func() error, err error) {
	if at == 0 {
		image, err = g.machine.Image()
		if err != nil {
			return nil, nil, err
		}
		return image, image.Close, nil
	}
	g.snapshots.mu.Lock()
	defer g.snapshots.mu.Unlock()
	for _, k := range slices.Backward(g.snapshots.all) { // a state that was undone may have had the same index
		if k.State().Index == at {
			k.users.Add(1)
			return k, func() error { k.release(g); return nil }, nil
		}
	}
	return nil, nil, nil
}

// closeSnapshots releases all retained snapshots. It must run before the machine is closed.
func (g *Group) closeSnapshots() {
	g.certifying.Wait()
	g.snapshots.mu.Lock()
	defer g.snapshots.mu.Unlock()
	for _, k := range g.snapshots.all {
		k.release(g)
	}
	g.snapshots.all = nil
}
