package pnyx

import (
	"errors"
	"slices"
	"strings"

	"althing/internal/wire"
)

// chunkBytes is the size at which a chunk of a backup ends.
const chunkBytes = 256 << 10

// Frontier describes the transactions that this replica has finished, for Reached of another.
func (r *Replica) Frontier() []byte {
	lines := slices.DeleteFunc(slices.Clone(r.lines), func(l line) bool { return !r.group.Has(l.by) })
	b := wire.AppendUints(nil, uint64(len(lines)))
	for _, l := range lines {
		b = wire.AppendUints(wire.AppendUints(b, uint64(l.by), l.upto, uint64(len(l.beyond))), l.beyond...)
	}
	return b
}

// Reached reports whether this replica has finished all transactions of a Frontier. A Byzantine member may have sent
// it, so the caller must bound its size. A replica has finished all of the eras before its own, and a joiner nothing.
func (r *Replica) Reached(frontier []byte) bool {
	d := &wire.Decoder{B: frontier}
	lines := d.Count(3)
	fits := func(c *Configuration) bool { return lines <= len(c.Voters) }
	for d.Require(slices.ContainsFunc(r.chain, fits)); lines > 0 && !d.Bad; lines-- {
		by, own := d.Uint(), &line{}
		if i := slices.IndexFunc(r.lines, func(l line) bool { return uint64(l.by) == by }); i >= 0 {
			own = &r.lines[i]
		}
		upto := d.Uint()
		ended := upto < origin(r.era)
		d.Require(ended || upto <= own.upto)
		for n := d.Count(1); n > 0 && !d.Bad; n-- {
			d.Require(own.outcome(d.Uint()) != unfinished || ended)
		}
	}
	return d.Done()
}

// Chunks sorts the items, and calls put with each chunk of their backup: the key, value and version of some items.
func Chunks(items []Item, put func(chunk []byte) error) error {
	slices.SortFunc(items, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	var chunk []byte
	for i, x := range items {
		chunk = wire.AppendUints(wire.AppendBytes(wire.AppendString(chunk, x.Key), x.Value), x.Version)
		if len(chunk) < chunkBytes && i < len(items)-1 {
			continue
		}
		if err := put(chunk); err != nil {
			return err
		}
		chunk = nil
	}
	return nil
}

// A ChunkReader reads what Chunks wrote. The zero value is ready for the first chunk.
type ChunkReader struct{ last string }

// Read returns the items of the next chunk, which they share.
func (c *ChunkReader) Read(chunk []byte) (items []Item, err error) {
	for d := (&wire.Decoder{B: chunk}); len(d.B) > 0; {
		x := Item{string(d.Bytes()), d.Bytes(), d.Uint()}
		if d.Bad || x.Key <= c.last || len(x.Key) > maxKey || x.Version == 0 {
			return nil, errors.New("pnyx: a chunk of the backup is malformed")
		}
		items, c.last = append(items, x), x.Key
	}
	return items, nil
}
