package dynamo

import (
	"bytes"
	"cmp"
	"encoding"
	"fmt"
	"maps"
	"slices"
	"strings"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
)

// monitor checks over a whole group:
//
//	Creation   each version was written by a client, through the node in its name
//	Names      no dot names two writes that others or clients have heard of
//	No loss    a version goes only if a client that had seen it replaced, deleted or reclaimed it; or by
//	           the last writer's rule, in favour of a later one; or if an owner has it instead
//	No return  a version that a node dropped never comes back to it, unless it has handed the key
//	           over since, or left its place
//	Changes    a change of a data type keeps all others that its node knew
//	Seen       a place has seen a write only if the value is there, or was replaced
//
// It has this from the requests of clients and the records of nodes, not from what nodes tell
// each other.
type monitor struct {
	partitions int
	writes     map[name]*written
	open       map[string][]name // by key: writes that no client replaced, in the order in which they were made
	latest     map[string]name   // by key: the write that wins by the last writer's rule
	lanes      map[process.ID]*lane
}

// A name is that of a write: dots are counted in each place apart.
type name struct {
	place place
	dot   clock.Dot
}

type written struct {
	key      string
	at       clock.Hybrid
	value    string
	deadline Instant
	heard    bool // by another node, or a client
	replaced bool // by a client that had seen it
}

// A lane is one node: what is known of its records since it started.
type lane struct {
	records map[string][]name // by key: the versions
	gone    map[name]struct{} // versions that it dropped
}

func newMonitor(partitions int) process.Monitor {
	return &monitor{partitions, map[name]*written{}, map[string][]name{}, map[string]name{}, map[process.ID]*lane{}}
}

func (m *monitor) lane(id process.ID) *lane {
	if m.lanes[id] == nil {
		m.lanes[id] = &lane{map[string][]name{}, map[name]struct{}{}}
	}
	return m.lanes[id]
}

// Crashed implements process.Monitor: what is left of the records shows when they are needed.
func (m *monitor) Crashed(id process.ID) { delete(m.lanes, id) }

func (m *monitor) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	if in.Kind == process.Recover {
		return nil
	}
	l := m.lane(id)
	for _, x := range in.Records {
		key := recorded(x.Key)
		if _, ok := l.records[key]; !ok {
			l.records[key] = m.names(key, x.Value)
		}
	}
	m.hear(id, in)
	asked := m.asked(in, effects)
	for i := range effects {
		e := &effects[i]
		for _, x := range e.Records {
			if err := m.changed(id, recorded(x.Key), x.Value, in, asked); err != nil {
				return err
			}
			if err := m.kept(id, &x, before(x.Key, in, effects[:i]), in, asked); err != nil {
				return err
			}
		}
		switch x := e.Msg.(type) {
		case *Seen:
			if err := m.seen(id, p.(*Replica), x.Place); err != nil {
				return err
			}
		case *Left: // it forgets all of the place
			maps.DeleteFunc(l.gone, func(n name, _ struct{}) bool { return n.place == x.Place })
			maps.DeleteFunc(l.records, func(key string, _ []name) bool {
				k, _ := parseKey(key, m.partitions)
				return k.place == x.Place
			})
		}
		if e.Kind == process.Reply {
			m.told(e)
		}
	}
	return nil
}

// names returns the versions in a record.
func (m *monitor) names(key string, record []byte) []name {
	k, _ := parseKey(key, m.partitions)
	e := parseEntry(record)
	all := make([]name, 0, len(e.Versions))
	for _, d := range e.dots() {
		all = append(all, name{k.place, d})
	}
	return all
}

// hear notes which writes a node is told of by another.
func (m *monitor) hear(id process.ID, in *process.Input) {
	var key string
	var o *Object
	switch x := in.Msg.(type) {
	case *Put:
		key, o = x.Key, &x.Object
	case *Done:
		key, o = x.Key, &x.Object
	}
	if k, err := parseKey(key, m.partitions); err == nil && in.From != id {
		for _, d := range o.dots() {
			if w := m.writes[name{k.place, d}]; w != nil {
				w.heard = true
			}
		}
	}
}

// told notes that a client was told of its own write, or of others.
func (m *monitor) told(e *process.Effect) {
	c, err := parse(e.Reqs[0].Cmd, m.partitions)
	if err != nil {
		return
	}
	text, _, _ := strings.Cut(string(e.Data), " ")
	shown, _ := parseToken(text, c.key.name)
	for _, d := range shown.dots {
		if w := m.writes[name{c.key.place, d}]; w != nil {
			w.heard = true
		}
	}
}

