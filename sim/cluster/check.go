package cluster

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strings"
	"time"

	"althing/history"
	"althing/history/txn"
	"althing/server/kv"
	"althing/server/ranges"
)

// check verifies the history twice. Package txn checks the lists, and knows nothing of revisions. Then each answer must
// be the one that a single store gives at its revision, after the changes that the watcher of all keys has seen.
func (c *clients) check(r *Result) error {
	if report := txn.Check(c.txns, txn.ListAppend, txn.StrictSerializable, time.Minute); report.Verdict != history.OK {
		return fmt.Errorf("Strict serializability: %s %s\n%s", report.Anomaly, report.Reason,
			strings.Join(txn.Tell(c.txns, report.Cycle), "\n"))
	}
	t := &referenceHistory{changes: c.watchers[0].changes, written: make(map[string]int64)}
	err := cmp.Or(t.replay(), c.checkOrder(), t.checkWatcher(c.watchers[1]), t.checkLeases(c.ended, r))
	d := c.w.anyMember().directory
	for _, o := range c.operations {
		err = cmp.Or(err, t.check(o))
		switch {
		case reads(o.op) && o.done():
			r.Reads++
		case o.done():
			r.Writes++
		case !reads(o.op):
			r.Unknown++
		}
	}
	for _, change := range t.changes {
		first := d.Find(change.Events[0].KV.Key)
		if r.Events += len(change.Events); d.Find(change.Events[len(change.Events)-1].KV.Key) != first {
			r.Across++
		}
	}
	return err
}

// checkOrder checks that revisions follow real time.
func (c *clients) checkOrder() error {
	done := slices.DeleteFunc(slices.Clone(c.operations), func(o *operation) bool { return !o.done() })
	returns := slices.SortedFunc(slices.Values(done), func(a, b *operation) int {
		return cmp.Compare(a.returned, b.returned)
	})
	highest := int64(0)
	for _, o := range done { // in the order of their calls
		for ; len(returns) > 0 && returns[0].returned < o.call; returns = returns[1:] {
			highest = max(highest, returns[0].result.Revision)
		}
		if r := o.result.Revision; r < highest || r == highest && !reads(o.op) {
			return fmt.Errorf("Order: an operation that began at %v has revision %d, after another was answered "+
				"with %d",
				o.call, r, highest)
		}
	}
	return nil
}

type state map[string]kv.KeyValue

// A referenceHistory is the sequence of states that a single store would have gone through.
type referenceHistory struct {
	changes []kv.Change
	states  []state          // after each change
	written map[string]int64 // the revision of each value
}

func (t *referenceHistory) replay() error {
	now := state{}
	for i, c := range t.changes {
		if i > 0 && c.Revision <= t.changes[i-1].Revision {
			return fmt.Errorf("Watch: revision %d follows %d", c.Revision, t.changes[i-1].Revision)
		}
		now = maps.Clone(now)
		for _, e := range c.Events {
			key := string(e.KV.Key)
			was := now[key]
			if e.Prev != nil && !reflect.DeepEqual(*e.Prev, was) || !e.Delete && e.KV.Version != was.Version+1 ||
				e.Delete && was.Version == 0 {
				return fmt.Errorf("Watch: revision %d changes %q, but not the version before it", c.Revision, key)
			}
			if e.Delete {
				delete(now, key)
				continue
			}
			if at, twice := t.written[string(e.KV.Value)]; twice {
				return fmt.Errorf("Once: %q is written at revisions %d and %d", e.KV.Value, at, c.Revision)
			}
			now[key], t.written[string(e.KV.Value)] = e.KV, c.Revision
		}
		t.states = append(t.states, now)
	}
	return nil
}

// at returns the keys as of a revision.
func (t *referenceHistory) at(revision int64) state {
	if i := sort.Search(len(t.changes), func(i int) bool { return t.changes[i].Revision > revision }); i > 0 {
		return t.states[i-1]
	}
	return state{}
}

func (t *referenceHistory) checkWatcher(x *watcher) error {
	describe := func(all []kv.Change) (lines []string) {
		for _, c := range all {
			for _, e := range c.Events {
				if x.Span.Contains(e.KV.Key) && c.Revision < x.From &&
					c.Revision <= t.changes[len(t.changes)-1].Revision {
					lines = append(lines, fmt.Sprint(c.Revision, e.Delete, e.KV))
				}
			}
		}
		return slices.Sorted(slices.Values(lines))
	}
	if !slices.Equal(describe(x.changes), describe(t.changes)) {
		return errors.New("Watch: two watchers have seen different changes of the same keys")
	}
	return nil
}

