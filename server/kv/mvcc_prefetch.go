package kv

import (
	"bytes"
	"slices"
	"sync"

	"althing/process"
)

const (
	// aheadReaders is how many heads are read simultaneously: enough to keep a solid state disk busy.
	aheadReaders = 16
	// aheadKeys is the least number of keys for which a further reader is worth its goroutine and its iterator.
	aheadKeys = 8
)

// readAhead reads the heads that the rest of the batch is likely to need. One after the other, a store that is larger
// than the memory would wait for the disk once for each put. Nothing depends on it but time: lookup reads what is
// left out, and meets each error again.
func (w *writer) readAhead(es []process.Entry) {
	var keys [][]byte
	want := func(key []byte) {
		if _, known := w.s.heads.find(key); !known {
			keys = append(keys, key)
		}
	}
	for i := range es {
		if q := &es[i].Req; q.Kind == process.Command {
			encodedHeads(q.Cmd, want)
		}
	}
	slices.SortFunc(keys, bytes.Compare) // neighbours share blocks
	keys = slices.CompactFunc(keys, bytes.Equal)
	readers := min(aheadReaders, len(keys)/aheadKeys)
	if readers < 2 {
		return
	}
	shares := slices.Collect(slices.Chunk(keys, (len(keys)+readers-1)/readers))
	found := make([][]head, len(shares))
	var work sync.WaitGroup
	for i, share := range shares {
		work.Go(func() { found[i] = w.readHeads(share) })
	}
	work.Wait()
	for i, share := range shares {
		for j, h := range found[i] {
			w.s.heads.put(share[j], h)
		}
	}
}

// readHeads returns the heads of the keys, up to the first that cannot be read.
func (w *writer) readHeads(keys [][]byte) []head {
	r, err := w.newHeadReader()
	if err != nil {
		return nil
	}
	defer r.it.Close()
	found := make([]head, 0, len(keys))
	for _, key := range keys {
		h, err := r.read(key)
		if err != nil {
			break
		}
		found = append(found, h)
	}
	return found
}

// encodedHeads is neededHeads for a command that is not decoded.
func encodedHeads(cmd []byte, want func(key []byte)) {
	var p Put
	if DecodePut(cmd, &p) {
		want(p.Key)
	} else if c, err := Decode(cmd); err == nil {
		neededHeads(c, want)
	}
}

// neededHeads names the single keys that a command compares or may change.
func neededHeads(c Command, want func(key []byte)) {
	switch c := c.(type) {
	case *Put:
		want(c.Key)
	case *DeleteRange:
		if len(c.End) == 0 {
			want(c.Key)
		}
	case *Txn:
		for i := range c.Compare {
			if len(c.Compare[i].End) == 0 {
				want(c.Compare[i].Key)
			}
		}
		for _, branch := range [][]Op{c.Then, c.Else} {
			for _, op := range branch {
				neededHeads(op, want)
			}
		}
	case *As:
		neededHeads(c.Command, want)
	case *Signed:
		if inner, err := c.inner(); err == nil {
			neededHeads(inner, want)
		}
	case *Batch:
		for _, one := range c.Commands {
			neededHeads(one, want)
		}
	case *Steps:
		for i := range c.Steps {
			if step, err := Decode(c.Steps[i].Command); err == nil {
				if write, ok := step.(*Write); ok {
					neededHeads(write.Command, want)
				}
			}
		}
	}
}
