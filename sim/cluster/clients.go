package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/history/txn"
	"althing/process"
	"althing/server/kv"
	"althing/server/ranges"
	"althing/sim/rng"
)

// Clients append to lists, whose history package txn checks, and overwrite and delete plain keys, with and without
// leases. The keys of both kinds lie among each other, so that a few splits put them into different ranges.
var (
	listKeys  = bytes.Fields([]byte("a-list g-list n-list t-list z-list"))
	plainKeys = bytes.Fields([]byte("b-plain h-plain m-plain s-plain y-plain"))
	allKeys   = slices.Concat(listKeys, plainKeys)
)

// An operation is what a client asked for, and what it was told.
type operation struct {
	op             kv.Op
	call, returned time.Duration
	result         *kv.Result // nil: no answer
}

func (o *operation) done() bool { return o.result != nil && o.result.Err == nil }

// A watcher has all changes of a span so far.
type watcher struct {
	ranges.Feed
	changes []kv.Change
}

type clients struct {
	w          *world
	operations []*operation
	txns       []txn.Txn
	watchers   []*watcher // the first is of all keys
	leases     []int64    // that were granted, or may have been
	revoked    []int64
	ended      []int64 // those that were revoked before the cluster came to rest
	values     int     // counts the values, so that each is written once
	active     int
	stopped    bool
}

func (c *clients) begin(n int) {
	c.active = n
	for id := range n {
		c.next(id)
	}
	for _, s := range []kv.Span{kv.AllKeys, {First: []byte("g"), End: []byte("o")}} {
		c.watchers = append(c.watchers, &watcher{Feed: ranges.Feed{Span: s, From: 2, To: kv.NoLimit, Prev: true}})
		c.watch(c.watchers[len(c.watchers)-1])
	}
	c.lease()
}

// ask does something at any member, and calls otherwise if that crashes before it calls its argument.
func (c *clients) ask(do func(m *member, answered func()), otherwise func()) {
	m, answered := c.w.anyMember(), false
	if m.node != nil {
		m.post(func() { do(m, func() { answered = true }) })
	}
	life := m.incarnation
	var look func()
	look = func() {
		switch {
		case answered:
		case m.incarnation != life || m.node == nil:
			otherwise()
		default:
			c.w.after(c.w.electionTimeout()/4, look)
		}
	}
	if m.node == nil {
		life++ // it was not asked
	}
	c.w.after(c.w.electionTimeout()/4, look)
}

// do asks for an operation.
func (c *clients) do(op kv.Op, then func(*operation)) {
	o := &operation{op: op, call: c.w.now}
	c.operations = append(c.operations, o)
	c.ask(func(m *member, answered func()) {
		do := m.node.Write
		if reads(op) {
			do = m.node.Read
		}
		do(op, func(r *kv.Result) {
			answered()
			o.result, o.returned = r, c.w.now
			then(o)
		})
	}, func() { then(o) })
}

func reads(op kv.Op) bool {
	t, ok := op.(*kv.Txn)
	_, isRange := op.(*kv.Range)
	return isRange || ok && t.ReadOnly()
}

// next begins the next operation of a client.
func (c *clients) next(id int) {
	if c.stopped {
		c.active--
		return
	}
	d := &c.w.rand
	again := func(*operation) { c.w.after(d.Around(c.w.electionTimeout()/16), func() { c.next(id) }) }
	switch d.Below(10) {
	case 0, 1, 2:
		c.appendTo(id, c.some(listKeys), again)
	case 3, 4:
		c.readLists(id, c.some(listKeys), again)
	case 5:
		c.do(c.anyRange(), again)
		if d.Below(4) == 0 {
			c.burst()
		}
	case 6, 7:
		c.do(c.put(rng.Pick(d, plainKeys)), again)
	case 8:
		t := &kv.Txn{Compare: []kv.Compare{{Key: []byte("b"), End: []byte("z"), Target: kv.CompareVersion,
			Result: kv.Less, Number: int64(d.Below(40))}}}
		t.Else = []kv.Op{&kv.DeleteRange{Key: rng.Pick(d, plainKeys), PrevKV: true}, c.anyRange()}
		for _, key := range c.some(plainKeys) {
			t.Then = append(t.Then, c.put(key))
		}
		c.do(t, again)
	default:
		c.do(&kv.DeleteRange{Key: rng.Pick(d, plainKeys)}, again)
	}
}

// burst asks one member for so many reads simultaneously that its own replicas answer them.
func (c *clients) burst() {
	m := c.w.anyMember()
	for i := 0; m.node != nil && i < 12; i++ {
		o := &operation{op: c.anyRange(), call: c.w.now}
		c.operations = append(c.operations, o)
		m.post(func() { m.node.Read(o.op, func(r *kv.Result) { o.result, o.returned = r, c.w.now }) })
	}
}

// some returns one to three keys.
func (c *clients) some(keys [][]byte) (some [][]byte) {
	for range 1 + c.w.rand.Below(3) {
		some = append(some, rng.Pick(&c.w.rand, keys))
	}
	slices.SortFunc(some, bytes.Compare)
	return slices.CompactFunc(some, bytes.Equal)
}

func (c *clients) value() string {
	c.values++
	return fmt.Sprint(c.values)
}

func (c *clients) put(key []byte) *kv.Put {
	p := &kv.Put{Key: key, Value: []byte(c.value()), PrevKV: c.w.rand.Below(2) == 0}
	if n := len(c.leases); n > 0 && c.w.rand.Below(2) == 0 {
		p.Lease = c.leases[max(0, n-1-c.w.rand.Below(3))]
	}
	return p
}

