package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/dynamo"
)

const (
	// listBytes is how much is read at a time to list keys, and listMost how many keys one node returns.
	listBytes = 1 << 20
	listMost  = 10_000
	// listTimeout bounds the wait for an unresponsive node.
	listTimeout = 10 * time.Second
)

// A page is what one node knows of the keys from a leaf on, up to the leaf next; 0: there are no more.
type page struct {
	keys   []string // with the leaf of each
	leaves []uint64
	next   uint64
}

// Keys implements Store. All nodes are asked, for any of them may have a key that others do not have yet.
func (l *Local) Keys(ctx context.Context, prefix string, cursor uint64, limit int) ([]string, uint64, error) {
	return l.keys(ctx, prefix, cursor, limit, false)
}

// keysOfAll is Keys, but fails unless every node answers.
func (l *Local) keysOfAll(ctx context.Context, prefix string, cursor uint64, limit int) ([]string, uint64, error) {
	return l.keys(ctx, prefix, cursor, limit, true)
}

func (l *Local) keys(ctx context.Context, prefix string, cursor uint64, limit int, all bool) ([]string, uint64, error) {
	if l.text {
		return nil, 0, &Refusal{Why: Invalid, Text: "only members with --protocol=dynamo list keys"}
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	limit = min(max(1, limit), listMost)
	question := wire.AppendUints(wire.AppendString([]byte{askKeys}, prefix), cursor, uint64(limit))
	var work sync.WaitGroup
	var mu sync.Mutex
	var pages []page
	var own error
	take := func(p page, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			pages = append(pages, p)
		}
	}
	members := l.members()
	for _, id := range members {
		work.Go(func() {
			if id == l.self {
				p, err := l.page(ctx, prefix, cursor, limit)
				own = err
				take(p, err)
				return
			}
			b, err := l.data.Ask(ctx, id, question)
			var p page
			if err == nil {
				p, err = parsePage(b)
			}
			take(p, err)
		})
	}
	work.Wait()
	if own != nil {
		return nil, 0, explain(own)
	}
	if all && len(pages) < len(members) {
		return nil, 0, &Refusal{Why: Busy, Text: fmt.Sprintf("only %d of %d members have listed their keys: try again",
			len(pages), len(members))}
	}
	keys, next := mergePages(pages)
	return keys, next, nil
}

// mergePages returns the keys of the leaves that all pages have to the end.
func mergePages(pages []page) (keys []string, next uint64) {
	for _, p := range pages {
		if p.next != 0 && (next == 0 || p.next < next) {
			next = p.next
		}
	}
	all := make(map[string]uint64)
	for _, p := range pages {
		for i, key := range p.keys {
			if next == 0 || p.leaves[i] < next {
				all[key] = p.leaves[i]
			}
		}
	}
	keys = slices.Sorted(maps.Keys(all))
	slices.SortStableFunc(keys, func(a, b string) int { return int(int64(all[a]) - int64(all[b])) })
	return keys, next
}

// page lists what this node has, and has not handed off.
func (l *Local) page(ctx context.Context, prefix string, cursor uint64, limit int) (p page, err error) {
	var stale dynamo.Places
	if err := l.data.Inspect(func(p process.Process) {
		if d, ok := p.(*dynamo.Replica); ok {
			stale = d.HandedOff()
		}
	}); err != nil {
		return page{}, err
	}
	r := dynamo.From(cursor)
	for last := uint64(0); ; {
		r.Bytes = listBytes
		records, rest, err := l.data.Scan(ctx, r)
		if err != nil {
			return page{}, err
		}
		for i := range records {
			name, leaf, ok := dynamo.Listed(&records[i], dynamo.InstantOf(l.Now()))
			if leaf != last && len(p.keys) >= limit {
				p.next = leaf
				return p, nil
			}
			if last = leaf; ok && strings.HasPrefix(name, prefix) && !stale.Has(leaf) {
				p.keys, p.leaves = append(p.keys, name), append(p.leaves, leaf)
			}
		}
		if r = rest; r.From >= r.To {
			return p, nil
		}
	}
}

// answerKeys returns the page that another member asks for.
func (l *Local) answerKeys(ctx context.Context, d *wire.Decoder) []byte {
	prefix, cursor, limit := string(d.Bytes()), d.Uint(), d.Uint()
	if !d.Done() || limit > listMost {
		return nil
	}
	p, err := l.page(ctx, prefix, cursor, int(limit))
	if err != nil {
		return nil
	}
	b := wire.AppendUints(nil, p.next, uint64(len(p.keys)))
	for i := range p.keys {
		b = wire.AppendUints(wire.AppendString(b, p.keys[i]), p.leaves[i])
	}
	return b
}

func parsePage(b []byte) (p page, err error) {
	d := wire.Decoder{B: b}
	p.next = d.Uint()
	for range d.Count(2) {
		p.keys, p.leaves = append(p.keys, string(d.Bytes())), append(p.leaves, d.Uint())
	}
	if !d.Done() {
		return page{}, errors.New("objects: not a list of keys")
	}
	return p, nil
}