// checkLeases checks that each lease that was revoked has lost all its keys, the last ones in one revision.
func (t *referenceHistory) checkLeases(revoked []int64, r *Result) error {
	for _, id := range revoked {
		had := 0
		for i, s := range t.states {
			has := 0
			for _, x := range s {
				if x.Lease == id {
					has++
				}
			}
			puts := slices.ContainsFunc(t.changes[i].Events, func(e kv.Event) bool { return !e.Delete })
			if had-has > 1 && !puts { // clients delete one key at a time
				if r.Leases++; has > 0 {
					return fmt.Errorf("Lease: revision %d deletes only some keys of lease %d", t.changes[i].Revision,
						id)
				}
			}
			had = has
		}
		if had > 0 {
			return fmt.Errorf("Lease: lease %d was revoked, and still has keys", id)
		}
	}
	return nil
}

// check compares an operation with what a single store does at its revision.
func (t *referenceHistory) check(o *operation) error {
	if !o.done() {
		return t.checkUnanswered(o)
	}
	m := model{revision: o.result.Revision, keys: maps.Clone(t.at(o.result.Revision))}
	if !reads(o.op) {
		m.keys = maps.Clone(t.at(m.revision - 1))
	}
	m.before = maps.Clone(m.keys)
	want := kv.AppendResult(nil, &kv.Result{Revision: m.revision, Reply: m.do(o.op)})
	have := kv.AppendResult(nil, o.result)
	if !bytes.Equal(want, have) {
		return fmt.Errorf("Answer: the %T at revision %d is answered with\n%q, and a single store says\n%q", o.op,
			m.revision, have, want)
	}
	if !reflect.DeepEqual(m.keys, t.at(m.revision)) {
		return fmt.Errorf("Atomicity: revision %d has other changes than its %T made", m.revision, o.op)
	}
	return nil
}

// checkUnanswered checks that an operation without a result has put all its values or none, and none if it failed.
func (t *referenceHistory) checkUnanswered(o *operation) error {
	ops := []kv.Op{o.op}
	if in, ok := o.op.(*kv.Txn); ok {
		ops = in.Then
	}
	var at []int64
	for _, op := range ops {
		if p, ok := op.(*kv.Put); ok {
			at = append(at, t.written[string(p.Value)])
		}
	}
	var err error
	if o.result != nil {
		err = o.result.Err
	}
	unknown := err == nil || errors.Is(err, ranges.ErrTimeout) || errors.Is(err, kv.ErrDuplicate) ||
		errors.Is(err, kv.ErrExpired)
	switch at = slices.Compact(at); {
	case len(at) > 1:
		return fmt.Errorf("Atomicity: the puts of one transaction have the revisions %d", at)
	case !unknown && (!errors.Is(err, kv.ErrLeaseNotFound) || len(at) == 1 && at[0] != 0):
		return fmt.Errorf("Answer: a %T fails, with its puts at %d: %w", o.op, at, err)
	}
	return nil
}

// A model is a single store that does one operation.
type model struct {
	revision     int64
	before, keys state
}

func (s state) within(key, end []byte) (all []kv.KeyValue) {
	for _, k := range slices.Sorted(maps.Keys(s)) {
		if kv.SpanOf(key, end).Contains([]byte(k)) {
			all = append(all, s[k])
		}
	}
	return all
}

func (m *model) do(op kv.Op) kv.Reply {
	switch op := op.(type) {
	case *kv.Put:
		was, reply := m.keys[string(op.Key)], &kv.PutReply{Revision: m.revision}
		if op.PrevKV && was.Version > 0 {
			reply.Prev = &was
		}
		m.keys[string(op.Key)] = kv.KeyValue{Key: op.Key, Value: op.Value, Create: cmp.Or(was.Create, m.revision),
			Mod: m.revision, Version: was.Version + 1, Lease: op.Lease}
		return reply
	case *kv.DeleteRange:
		reply := &kv.DeleteReply{Revision: m.revision}
		for _, x := range m.keys.within(op.Key, op.End) {
			if reply.Deleted++; op.PrevKV {
				reply.Prev = append(reply.Prev, x)
			}
			delete(m.keys, string(x.Key))
		}
		return reply
	case *kv.Range:
		return m.read(op)
	}
	t := op.(*kv.Txn)
	reply, ops := &kv.TxnReply{Revision: m.revision, Succeeded: true}, t.Then
	for _, c := range t.Compare {
		found := m.before.within(c.Key, c.End)
		if len(found) == 0 {
			found = []kv.KeyValue{{}}
		}
		if slices.ContainsFunc(found, func(x kv.KeyValue) bool { return !c.Holds(&x) }) {
			reply.Succeeded, ops = false, t.Else
		}
	}
	for _, in := range ops {
		reply.Replies = append(reply.Replies, m.do(in))
	}
	return reply
}

func (m *model) read(r *kv.Range) *kv.RangeReply {
	all := m.keys.within(r.Key, r.End)
	reply := &kv.RangeReply{Revision: m.revision, Count: int64(len(all))}
	if r.CountOnly {
		return reply
	}
	r.Sort(all)
	reply.KVs, reply.More = all[:min(reply.Count, r.Most())], reply.Count > r.Most()
	for i := 0; r.KeysOnly && i < len(all); i++ {
		all[i].Value = nil
	}
	return reply
}
