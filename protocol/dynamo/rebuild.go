package dynamo

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A rebuild is the state of a node that may have lost writes which it acknowledged. The node first tells every member,
// which answers with Held, and then compares each affected place with all its other owners. The log does not record its
// progress, so after a crash it begins again, with all places.
type rebuild struct {
	active   bool
	all      bool         // every place is affected, also those that this node does not remember; else the damaged ones
	notified []process.ID // the nodes that have answered with Held in this life

	began, beganAll bool // active and all, as they were at the start; these and lostHints serve only Rebuild
	lostHints       int64
}

// rebuildBit marks the Life of a node that rebuilds, and the Ping that says so, whose lower bits have that life. A
// release without rebuilds answers such a Ping like any other.
const rebuildBit = 1 << 54

// Rebuilding implements process.Rebuilder. The result of an audit is durable once the start is.
func (r *Replica) Rebuilding() bool { return r.fetching() || !r.born }

// affected reports whether the rebuild under way concerns a place.
func (r *Replica) affected(p place) bool {
	if b := &r.rebuild; !b.active || b.all {
		return b.active
	}
	h := r.find(p)
	return h != nil && h.damaged
}

// sources returns the owners from which this node has yet to fetch a place.
func (r *Replica) sources(p place) []process.ID {
	if !r.affected(p) || !r.owns(p) {
		return nil
	}
	h := r.find(p)
	return slices.DeleteFunc(slices.Clone(r.ring.owners(p)), func(id process.ID) bool {
		if h == nil { // Held would have named the place.
			return id == r.cfg.Self || slices.Contains(r.rebuild.notified, id)
		}
		return id == r.cfg.Self || slices.Contains(h.synced, id)
	})
}

// incomplete reports whether this node may lack writes of a place that it has acknowledged. That includes the places
// that it does not own: it may have lost hints, or the change of the ring that made it an owner.
func (r *Replica) incomplete(p place) bool {
	return r.affected(p) && (!r.owns(p) || len(r.sources(p)) > 0)
}

// awaitedSources returns the members that may have writes which this node has lost.
func (r *Replica) awaitedSources() (ids []process.ID) {
	if !r.rebuild.active {
		return nil
	}
	if r.rebuild.all {
		ids = r.unnotified()
	}
	for i := range r.places {
		ids = roster.Union(ids, r.sources(r.places[i].place))
	}
	return ids
}

func (r *Replica) unnotified() []process.ID { return roster.Without(r.others(), r.rebuild.notified) }

// fetching reports whether the rebuild still lacks data. After that it lasts only until all members know of it.
func (r *Replica) fetching() bool {
	return r.rebuild.active && (len(r.group.Members) == 0 || len(r.awaitedSources()) > 0)
}

// tendRebuild repeats what was lost, speeds up the comparisons, and ends the rebuild when nothing is awaited.
func (r *Replica) tendRebuild(out *process.Output) {
	if !r.rebuild.active {
		return
	}
	if !r.fetching() && len(r.unnotified()) == 0 {
		r.rebuild.active, r.rebuild.all = false, false
		r.since = 0
		out.Checkpoint(r.state()) // It replaces the States of the rebuild, which release 0.2 cannot read.
		return
	}
	for _, id := range r.unnotified() {
		r.notify(id, out)
	}
	reachable := func(h holding) bool { return slices.ContainsFunc(r.sources(h.place), r.up) }
	if r.hurry == 0 && slices.ContainsFunc(r.places, reachable) {
		r.hasten()
	}
}

func (r *Replica) notify(id process.ID, out *process.Output) {
	out.Send(id, &Ping{rebuildBit | r.life})
}

// onRebuild forgets what this node has concluded from the former records of a node that rebuilds. Above all, a
// comparison under way must not end: it would adopt writes that the other had seen, and can no longer send.
func (r *Replica) onRebuild(from process.ID, life uint64, out *process.Output) {
	if r.session.with == from {
		r.session = session{}
	}
	answer, gone := &Held{Life: life, Ring: *r.members()}, []process.ID{from}
	for i := range r.places {
		h := &r.places[i]
		if h.left = roster.Without(h.left, gone); h.tree != nil || h.seen.Len() > 0 {
			answer.Places = append(answer.Places, h.place)
		}
	}
	r.shareEpoch(from, out)
	out.Send(from, answer)
}

// onHeld learns the members and the places that a gap in the log may have hidden.
func (r *Replica) onHeld(from process.ID, m *Held, out *process.Output) {
	if !r.rebuild.active || m.Life != r.life {
		return
	}
	r.onRing(&m.Ring, out)
	for _, p := range m.Places {
		if r.owns(p) {
			r.holding(p)
		}
	}
	r.rebuild.notified = roster.Union(r.rebuild.notified, []process.ID{from})
}

// mayCompare reports whether this node goes on with a comparison that another has begun. Until that node knows of the
// rebuild, the comparison may be from before the loss: see onRebuild.
func (r *Replica) mayCompare(with process.ID, out *process.Output) bool {
	if !r.rebuild.active || slices.Contains(r.rebuild.notified, with) {
		return true
	}
	r.notify(with, out) // It may be no member any more.
	return false
}

// answerGet returns what this node knows of a key. From an incomplete place it is a Done instead of a Got, which a
// release without rebuilds ignores in a read, and so does not count either.
func (r *Replica) answerGet(id Question, k *key) process.Msg {
	o := r.load(k).Object
	if r.incomplete(k.place) {
		return &Done{ID: id, Object: o}
	}
	return &Got{id, o}
}

// allOwnersAnswered reports whether a read has all that any owner knows. Incomplete answers then count, because no
// further answer could add what they lack.
func (c *call) allOwnersAnswered() bool {
	owners := 0
	for i := range c.replies {
		if x := &c.replies[i]; x.node == x.owner && x.state >= early {
			owners++
		}
	}
	return owners == c.owners.all
}

// errIncomplete explains a read that lacks answers because some did not count.
const errIncomplete = "a replica of the key is being rebuilt after disk damage, and too few others answered: " +
	"start or remove the members that are down"

func (b *rebuild) append(to []byte) []byte {
	return append(roster.AppendIDs(to, b.notified), wire.Flag(b.all, 1))
}

// A Rebuild is the progress of a node's recovery from disk damage. Its lists of partitions ascend. Damaged and
// LostHints cover only the damage that was found at this start.
type Rebuild struct {
	Began   bool         // this start began or continued a rebuild
	All     bool         // of all partitions, because the log had a gap or the node has restarted meanwhile
	Awaited []process.ID // the members that it waits for
	Damaged []int        // the partitions whose records were incomplete
	// Unrecovered are the damaged partitions that had seen writes which no other owner could supply.
	Unrecovered []int
	LostHints   int64
}

// Rebuild returns the progress of the latest rebuild.
func (r *Replica) Rebuild() Rebuild {
	b := &r.rebuild
	s := Rebuild{Began: b.began, All: b.beganAll, Awaited: r.awaitedSources(), LostHints: b.lostHints}
	for i := range r.places {
		h := &r.places[i]
		if h.damaged {
			s.Damaged = append(s.Damaged, h.place.partition())
		}
		if r.owns(h.place) && !r.incomplete(h.place) && !h.seen.Covers(&h.dropped) {
			s.Unrecovered = append(s.Unrecovered, h.place.partition())
		}
	}
	s.Damaged, s.Unrecovered = slices.Compact(s.Damaged), slices.Compact(s.Unrecovered)
	return s
}
