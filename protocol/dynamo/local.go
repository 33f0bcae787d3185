package dynamo

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"althing/process"
)

// replicas are the numbers of a key's owners: all, and those in the zone of the coordinator.
type replicas struct{ all, local int }

// A scope says which quorums of a call count only the nodes in the zone of its coordinator.
type scope struct{ any, primary, durable bool }

func (r *Replica) replicas(p place) replicas {
	owners := r.ring.owners(p)
	if p.placement() == 0 {
		return replicas{all: len(owners)}
	}
	return replicas{len(owners), r.ring.neighbors(r.cfg.Self, owners)}
}

// remote reports whether a node is outside the zone of this one.
func (r *Replica) remote(id process.ID) bool {
	return r.ring.zoned() && !r.ring.together(r.cfg.Self, id)
}

var errNoPlacement = errors.New("local_quorum is for buckets that declare their copies per zone, and this one does " +
	"not: use quorum")

// size turns the quorums of a call into numbers. An error says that the key has too few copies for them.
func (r *Replica) size(c *call) error {
	if err := r.resolveLocal(c); err != nil {
		return err
	}
	n, copies := &c.needs, r.replicas(c.key.place)
	c.local = scope{n.any == local, n.primary == local, n.durable == local && c.write}
	c.any, c.primary, c.durable = n.counts(copies)
	if !c.write {
		c.durable, c.misses = 0, n.misses(copies)
	}
	if most := max(c.any, c.primary, c.durable); most > copies.all {
		return errors.New(short("the key has too few copies", copies.all, most))
	}
	return nil
}

// resolveLocal returns an error if a call needs a local quorum, and this node's zone has none. If no declared zone has
// a member, the keys are placed like those of a plain bucket, and its local quorums become majorities of all owners.
func (r *Replica) resolveLocal(c *call) error {
	n := &c.needs
	if n.any != local && n.primary != local && n.before != local && (n.durable != local || !c.write) {
		return nil
	}
	zones, placed := r.ring.staffed[c.key.Placement]
	switch {
	case !placed:
		return errNoPlacement
	case len(zones) == 0:
		for _, q := range []*quorum{&n.any, &n.primary, &n.durable, &n.before} {
			if *q == local {
				*q = majority
			}
		}
	case !slices.Contains(zones, r.ring.zones[r.cfg.Self]):
		return fmt.Errorf("the bucket declares no copies in the zone of this member, so there is no local_quorum "+
			"here: ask a member in zone %s, or choose another quorum", strings.Join(zones, " or "))
	}
	return nil
}

// reachableOwners counts the slots that can count for the pr or pw of a call.
func (r *Replica) reachableOwners(c *call, slots []slot) (n int) {
	for _, s := range slots {
		if s.node == s.owner && !(c.local.primary && r.remote(s.node)) {
			n++
		}
	}
	return n
}

// nearest returns the node that is to coordinate a write for this one. If the key has copies in this zone, one of the
// slots is here: an owner, or else a fallback. So a local quorum is the same one there.
func (r *Replica) nearest(slots []slot) process.ID {
	return slots[max(0, slices.IndexFunc(slots, func(s slot) bool { return !r.remote(s.node) }))].node
}

// nearestMember returns the member that is to take a request for a node that has left the ring: one of its zone, and
// among these one that is up.
func (r *Replica) nearestMember() process.ID {
	zone, best := r.zoning.Zone(r.cfg.Self), r.group.First()
	for _, p := range r.peers {
		if zone != "" && r.ring.zones[p.id] == zone {
			if best = p.id; r.up(best) {
				break
			}
		}
	}
	return best
}

// readSlots returns the slots that a read asks first. One with local quorums stays in its zone, unless its token may
// stand for writes that only another zone has.
func (r *Replica) readSlots(c *call, slots []slot) []slot {
	if !c.local.any || c.primary > 0 && !c.local.primary || c.bound || c.who {
		return slots
	}
	return slices.DeleteFunc(slots, func(s slot) bool { return r.remote(s.node) })
}

// askOtherZones extends a local read to all owners, because an answer from a place that is being rebuilt counts only
// together with all of theirs.
func (r *Replica) askOtherZones(c *call, out *process.Output) {
	if !c.local.any || c.told {
		return
	}
	for _, id := range r.ring.owners(c.key.place) {
		if r.remote(id) && id != r.cfg.Self && r.up(id) && !c.hasAsked(id) {
			r.extend(c, slot{id, id}, out)
		}
	}
}

// leftZone reports whether a node counted as local when it was asked, and has moved to another zone since. It may be an
// established owner there, but the owner that replaces it here may have bootstrapped without its answer.
func (r *Replica) leftZone(c *call, x *reply) bool {
	return c.local.primary && !x.remote && r.remote(x.node)
}
