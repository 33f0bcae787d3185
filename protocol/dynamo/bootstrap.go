package dynamo

import (
	"math"
	"slices"

	"althing/process"
	"althing/protocol/internal/roster"
)

// A bootstrap is the state of a node that has become an owner of places, and may lack acknowledged writes of them. It
// ends when every other member has compared these places with it under the current ring. Until then the node serves
// them, but its answers do not count for pr and pw.
type bootstrap struct {
	awaited []process.ID // the members that have not confirmed yet; empty: there is no bootstrap
	// ranks has, for each partition, the node's last position in the preference lists of all rings since the bootstrap
	// began. It has owned a place throughout if that is below the number of copies. Empty: it has owned none.
	ranks []uint8
	// kept has the places of placements that it has owned throughout, in one zone. They ascend.
	kept []place
}

const (
	// bootstrapBit marks the Ping that asks for a confirmation, the Pong that gives it, and the Life of a node that
	// bootstraps. A release without bootstraps answers such a Ping like any other, and ignores the bit in a Life.
	bootstrapBit = 1 << 55
	// strictBit marks the questions of a request with pr or pw. A node that must not count for these clears it in its
	// answer. A release without bootstraps neither sets nor clears it.
	strictBit Question = 1 << 63
)

func (b *bootstrap) active() bool { return len(b.awaited) > 0 }

// rank returns the position of a node in the preference list of a partition.
func (r ring) rank(partition int, id process.ID) uint8 {
	if partition >= len(r) || !slices.Contains(r[partition], id) {
		return math.MaxUint8
	}
	return uint8(min(slices.Index(r[partition], id), math.MaxUint8))
}

// beginBootstrap follows a change of the ring. Confirmations under an earlier ring no longer count.
func (r *Replica) beginBootstrap(before *topology) {
	was, ranks, gains := r.boot, make([]uint8, r.partitions), false
	for i := range ranks {
		ranks[i] = before.walks.rank(i, r.cfg.Self)
		if was.active() {
			ranks[i] = math.MaxUint8
		}
		if len(was.ranks) > 0 {
			ranks[i] = was.ranks[i]
		}
		now := r.ring.walks.rank(i, r.cfg.Self)
		ranks[i], gains = max(ranks[i], now), gains || now < ranks[i]
	}
	kept, more := r.keptPlaces(before)
	r.boot = bootstrap{}
	if (gains || more) && len(r.peers) > 0 {
		r.boot = bootstrap{r.others(), ranks, kept}
	}
}

// keptPlaces returns what bootstrap.kept is after a change of the ring, and whether this node owns more places of
// placements than these. A node that changes its zone keeps none, for it was in no local quorum of the new zone.
//
// A placement that was unknown until now has no keys, or only restored ones, which every founder has. So the host must
// give a restored ring its placements no later than in the change that adds a node.
func (r *Replica) keptPlaces(before *topology) (kept []place, more bool) {
	self := r.cfg.Self
	for i := range r.zoning.Placements {
		placement := &r.zoning.Placements[i]
		owners, known := before.placed[placement.Number]
		if !known {
			owners = before.place(placement)
		}
		for n := range r.partitions {
			p := Bucket{Placement: placement.Number}.place(n)
			switch {
			case !r.owns(p):
			case n < len(owners) && slices.Contains(owners[n], self) && before.zones[self] == r.ring.zones[self] &&
				(!r.boot.active() || r.boot.keeps(p)):
				kept = append(kept, p)
			default:
				more = true
			}
		}
	}
	slices.Sort(kept)
	return kept, more
}

// keeps reports whether the node has owned a place since before the bootstrap began.
func (b *bootstrap) keeps(p place) bool {
	if p.placement() != 0 {
		_, ok := slices.BinarySearch(b.kept, p)
		return ok
	}
	return len(b.ranks) > 0 && int(b.ranks[p.partition()]) < p.copies()
}

func (r *Replica) others() []process.ID {
	return roster.Without(r.group.Members, []process.ID{r.cfg.Self})
}

