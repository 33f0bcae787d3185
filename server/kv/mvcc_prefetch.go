package kv

import (
	"bytes"
	"slices"
	"sync"

	"althing/process"
)

const (
	// prefetchReaders is the number of concurrent reads: enough to keep an SSD busy.
	prefetchReaders = 16
	// minPrefetchKeys is the least number of keys for which a further reader is worth its goroutine and its iterator.
	minPrefetchKeys = 8
)

// prefetch concurrently reads the key metadata that the rest of the batch is likely to need. Otherwise a store that
// exceeds memory would wait for the disk once per put. It is only an optimization: lookup reads what is missing, and
// encounters any error again.
func (w *applyBatch) prefetch(es []process.Entry) {
	var keys [][]byte
	want := func(key []byte) {
		if _, known := w.s.keyCache.find(key); !known {
			keys = append(keys, key)
		}
	}
	for i := range es {
		if q := &es[i].Req; q.Kind == process.Command {
			keysOfEncoded(q.Cmd, want)
		}
	}
	slices.SortFunc(keys, bytes.Compare) // neighbours share blocks
	keys = slices.CompactFunc(keys, bytes.Equal)
	readers := min(prefetchReaders, len(keys)/minPrefetchKeys)
	if readers < 2 {
		return
	}
	shares := slices.Collect(slices.Chunk(keys, (len(keys)+readers-1)/readers))
	found := make([][]keyMetadata, len(shares))
	var work sync.WaitGroup
	for i, share := range shares {
		work.Go(func() { found[i] = w.readKeyMetas(share) })
	}
	work.Wait()
	for i, share := range shares {
		for j, h := range found[i] {
			w.s.keyCache.put(share[j], h)
		}
	}
}

// readKeyMetas returns the metadata of the keys, up to the first that cannot be read.
func (w *applyBatch) readKeyMetas(keys [][]byte) []keyMetadata {
	r, err := w.newKeyMetaReader()
	if err != nil {
		return nil
	}
	defer r.it.Close()
	found := make([]keyMetadata, 0, len(keys))
	for _, key := range keys {
		h, err := r.read(key)
		if err != nil {
			break
		}
		found = append(found, h)
	}
	return found
}

// keysOfEncoded is keysOf for an encoded command.
func keysOfEncoded(cmd []byte, want func(key []byte)) {
	var p Put
	if DecodePut(cmd, &p) {
		want(p.Key)
	} else if c, err := Decode(cmd); err == nil {
		keysOf(c, want)
	}
}

// keysOf calls want with each single key that a command compares or may change.
func keysOf(c Command, want func(key []byte)) {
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
				keysOf(op, want)
			}
		}
	case *As:
		keysOf(c.Command, want)
	case *Signed:
		if inner, err := c.inner(); err == nil {
			keysOf(inner, want)
		}
	case *Batch:
		for _, one := range c.Commands {
			keysOf(one, want)
		}
	case *Steps:
		for i := range c.Steps {
			if step, err := Decode(c.Steps[i].Command); err == nil {
				if write, ok := step.(*Write); ok {
					keysOf(write.Command, want)
				}
			}
		}
	}
}