// replace notes that a client replaced a write that it had seen.
func (m *monitor) replace(n name) {
	w := m.writes[n]
	w.replaced = true
	m.open[w.key] = slices.DeleteFunc(slices.Clone(m.open[w.key]), func(x name) bool { return x == n })
}

// asked returns the requests that changed something, and marks what their clients had seen as
// replaced.
func (m *monitor) asked(in *process.Input, effects []process.Effect) []command {
	var all []command
	requests := in.Reqs
	if x, ok := in.Msg.(*Resume); ok {
		requests = []process.Request{x.Req}
	}
	for _, q := range requests {
		c, err := parse(q.Cmd, m.partitions)
		refused := slices.ContainsFunc(effects, func(e process.Effect) bool {
			return e.Kind == process.Refuse && e.Reqs[0].Client == q.Client && e.Reqs[0].Seq == q.Seq
		})
		if err != nil || !c.writes() || refused || q.Kind != process.Command {
			continue
		}
		now := cmp.Or(c.now, Instant(in.Now.Milliseconds()))
		if x, ok := in.Msg.(*Resume); c.verb == "reclaim" {
			c.verb, c.bound = "del", true
			if ok {
				c.token.past = x.Object.reclaimable(c.key.Content, now)
			}
		}
		all = append(all, c)
		for _, n := range m.open[c.key.name] {
			if c.bound && c.token.past.Has(n.dot) || c.supersedes(m.writes[n].deadline, now) {
				m.replace(n)
			}
		}
	}
	return all
}

// changed compares a record with the one before it.
func (m *monitor) changed(id process.ID, key string, record []byte, in *process.Input, asked []command) error {
	l := m.lane(id)
	e, was := parseEntry(record), l.records[key]
	k, _ := parseKey(key, m.partitions)
	now := m.names(key, record)
	for i, n := range now {
		v := &e.Versions[i]
		w := m.writes[n]
		if _, back := l.gone[n]; back && !slices.Contains(was, n) {
			return fmt.Errorf("no return: node %d has %v of %q again, which it had dropped", id, n.dot, key)
		}
		if w != nil && w.key == key && w.at == v.At && w.value == string(v.Value) {
			continue
		}
		by := slices.ContainsFunc(asked, func(c command) bool { return c.key.name == key && c.verb != "del" })
		switch {
		case w != nil && w.heard:
			return fmt.Errorf("names: node %d gives %v to a second write, of %q", id, n.dot, key)
		case !by || nodeOf(n.dot.Actor) != id:
			return fmt.Errorf("creation: node %d has %v of %q, which nobody wrote", id, n.dot, key)
		}
		if w != nil { // a crash took the first write of this name back
			m.replace(n)
		}
		m.writes[n] = &written{key: key, at: v.At, value: string(v.Value), deadline: v.Deadline}
		m.open[key] = append(slices.Clip(m.open[key]), n)
		if last, ok := m.latest[key]; !ok || m.later(n, last) {
			m.latest[key] = n
		}
		if w != nil && m.latest[w.key] == n {
			m.findLatest(w.key)
		}
	}
	over := slices.ContainsFunc(asked, func(c command) bool { return c.key.name == key && !c.bound })
	done, _ := in.Msg.(*Done)
	handed := len(record) == 0 && done != nil && done.Brief
	if handed { // the node forgets the key
		maps.DeleteFunc(l.gone, func(n name, _ struct{}) bool { return m.writes[n].key == key })
	}
	for _, n := range was {
		if slices.Contains(now, n) {
			continue
		}
		w := m.writes[n]
		if over {
			m.replace(n) // the client writes over all that is here
		}
		if !w.replaced && !m.beaten(&k, n) && !(handed && done.Past.Has(n.dot)) {
			return fmt.Errorf("no loss: node %d drops %v of %q, which nobody replaced", id, n.dot, key)
		}
		if !handed {
			l.gone[n] = struct{}{}
		}
	}
	l.records[key] = now
	return nil
}

// before returns a record as it was before the effect that follows these.
func before(key string, in *process.Input, effects []process.Effect) []byte {
	for i := len(effects) - 1; i >= 0; i-- {
		for _, x := range effects[i].Records {
			if x.Key == key {
				return x.Value
			}
		}
	}
	for _, x := range in.Records {
		if x.Key == key {
			return x.Value
		}
	}
	return nil
}

