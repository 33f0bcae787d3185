package dynamo

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/roster"
)

// A Report is what operators look at: metrics, and the progress of changes of the members.
type Report struct {
	Places   int          // that this node owns and holds
	Leaving  int          // that it no longer owns, and that not all owners have yet
	Hints    int64        // keys that it keeps for owners
	Deleted  int64        // deleted keys that it still remembers one by one
	Requests int          // under way
	Down     []process.ID // members that do not answer
	Sending  int          // places that it owns, and still has to compare with a new owner
	Awaited  int          // members that are up, and have yet to send it the places that it has newly come to own
	// Bootstrapping says that any member has yet to, whether it is up or not.
	Bootstrapping bool
	// Restored says that it has started from a backup, and still holds all of its keys.
	Restored bool
	// Zoning is a digest of the zones and placements that it knows; 0 if there are none.
	Zoning uint64
	// Rebuilding says that it has lost records to disk damage, and has not fetched all from the other members yet.
	Rebuilding bool
	// Ahead is how far in the future a recently seen timestamp is, if that is more than MaxClockOffset.
	Ahead time.Duration
	Counts
}

// Counts are what has happened since the start. They do not influence the process.
type Counts struct {
	Siblings    uint64 // reads that showed several values
	Repairs     uint64 // copies that a read brought up to date
	Comparisons uint64 // places that were compared to the end
	Exchanged   uint64 // keys that differed
	HandedOver  uint64 // hints that their owners took

	SiblingWarnings uint64 // writes and merges that made the siblings of a key grow beyond half of a limit
	LastWarning     SiblingWarning
}

// Report returns a summary of the node.
func (r *Replica) Report() Report {
	s := Report{Requests: len(r.calls), Rebuilding: r.fetching(), Ahead: r.ahead(), Counts: r.counts}
	s.Bootstrapping, s.Restored, s.Zoning = r.boot.active(), r.now < r.retainUntil, r.ring.digest>>digestShift
	for i := range r.places {
		h := &r.places[i]
		s.Hints += h.hints
		s.Deleted += h.empty
		switch {
		case r.owns(h.place):
			s.Places++
			if slices.ContainsFunc(r.peers, func(p peer) bool { return p.waits && r.unsent(h, p.id) }) {
				s.Sending++
			}
		case r.whole(h.place) && len(r.ring.owners(h.place)) > 0: // A restored place may wait for its placement.
			s.Leaving++
		}
	}
	for _, p := range r.peers {
		if !r.up(p.id) {
			s.Down = append(s.Down, p.id)
		} else if slices.Contains(r.boot.awaited, p.id) {
			s.Awaited++
		}
	}
	return s
}

// Ring returns the members and their zones, as this node knows them.
func (r *Replica) Ring() Ring { return *r.members() }

// A Move is a copy of a partition that another node is to have.
type Move struct {
	Partition int
	From, To  process.ID // From is 0 if the cluster had fewer nodes than copies, To likewise
}

// Moves returns what a change of the members moves in a ring without zones, for keys with so many copies.
func Moves(before, after []process.ID, partitions, copies int) []Move {
	return new(Zoning).Moves(before, after, partitions, copies)
}

// Moves returns what a change of the members moves under this zoning, for keys with so many copies.
func (z *Zoning) Moves(before, after []process.ID, partitions, copies int) []Move {
	var all []Move
	old := newTopology(partitions, roster.Union(before, nil), *z).walks
	now := newTopology(partitions, roster.Union(after, nil), *z).walks
	for i := range partitions {
		p := place(i<<8 | copies)
		was, is := old.owners(p), now.owners(p)
		gone := slices.DeleteFunc(slices.Clone(was), func(id process.ID) bool { return slices.Contains(is, id) })
		come := slices.DeleteFunc(slices.Clone(is), func(id process.ID) bool { return slices.Contains(was, id) })
		for j := range max(len(gone), len(come)) {
			m := Move{Partition: i}
			if j < len(gone) {
				m.From = gone[j]
			}
			if j < len(come) {
				m.To = come[j]
			}
			all = append(all, m)
		}
	}
	return all
}
