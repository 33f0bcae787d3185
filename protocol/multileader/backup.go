package multileader

import (
	"errors"
	"maps"
	"slices"

	"althing/clock"
	"althing/internal/wire"
	"althing/process"
)

// chunkBytes is the size at which a chunk of a backup ends.
const chunkBytes = 256 << 10

// Frontier describes the writes that this replica has, for Reached of another.
func (r *Replica) Frontier() []byte { return appendDots([]byte{tagHave}, r.seen) }

// Reached reports whether this replica has all writes of a Frontier.
func (r *Replica) Reached(frontier []byte) bool {
	d := &wire.Decoder{B: frontier}
	d.Require(d.Byte() == tagHave)
	seen := version(d)
	return d.Done() && covers(r.seen, seen)
}

// A Backup is the data of a replica at one moment. Its chunks are States with ascending keys.
type Backup struct {
	seen    clock.Version
	members []process.ID
	keys    map[string][]Version
}

// Backup returns the current data, which later steps do not change. It shares the values.
func (r *Replica) Backup() *Backup {
	return &Backup{r.seen, slices.Clone(r.group.Members), maps.Clone(r.keys)}
}

// Chunks calls put with each chunk, and returns the number of keys that have a value.
func (b *Backup) Chunks(put func(chunk []byte) error) (keys int, err error) {
	s, size := &State{Seen: b.seen, Members: b.members}, 0
	flush := func() error {
		chunk, _ := s.AppendBinary(nil) // never fails
		s.Items, size = s.Items[:0], 0
		return put(chunk)
	}
	for _, key := range slices.Sorted(maps.Keys(b.keys)) {
		versions := b.keys[key]
		s.Items = append(s.Items, Item{key, versions})
		if hasValue(versions) {
			keys++
		}
		for _, v := range versions {
			size += len(key) + len(v.Value) + overhead
		}
		if size < chunkBytes {
			continue
		}
		if err := flush(); err != nil {
			return 0, err
		}
	}
	return keys, flush()
}

// hasValue reports whether a key has not been deleted, by writing the empty value.
func hasValue(versions []Version) bool {
	return slices.ContainsFunc(versions, func(v Version) bool { return len(v.Value) > 0 })
}

// A Restorer turns the chunks of a Backup into the data with which the replicas of a new group begin. The zero value is
// ready for the first chunk.
type Restorer struct {
	state State
	last  string // key
}

var errChunk = errors.New("multileader: a chunk of the backup is malformed")

// Add takes the next chunk, and shares it.
func (s *Restorer) Add(chunk []byte) error {
	items, err := s.read(chunk)
	s.state.Items = append(s.state.Items, items...)
	return err
}

// Check is Add for a reader that only wants the number of keys that have a value.
func (s *Restorer) Check(chunk []byte) (keys int, err error) {
	items, err := s.read(chunk)
	for i := range items {
		if hasValue(items[i].Versions) {
			keys++
		}
	}
	return keys, err
}

func (s *Restorer) read(chunk []byte) ([]Item, error) {
	m, _ := Decode(chunk)
	part, ok := m.(*State)
	if !ok {
		return nil, errChunk
	}
	for _, it := range part.Items {
		unseen := func(v Version) bool { return !part.Seen.Covers(v.Dot) }
		if it.Key <= s.last || slices.ContainsFunc(it.Versions, unseen) {
			return nil, errChunk
		}
		s.last = it.Key
	}
	s.state.Seen, s.state.Members = s.state.Seen.Merge(part.Seen), part.Members
	return part.Items, nil
}

// Protocol returns p for the first start of a founder; all founders must give the same arguments.
//
// The new replicas, also those that join later, have the IDs of the old ones, which went on writing after the backup.
// So each skips gap numbers. Otherwise the token of a client of the old group would cover new writes, and replace them
// unseen.
func (s *Restorer) Protocol(p process.Protocol, founders []process.ID, gap uint64) process.Protocol {
	var skipped clock.Version
	skip := func(actor uint64) {
		skipped = skipped.Merge(clock.Version{{Actor: actor, Seq: s.state.Seen.At(actor) + gap}})
	}
	for _, d := range s.state.Seen {
		skip(d.Actor)
	}
	for _, id := range slices.Concat(founders, s.state.Members) {
		skip(uint64(id))
	}
	blank := p.New
	p.New = func(c process.Config) process.Process {
		r := blank(c).(*Replica)
		r.join(&State{Seen: skipped, Items: s.state.Items}) // The start saves a State, because it founds the group.
		return r
	}
	return p
}
