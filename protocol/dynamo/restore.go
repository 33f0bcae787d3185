package dynamo

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/hlc"
)

// A Restorer turns the chunks of a backup into the records and the state with which a node of a new cluster begins.
// The zero value is ready for the first chunk.
//
// Every founder begins with all keys, and hands off the places that it does not own, like a former owner. So a restore
// does not depend on the ring. Writes keep their dots, and so a token of the old cluster replaces what its client saw
// and nothing else.
type Restorer struct {
	places map[place]*restoredPlace
	last   string       // record
	latest clock.Hybrid // of all versions
}

type restoredPlace struct {
	holding
	highest map[uint64]uint64 // number of each actor
}

var errChunk = errors.New("dynamo: a chunk of the backup is malformed")

// Add returns the records of the next chunk.
func (s *Restorer) Add(chunk []byte) (records []process.Record, err error) {
	err = s.read(chunk, func(k *key, o *Object) {
		e := entry{Object: *o}
		records = append(records, process.Record{Key: k.record(), Value: e.append(e.room())})
	})
	return records, err
}

// Check is Add for a reader that only wants the number of keys that have a value.
func (s *Restorer) Check(chunk []byte) (keys int, err error) {
	err = s.read(chunk, func(k *key, o *Object) {
		if o.shows(k.Content, 0) {
			keys++
		}
	})
	return keys, err
}

func (s *Restorer) read(chunk []byte, each func(*key, *Object)) error {
	d := &wire.Decoder{B: chunk}
	p, seen := where(d), context(d)
	if d.Bad || p.partition() >= Partitions {
		return errChunk
	}
	h := s.place(p)
	for _, last := range lastDots(&seen) {
		h.highest[last.Actor] = max(h.highest[last.Actor], last.Seq)
	}
	for len(d.B) > 0 {
		name, o := string(d.Bytes()), Object{Versions: versions(d)}
		k, err := parseKey(name, Partitions)
		if d.Bad || err != nil || k.place != p || len(o.Versions) == 0 || k.record() <= s.last {
			return fmt.Errorf("%w at the key %.80q", errChunk, name)
		}
		for _, v := range o.Versions {
			h.highest[v.Dot.Actor] = max(h.highest[v.Dot.Actor], v.Dot.Seq)
		}
		s.last, s.latest = k.record(), max(s.latest, o.latest())
		h.mix(k.leaf, digest(name, o.Versions))
		each(&k, &o)
	}
	return nil
}

func (s *Restorer) place(p place) *restoredPlace {
	if s.places == nil {
		s.places = make(map[place]*restoredPlace)
	}
	if s.places[p] == nil {
		s.places[p] = &restoredPlace{holding{place: p}, make(map[uint64]uint64)}
	}
	return s.places[p]
}

// lastDots returns the last dot of each span of a context.
func lastDots(c *crdt.Context) (all []clock.Dot) {
	b, _ := c.MarshalBinary() // never fails
	d := &wire.Decoder{B: b}
	for range d.Count(3) {
		all = append(all, clock.Dot{Actor: d.Uint(), Seq: d.Uint() + d.Uint()})
	}
	return all
}

// closedSeen returns all writes of the place up to the highest of each actor. Those in the gaps count as replaced,
// which is safe because no node of the new cluster has them.
func (h *restoredPlace) closedSeen() (seen crdt.Context) {
	b := wire.AppendUints(nil, uint64(len(h.highest)))
	for _, actor := range slices.Sorted(maps.Keys(h.highest)) {
		b = wire.AppendUints(b, actor, 1, h.highest[actor]-1)
	}
	if err := seen.UnmarshalBinary(b); err != nil {
		panic("dynamo: a version vector is no context: " + err.Error())
	}
	return seen
}

// firstLife returns the count of starts with which the founders begin: the start of the longest run of counts that no
// actor of the backup has. The new nodes have the IDs of the old ones, and the salt is not a part of the actors of data
// types (see fresh), so only this count keeps a new change of a counter or a set from passing for an old one.
func (s *Restorer) firstLife() (first uint64) {
	const counts = 1 << 16
	used := []uint64{counts}
	for _, p := range slices.Sorted(maps.Keys(s.places)) {
		for _, actor := range slices.Sorted(maps.Keys(s.places[p].highest)) {
			used = append(used, actor>>16%counts)
		}
	}
	slices.Sort(used)
	var from, longest uint64
	for _, count := range slices.Compact(used) {
		if count-from > longest {
			first, longest = from, count-from
		}
		from = count + 1
	}
	return first
}

// Protocol returns p, which is a result of Salted, for the first start of a node that has all records. Its New must not
// be called before the last Add. now is the time since 1970.
func (s *Restorer) Protocol(p process.Protocol, now time.Duration) process.Protocol {
	blank := p.New
	p.New = func(c process.Config) process.Process {
		r := blank(c).(*Replica)
		for _, p := range slices.Sorted(maps.Keys(s.places)) {
			h := s.places[p].clone()
			h.seen = s.places[p].closedSeen()
			r.places = append(r.places, h)
		}
		r.life, r.clock = s.firstLife(), hlc.Clock{}
		r.clock.Witness(s.latest, now) // A new write wins over all old ones, even if the old clocks were ahead.
		r.retainUntil = now + retainElections*r.cfg.Election.Min
		r.since = r.cfg.Trailing // The start saves a State.
		return r
	}
	return p
}

// retainElections is how long restored nodes keep all keys, in spans of Config.Election.Min.
const retainElections = 30

// retainsRestored reports whether this node still keeps the restored places that it does not own. It does so until all
// members have been up for a while, or it restarts. Only then have they published their zones, which changes the
// owners, and a new owner must not have to fetch its keys first. Every tick calls it, to notice members that are down.
func (r *Replica) retainsRestored() bool {
	if r.retainUntil != 0 && slices.ContainsFunc(r.peers, func(p peer) bool { return !r.up(p.id) }) {
		r.retainUntil = r.now + retainElections*r.cfg.Election.Min
	}
	if r.retainUntil != 0 && r.now >= r.retainUntil {
		r.retainUntil = 0
		for i := range r.places {
			r.places[i].left = nil // Only the end of a comparison erases a place.
		}
		r.hasten()
	}
	return r.retainUntil != 0
}