func (c *clients) anyRange() *kv.Range {
	d := &c.w.rand
	if d.Below(3) == 0 {
		return &kv.Range{Key: rng.Pick(d, allKeys)}
	}
	return &kv.Range{Key: rng.Pick(d, allKeys[:3]), End: []byte{0}, Limit: int64(d.Below(6)),
		KeysOnly:  d.Below(4) == 0,
		CountOnly: d.Below(8) == 0, Target: kv.SortTarget(d.Below(5) * d.Below(2)), Order: kv.SortOrder(d.Below(3))}
}

func gets(keys [][]byte) (ops []kv.Op) {
	for _, key := range keys {
		ops = append(ops, &kv.Range{Key: key})
	}
	return ops
}

// got returns the version that the i-th operation of a transaction has read.
func got(o *operation, i int) kv.KeyValue {
	if kvs := o.result.Reply.(*kv.TxnReply).Replies[i].(*kv.RangeReply).KVs; len(kvs) > 0 {
		return kvs[0]
	}
	return kv.KeyValue{}
}

func readAction(key []byte, x kv.KeyValue) txn.Action {
	return txn.Action{Key: string(key), List: strings.Fields(string(x.Value))}
}

func (c *clients) readLists(id int, keys [][]byte, then func(*operation)) {
	c.do(&kv.Txn{Then: gets(keys)}, func(o *operation) {
		if o.done() {
			t := txn.Txn{Process: id, State: txn.Committed, Call: o.call, Return: o.returned}
			for i, key := range keys {
				t.Actions = append(t.Actions, readAction(key, got(o, i)))
			}
			c.txns = append(c.txns, t)
		}
		then(o)
	})
}

// appendTo appends to lists as clients of etcd do: it reads them, and writes if they are unchanged. The write also
// reads another list.
func (c *clients) appendTo(id int, keys [][]byte, then func(*operation)) {
	c.readLists(id, keys, func(read *operation) {
		if !read.done() {
			then(read)
			return
		}
		other := rng.Pick(&c.w.rand, listKeys)
		op, t := &kv.Txn{Then: gets([][]byte{other})}, txn.Txn{Process: id}
		for i, key := range keys {
			was, v := got(read, i), c.value()
			op.Compare = append(op.Compare, kv.Compare{Key: key, Target: kv.CompareMod, Number: was.Mod})
			op.Then = append(op.Then, &kv.Put{Key: key, Value: []byte(string(was.Value) + " " + v)})
			t.Actions = append(t.Actions, txn.Action{Write: true, Key: string(key), Value: v})
		}
		c.do(op, func(o *operation) {
			switch t.Call, t.Return = o.call, o.returned; {
			case !o.done():
			case o.result.Reply.(*kv.TxnReply).Succeeded:
				t.State, t.Actions = txn.Committed, slices.Insert(t.Actions, 0, readAction(other, got(o, 0)))
			default:
				t.State = txn.Aborted
			}
			c.txns = append(c.txns, t)
			then(o)
		})
	})
}

// lease grants a lease now and then, and revokes the one before the last.
func (c *clients) lease() {
	if c.stopped {
		return
	}
	id := int64(len(c.leases) + 1)
	c.leases = append(c.leases, id)
	c.atHome(&kv.LeaseGrant{ID: id, TTL: 100}, func(bool) {})
	if id > 2 {
		c.atHome(&kv.LeaseRevoke{IDs: []int64{id - 2}}, func(done bool) {
			if done {
				c.revoked = append(c.revoked, id-2)
			}
		})
	}
	c.w.after(c.w.rand.Around(c.w.electionTimeout()), c.lease)
}

func (c *clients) atHome(cmd kv.Command, then func(done bool)) {
	m := c.w.anyMember()
	m.post(func() {
		m.Propose(kv.MetaGroup, process.Command, kv.Encode(cmd), func(r *kv.Result, err error) {
			then(err == nil && r.Err == nil)
		})
	})
}

// watch asks any member for the next changes, forever.
func (c *clients) watch(x *watcher) {
	again := func() { c.w.after(c.w.rand.Around(c.w.electionTimeout()/20), func() { c.watch(x) }) }
	c.ask(func(m *member, answered func()) {
		m.node.Events(x.Feed, func(changes []kv.Change, through int64, err error) {
			answered()
			if err == nil {
				x.changes, x.From = append(x.changes, changes...), max(x.From, through+1)
			} else if !errors.Is(err, ranges.ErrTimeout) {
				c.w.fail("Watch: from revision %d: %w", x.From, err)
			}
			again()
		})
	}, again)
}

// watched returns the revision up to which all watchers have all changes.
func (c *clients) watched() int64 { return min(c.watchers[0].From, c.watchers[1].From) - 1 }

// end waits for the clients.
func (c *clients) end() {
	c.stopped = true
	if !c.w.until(100*c.w.electionTimeout(), func() bool { return c.active == 0 }) {
		c.w.fail("Liveness: a client has no answer")
	}
	c.ended = c.revoked
}

// finish has a cluster at rest answer a transaction over all ranges, and the watchers come that far.
func (c *clients) finish() {
	w := c.w
	for range 10 {
		if last := c.await(c.everywhere()); last != nil {
			if !w.until(20*w.electionTimeout(), func() bool { return c.watched() >= last.Revision }) {
				w.fail("Liveness: a watcher does not reach revision %d", last.Revision)
			}
			return
		}
	}
	w.fail("Liveness: a transaction over all ranges is not answered")
}
