package node

import (
	"context"
	"fmt"

	"althing/process"
)

// A Repair is the progress of a replica that started with a damaged log or state; see process.Repairer.
type Repair struct {
	Damage    *process.Damage // nil: the repair is complete
	Discarded uint64          // the index from which it dropped entries instead of restoring them, or 0
}

// DamagedAtOpen returns what each group lacked when the node opened. Intact groups are left out.
func (n *Node) DamagedAtOpen() map[uint32]process.Damage { return n.damagedAtOpen }

// Abstains reports whether the replica casts no vote until a peer has repaired it: it waits for a snapshot before its
// process starts, or has lost the end of its log. The latter is as of the last call of Repair.
func (g *Group) Abstains() bool { return g.refilling.Load() || g.unbounded.Load() }

// prepareRepair runs after the Start of a group, whose log may be damaged. survives says that it is about to continue
// alone.
func (g *Group) prepareRepair(survives bool) error {
	r, ok := g.proc.(process.Repairer)
	if !ok {
		return nil
	}
	d := r.Damage()
	if d != nil {
		g.recalled = 0 // An earlier start may have lowered the recorded index.
		g.unbounded.Store(d.Unbounded)
	}
	if d != nil && survives && !d.State {
		if g.n.o.AcceptLoss == nil {
			return fmt.Errorf("group %d cannot continue alone, because its log is damaged", g.id)
		}
		if err := g.n.o.AcceptLoss(g.id, *d); err != nil {
			return err
		}
	}
	if g.dynamic {
		return nil
	}
	// An override here or at a peer may replace the entries that the log has lost, which the recorded index would then
	// commit. The index of an intact log does not change.
	return g.n.commitFile.lower(g.id, g.proc.Status().Commit)
}

// noteDamage runs between the start of the groups and that of the event loops.
func (n *Node) noteDamage() {
	n.damagedAtOpen = make(map[uint32]process.Damage)
	for g := range n.all {
		if r, ok := g.proc.(process.Repairer); ok && r.Damage() != nil {
			n.damagedAtOpen[g.id] = *r.Damage()
		}
	}
}

// Repair returns the progress of a group that DamagedAtOpen lists. If discard is set, the replica first gives up what
// no reachable peer can supply.
func (g *Group) Repair(ctx context.Context, discard bool) (Repair, error) {
	result := make(chan Repair, 1)
	look := func() {
		r := g.proc.(process.Repairer)
		if discard {
			r.Discard(&g.out)
			g.runEffects()
		}
		d := r.Damage()
		g.unbounded.Store(d != nil && d.Unbounded)
		result <- Repair{d, r.Discarded()}
	}
	if !g.enqueue(func(in *inbox) { in.inspections = append(in.inspections, look) }) {
		return Repair{}, ErrClosed
	}
	select {
	case r := <-result:
		return r, nil
	case <-g.ctx.Done():
		return Repair{}, ErrClosed
	case <-g.n.failed:
		return Repair{}, ErrClosed
	case <-ctx.Done():
		return Repair{}, ctx.Err()
	}
}
