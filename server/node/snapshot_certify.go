package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"althing/process"
)

// A kept is an application state that the process had certified, for members that are far behind.
type kept struct {
	process.Image
	users atomic.Int64 // it is closed when there are none
}

// keptStates are the last of them.
type keptStates struct {
	mu  sync.Mutex
	all []*kept
}

func (k *kept) release(g *Group) {
	if k.users.Add(-1) > 0 {
		return
	}
	if err := k.Close(); err != nil {
		g.n.o.Log.Warn("could not close an image of the state", "group", g.id, "error", err)
	}
}

// certify runs between two entries, in the applier: it takes an image of the state there. The digest
// may take a while.
func (g *Group) certify(index uint64) {
	if g.machine.State().Index != index {
		return // it is ahead since an earlier life
	}
	image, err := g.machine.Image()
	if err != nil {
		g.n.o.Log.Warn("could not take an image of the state for others", "group", g.id, "error", err)
		return
	}
	k := &kept{Image: image}
	k.users.Store(1)
	g.states.mu.Lock()
	g.states.all = append(g.states.all, k)
	var old *kept
	if len(g.states.all) > process.CertifiedStates {
		old = g.states.all[0] // in a statement of its own: Delete moves the others to its place
		g.states.all = slices.Delete(g.states.all, 0, 1)
	}
	g.states.mu.Unlock()
	if old != nil {
		old.release(g)
	}
	k.users.Add(1)
	g.certifying.Go(func() {
		defer k.release(g)
		s := k.State()
		if d, ok := k.Image.(process.Digested); ok {
			if s.Digest, err = d.Digest(); err != nil {
				g.n.o.Log.Warn("could not read the state for its digest", "group", g.id, "error", err)
				return
			}
		}
		g.bring(func(in *inbox) { in.certified = append(in.certified, &s) })
	})
}

// image returns the application's state at an index, or as it is now if that is 0; nil if it is not
// there any more. done closes it.
func (g *Group) image(at uint64) (image process.Image, done func() error, err error) {
	if at == 0 {
		image, err = g.machine.Image()
		if err != nil {
			return nil, nil, err
		}
		return image, image.Close, nil
	}
	g.states.mu.Lock()
	defer g.states.mu.Unlock()
	for _, k := range slices.Backward(g.states.all) { // a state that was undone may have had the same index
		if k.State().Index == at {
			k.users.Add(1)
			return k, func() error { k.release(g); return nil }, nil
		}
	}
	return nil, nil, nil
}

// closeStates lets go of all images, before the machine is closed.
func (g *Group) closeStates() {
	g.certifying.Wait()
	g.states.mu.Lock()
	defer g.states.mu.Unlock()
	for _, k := range g.states.all {
		k.release(g)
	}
	g.states.all = nil
}