// await asks the members that have not confirmed yet.
func (r *Replica) await(out *process.Output) {
	for _, id := range r.boot.awaited {
		out.Send(id, &Ping{bootstrapBit | r.version()})
	}
}

// confirms reports whether this node has sent a bootstrapping member all that it held of that member's places when the
// ring last changed. If it has not, it speeds up the comparisons.
func (r *Replica) confirms(id process.ID) bool {
	i, ok := slices.BinarySearchFunc(r.peers, id, comparePeer)
	if !ok {
		return false
	}
	p := &r.peers[i]
	p.waits = false
	for j := range r.places {
		p.waits = p.waits || r.unsent(&r.places[j], id)
	}
	if p.waits && r.hurry == 0 {
		r.hasten()
	}
	return !p.waits
}

// unsent reports whether an owner may lack keys that this node holds of a place.
func (r *Replica) unsent(h *holding, id process.ID) bool {
	return !slices.Contains(h.synced, id) && slices.Contains(r.ring.owners(h.place), id) && r.whole(h.place)
}

// onPong notes that a node is up, and perhaps its confirmation.
func (r *Replica) onPong(from process.ID, m *Pong, out *process.Output) {
	r.born = r.born || from == r.cfg.Self
	r.hear(from)
	r.tell(from, m.Changes, out)
	if m.Changes != bootstrapBit|r.version() || !r.boot.active() {
		return
	}
	if r.boot.awaited = roster.Without(r.boot.awaited, []process.ID{from}); !r.boot.active() {
		r.boot = bootstrap{}
		r.saveLife(out)
	}
}

// established reports whether this node counts for pr and pw in a place.
func (r *Replica) established(p place) bool {
	return r.owns(p) && (!r.boot.active() || r.boot.keeps(p))
}

// echo returns the number with which this node answers a question about a place.
func (r *Replica) echo(id Question, p place) Question {
	if id&strictBit != 0 && !r.established(p) {
		return id &^ strictBit
	}
	return id
}

// shortfall returns how many established owners a call lacks for pr or pw because others that answered are not
// established, and whether all owners have answered. For a local quorum, only the owners in the zone matter.
func (c *call) shortfall() (missing int, all bool) {
	owners, established, of := 0, 0, c.owners.all
	if c.local.primary {
		of = c.owners.local
	}
	for i := range c.replies {
		if x := &c.replies[i]; x.node == x.owner && x.state >= early && !(c.local.primary && x.remote) {
			owners++
			if !x.unestablished {
				established++
			}
		}
	}
	return max(0, min(owners, c.primary)-established), owners == of
}

// doubtful reports whether a call's quorum rests on owners that are not established. These count only if all owners
// have answered, which overlaps every later quorum. A read must also overlap the earlier ones: see askFormerOwners.
func (c *call) doubtful() bool {
	missing, all := c.shortfall()
	silent := func(id process.ID) bool {
		return !slices.ContainsFunc(c.replies, func(x reply) bool { return x.node == id && x.state == done })
	}
	return missing > 0 && (!all || slices.ContainsFunc(c.former, silent))
}

// askFormerOwners extends a read that has all owners' answers, but too few from established ones. The nodes that the
// new owners displaced come next in the preference list, and keep their keys until all owners have them. Once
// there are zones, they can be anywhere in the list, so all members are asked.
func (r *Replica) askFormerOwners(c *call, out *process.Output) {
	if c.write || c.who || c.told || c.former != nil {
		return
	}
	missing, all := c.shortfall()
	if missing == 0 || !all {
		return
	}
	if c.former = r.ring.walks[c.key.place.partition()]; !r.ring.zoned() {
		rest := c.former[min(c.owners.all, len(c.former)):]
		c.former = rest[:min(missing, len(rest))]
	}
	for _, id := range c.former {
		if r.up(id) && !c.hasAsked(id) {
			r.extend(c, slot{node: id}, out)
		}
	}
}
