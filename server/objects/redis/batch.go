package redis

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

const (
	// maxFan is how many keys of one request are accessed concurrently.
	maxFan = 32
	// maxChanges is how many changes of one command go into a write, outside transactions. Larger ones would delay
	// other requests.
	maxChanges = 1000
	// maxBatch bounds the steps and the changes of an atomic write, and maxBatchBytes the size of these changes. They
	// are limits of the store.
	maxBatch, maxBatchBytes = 1 << 12, 1 << 20
)

// A batch is all operations of a request on one key, in order.
type batch struct {
	key    []byte
	ops    []*operation
	steps  []dynamo.Step // of all operations
	writes bool
	atomic bool  // It is part of a transaction, and must not be split.
	err    error // unless nil, the outcome of all operations
}

// groupByKey returns a batch for each key.
func groupByKey(ops []*operation) (all []*batch) {
	index := map[string]*batch{}
	for _, op := range ops {
		b := index[string(op.key)]
		if b == nil {
			b = &batch{key: op.key}
			if all = append(all, b); len(ops) > 1 {
				index[string(op.key)] = b
			}
		}
		b.ops, b.steps = append(b.ops, op), append(b.steps, op.steps...)
		b.writes = b.writes || slices.ContainsFunc(op.steps, func(s dynamo.Step) bool { return len(s.Changes) > 0 })
	}
	return all
}

// fits reports whether the store takes the batch as one command.
func (b *batch) fits() bool {
	changes, size := 0, 0
	for _, step := range b.steps {
		changes += len(step.Changes)
		for _, x := range step.Changes {
			size += x.Size()
		}
	}
	return !b.writes || len(b.steps) <= maxBatch && changes <= maxBatch && size <= maxBatchBytes
}

// view returns the union of the views of all steps.
func (b *batch) view() dynamo.View {
	v := only()
	for _, step := range b.steps {
		if !step.View.Partial {
			return everything
		}
		v.Names = append(v.Names, step.View.Names...)
	}
	if len(v.Names) > maxBatch { // The whole key is likely to be smaller than the list.
		return everything
	}
	return v
}

// settle gives all operations the same outcome.
func (b *batch) settle(e *entry, err error) {
	b.err = err
	for _, op := range b.ops {
		op.entry, op.err = e, err
	}
}

// refused reports whether the store has refused the batch as a whole. A single step that is invalid, such as one for
// another type, is only the error of its command.
func (b *batch) refused() bool {
	return unavailable(b.err) || b.writes && len(b.steps) > 1 && refusedOutright(b.err)
}

// submit executes batches, fan of them at a time, and gives each operation its outcome.
func (s *Server) submit(batches []*batch, fan int) {
	var size atomic.Int64 // of the values that were read
	each(len(batches), fan, func(i int) {
		b, full := batches[i], size.Load() > maxOutput
		switch {
		case !b.writes && full:
			b.settle(nil, errReplySize)
		case full && b.returnsData(): // Its write could destroy a value that the reply has no room for.
			b.settle(nil, partialError{errReplySize})
		case !b.writes:
			b.settle(s.read(b.key, b.view()))
		case len(b.steps) == 1:
			b.settle(s.write(b.key, b.steps[0], b.atomic))
		default:
			s.writeBatch(b)
		}
		size.Add(int64(b.trim()))
	})
	markPartial(batches)
}

// returnsData reports whether some operation reads a value for its reply.
func (b *batch) returnsData() bool {
	return slices.ContainsFunc(b.ops, func(op *operation) bool { return !op.metadata && len(op.steps[0].Changes) == 0 })
}

// trim drops the data that no reply needs, and returns the size of the rest.
func (b *batch) trim() (size int) {
	var counted *entry // The operations of a read share one.
	for _, op := range b.ops {
		switch {
		case op.err != nil || len(op.steps[0].Changes) > 0:
		case op.metadata:
			op.entry = op.entry.withoutData()
		case op.entry != counted:
			counted = op.entry
			size += counted.size()
		}
	}
	return size
}

// markPartial replaces the errors that invite a client to repeat its request, if some of it may have taken effect.
func markPartial(batches []*batch) {
	applied := func(b *batch) bool {
		return b.writes && slices.ContainsFunc(b.ops, func(op *operation) bool { return !refusedOutright(op.err) })
	}
	if len(batches) == 1 || !slices.ContainsFunc(batches, applied) {
		return
	}
	for _, b := range batches {
		for _, op := range b.ops {
			if unavailable(op.err) {
				op.err = partialError{op.err}
			}
		}
	}
}

// each calls f for each index below n, on up to fan goroutines.
func each(n, fan int, f func(i int)) {
	if n == 1 {
		f(0)
		return
	}
	var workers sync.WaitGroup
	var next atomic.Int64
	for range min(n, fan) {
		workers.Go(func() {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				f(i - 1)
			}
		})
	}
	workers.Wait()
}

func (s *Server) read(key []byte, view dynamo.View) (*entry, error) {
	p := s.plan()
	a, err := s.do(&dynamo.Command{Verb: "get", Key: p.name(key), Quorums: p.read, View: view})
	if err != nil {
		return nil, err
	}
	return newEntry(a), nil
}

// readsFirst reports whether changes depend on earlier writes, or undo some. They must then follow all acknowledged
// writes, including those that the coordinator has missed, so it first reads from a quorum.
func readsFirst(changes []dynamo.Change) bool {
	for i := range changes {
		switch x := &changes[i]; x.Do {
		case dynamo.Add, dynamo.Increment:
		case dynamo.Assign: // A number resets a counter.
			if _, ok := parseInt(x.Value); ok {
				return true
			}
		case dynamo.Expire: // After an assignment, it is about the new value.
			if i == 0 {
				return true
			}
		default:
			return true
		}
	}
	return false
}

// write executes a single step. Unless it must be atomic, many changes become several writes.
func (s *Server) write(key []byte, step dynamo.Step, atomic bool) (e *entry, err error) {
	p := s.plan()
	c := dynamo.Command{Verb: "change", Key: p.name(key), Quorums: p.write, Recheck: p.recheck, Back: step.Back,
		View: step.View}
	if readsFirst(step.Changes) {
		c.Quorums = p.remove
	}
	size, changed := maxChanges, 0
	if atomic {
		size = maxBatch
	}
	for c.Changes = range slices.Chunk(step.Changes, size) {
		a, err := s.do(&c)
		if e != nil && refusedOutright(err) {
			return nil, partialError{err}
		}
		if err != nil {
			return nil, err
		}
		e = newEntry(a)
		changed += e.changed
	}
	e.changed = changed
	s.reapIfEmptied(key, &step, e)
	return e, nil
}

// writeBatch executes several steps as one write.
func (s *Server) writeBatch(b *batch) {
	p := s.plan()
	a, err := s.do(&dynamo.Command{Verb: "change", Key: p.name(b.key), Quorums: p.remove, Batch: b.steps})
	if err == nil && len(a.Results) != len(b.steps) {
		err = fmt.Errorf("%w: %d results for %d steps", objects.ErrUnsure, len(a.Results), len(b.steps))
	}
	if err != nil {
		b.settle(nil, err)
		return
	}
	results := a.Results
	for _, op := range b.ops {
		op.entry = newEntry(&results[0].Answer)
		for i := range op.steps {
			if why := results[i].Refusal; why != "" && op.err == nil {
				op.entry, op.err = nil, &objects.Refusal{Why: objects.Invalid, Text: why}
			}
		}
		if results = results[len(op.steps):]; op.err == nil {
			s.reapIfEmptied(b.key, &op.steps[0], op.entry)
		}
	}
}