// kept compares what a record holds with what it held before a client changed it: it joins both, which must add
// nothing.
func (m *monitor) kept(id process.ID, x *process.Record, was []byte, in *process.Input, asked []command) error {
	key, changes := recorded(x.Key), false
	for i := range asked {
		if asked[i].key.name == key {
			if changes = asked[i].verb == "change"; !changes {
				return nil
			}
		}
	}
	if !changes {
		return nil
	}
	k, _ := parseKey(key, m.partitions)
	now := parseEntry(x.Value).Versions
	old := parseEntry(was)
	if read, ok := in.Msg.(*Resume); ok &&
		!slices.ContainsFunc(now, func(v Version) bool { return !old.has(v.Dot) && !read.Object.has(v.Dot) }) {
		return nil // This is the merge of what was read, which may bring a delete. The change follows it.
	}
	both := append(old.Versions, now...)
	same := false
	switch k.Content {
	case Counter:
		same = equal(joined[crdt.PNCounter](now), joined[crdt.PNCounter](both))
	case Set:
		same = equal(joined[crdt.AWSet](now), joined[crdt.AWSet](both))
	default:
		same = equal(joined[crdt.Map](now), joined[crdt.Map](both))
	}
	if !same {
		return fmt.Errorf("changes: node %d forgets changes of %q when it takes another", id, key)
	}
	return nil
}

func equal(a, b encoding.BinaryMarshaler) bool {
	x, _ := a.MarshalBinary() // never fails
	y, _ := b.MarshalBinary()
	return bytes.Equal(x, y)
}

// beaten reports whether the last writer's rule may drop a version.
func (m *monitor) beaten(k *key, n name) bool {
	return k.Content == LastWriter && m.later(m.latest[k.name], n)
}

// findLatest looks for the latest write of a key, after a crash took the one that was.
func (m *monitor) findLatest(key string) {
	delete(m.latest, key)
	for n, w := range m.writes {
		if last, ok := m.latest[key]; w.key == key && (!ok || m.later(n, last)) {
			m.latest[key] = n
		}
	}
}

// later reports whether a wins over b by the last writer's rule.
func (m *monitor) later(a, b name) bool {
	return cmp.Or(cmp.Compare(m.writes[a].at, m.writes[b].at), a.dot.Compare(b.dot)) > 0
}

// seen compares what a place has seen with its records, as far as these are known.
func (m *monitor) seen(id process.ID, r *Replica, p place) error {
	l, h := m.lane(id), r.find(p)
	if h == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(l.records)) {
		k, _ := parseKey(key, m.partitions)
		for _, n := range m.open[key] {
			if k.place == p && h.seen.Has(n.dot) && !m.beaten(&k, n) &&
				!slices.Contains(l.records[key], n) {
				return fmt.Errorf("seen: node %d counts %v of %q as replaced, and nobody did", id, n.dot, key)
			}
		}
	}
	return nil
}

// Clone returns an independent copy.
func (m *monitor) Clone() process.Monitor {
	c := &monitor{m.partitions, map[name]*written{}, maps.Clone(m.open), maps.Clone(m.latest), map[process.ID]*lane{}}
	for n, w := range m.writes {
		x := *w
		c.writes[n] = &x
	}
	for id, l := range m.lanes {
		c.lanes[id] = &lane{maps.Clone(l.records), maps.Clone(l.gone)}
	}
	return c
}

// AppendState appends all that m remembers in one canonical form.
func (m *monitor) AppendState(b []byte) []byte {
	order := func(a, b name) int { return cmp.Or(cmp.Compare(a.place, b.place), a.dot.Compare(b.dot)) }
	put := func(b []byte, n name) []byte { return wire.AppendUints(b, uint64(n.place), n.dot.Actor, n.dot.Seq) }
	b = wire.AppendUints(b, uint64(len(m.writes)))
	for _, n := range slices.SortedFunc(maps.Keys(m.writes), order) {
		w := m.writes[n]
		b = wire.AppendUints(wire.AppendString(put(b, n), w.key), uint64(w.at), uint64(w.deadline))
		b = append(wire.AppendString(b, w.value), wire.Flag(w.heard, 1)|wire.Flag(w.replaced, 2))
	}
	for _, id := range slices.Sorted(maps.Keys(m.lanes)) {
		l := m.lanes[id]
		b = wire.AppendUints(b, uint64(id), uint64(len(l.records)), uint64(len(l.gone)))
		for _, key := range slices.Sorted(maps.Keys(l.records)) {
			b = wire.AppendUints(wire.AppendString(b, key), uint64(len(l.records[key])))
			for _, n := range l.records[key] {
				b = put(b, n)
			}
		}
		for _, n := range slices.SortedFunc(maps.Keys(l.gone), order) {
			b = put(b, n)
		}
	}
	return b
}
