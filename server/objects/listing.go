package objects

import (
	"context"
	"fmt"
	"slices"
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
	// keyPageWireVersion is the first wire version that knows askKeyPage.
	keyPageWireVersion = 10
)

// Keys implements Store. All nodes are asked, for any of them may have a key that others do not have yet.
func (l *Local) Keys(ctx context.Context, prefix string, cursor uint64, limit int) ([]string, uint64, error) {
	return l.keys(ctx, prefix, cursor, limit, false)
}

// keysOfAll is Keys, but fails unless every node answers.
func (l *Local) keysOfAll(ctx context.Context, prefix string, cursor uint64, limit int) ([]string, uint64, error) {
	if l.UsesExpiry() && !l.clockConfirmed() { // By a fast clock, a bucket with live keys would seem to be empty.
		return nil, 0, &Refusal{Why: Busy, Text: "most members have yet to confirm the clock of this one: try again"}
	}
	return l.keys(ctx, prefix, cursor, limit, true)
}

func (l *Local) keys(ctx context.Context, prefix string, cursor uint64, limit int, all bool) ([]string, uint64, error) {
	if l.text {
		return nil, 0, &Refusal{Why: Invalid, Text: "only members with --protocol=dynamo list keys"}
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	q := dynamo.KeyQuery{Prefix: prefix, Cursor: cursor, Limit: min(max(1, limit), listMost),
		Now: dynamo.InstantOf(l.Now())}
	members := l.members()
	pages := make([]*dynamo.KeyPage, len(members))
	var work sync.WaitGroup
	var own error
	for i, id := range members {
		work.Go(func() {
			if id == l.self {
				pages[i], own = l.page(ctx, q)
			} else {
				pages[i] = l.pageOf(ctx, id, q)
			}
		})
	}
	work.Wait()
	if own != nil {
		return nil, 0, explain(own)
	}
	pages = slices.DeleteFunc(pages, func(p *dynamo.KeyPage) bool { return p == nil })
	if all && len(pages) < len(members) {
		return nil, 0, &Refusal{Why: Busy, Text: fmt.Sprintf("only %d of %d members have listed their keys: try again",
			len(pages), len(members))}
	}
	keys, next := dynamo.MergeKeys(pages)
	return keys, next, nil
}

// pageOf returns the page of another member, or nil if that does not answer.
func (l *Local) pageOf(ctx context.Context, id process.ID, q dynamo.KeyQuery) *dynamo.KeyPage {
	question := wire.AppendUints(wire.AppendString([]byte{askKeys}, q.Prefix), q.Cursor, uint64(q.Limit))
	if l.data.PeerWireVersion(id) >= keyPageWireVersion {
		question[0] = askKeyPage
		question = wire.AppendUints(question, uint64(q.Now))
	}
	p := new(dynamo.KeyPage)
	if b, err := l.data.Ask(ctx, id, question); err != nil || p.UnmarshalBinary(b) != nil {
		return nil
	}
	return p
}

// answerKeys returns the page that another member asks for with askKeys or askKeyPage.
func (l *Local) answerKeys(ctx context.Context, kind byte, d *wire.Decoder) []byte {
	prefix, cursor, limit, now := string(d.Bytes()), d.Uint(), d.Uint(), dynamo.InstantOf(l.Now())
	if kind == askKeyPage {
		now = dynamo.Instant(d.Uint())
	}
	if !d.Done() || limit > listMost || l.text {
		return nil
	}
	p, err := l.page(ctx, dynamo.KeyQuery{Prefix: prefix, Cursor: cursor, Limit: int(limit), Now: now})
	if err != nil {
		return nil
	}
	if kind != askKeyPage {
		return p.AppendNames(nil)
	}
	b, _ := p.AppendBinary(nil) // never fails
	return b
}

// page returns the page of this node.
func (l *Local) page(ctx context.Context, q dynamo.KeyQuery) (page *dynamo.KeyPage, err error) {
	if err := l.data.Inspect(func(p process.Process) { page = p.(*dynamo.Replica).BeginKeys(q) }); err != nil {
		return nil, err
	}
	for r, more := dynamo.From(q.Cursor), true; more && r.From < r.To; {
		var records []process.Record
		r.Bytes = listBytes
		if records, r, err = l.data.Scan(ctx, r); err != nil {
			return nil, err
		}
		more = page.Add(records)
	}
	if err := l.data.Inspect(func(p process.Process) { p.(*dynamo.Replica).EndKeys(page) }); err != nil {
		return nil, err
	}
	return page, nil
}
