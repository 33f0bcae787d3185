package cluster

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv"
	"althing/server/ranges"
)

// A member is one machine. It does one thing at a time. It implements ranges.Host.
type member struct {
	w  *world
	id process.ID

	// What outlives a crash.
	fs         vfs.FS
	ids        map[uint32]process.ID // of the replicas that it runs
	gone       map[uint32]process.ID
	logs       map[uint32]*wal
	repairing  map[uint32]bool // groups that are damaged, until their repair is durable
	lost       bool            // its disk is gone
	clockError time.Duration   // of its date
	ppm        time.Duration   // by which its timers are fast

	full          bool // its disk is nearly full, and all members know that
	storesStalled bool // they apply nothing
	walStalled    bool // it makes nothing durable

	up          bool
	incarnation uint64
	replicas    map[uint32]*replica
	inOrder     []*replica   // see sorted; nil after a change
	node        *ranges.Node // nil until its store is divided
	directory   *ranges.Directory
	surveyed    int           // groups of which the node has a report
	changed     bool          // the node has to look
	due         time.Duration // when the node is woken

	inbox   []func()
	running bool          // a turn is on the agenda
	busy    time.Duration // until then it does nothing else
	spent   time.Duration // in this turn
	worked  time.Duration // in all turns

	unsynced []func() // makes a record durable, or sends what waited for those before it
	syncing  bool
	slow     time.Duration // its disk is slow until then
}

func newMember(w *world, id process.ID) *member {
	m := &member{w: w, id: id, fs: vfs.NewMem(), ids: map[uint32]process.ID{kv.MetaGroup: id},
		gone: make(map[uint32]process.ID), logs: make(map[uint32]*wal), repairing: make(map[uint32]bool)}
	// The clocks are as far apart as they may be.
	m.clockError = w.Error * time.Duration(int(id)%3-1)
	return m
}

// clock is the time for timers.
func (m *member) clock() time.Duration { return m.w.now + m.w.now/1_000_000*m.ppm }

// after posts an input later, unless the member crashes before.
func (m *member) after(d time.Duration, f func()) {
	life := m.incarnation
	m.w.after(d, func() {
		if m.incarnation == life {
			m.post(f)
		}
	})
}

// post gives the member an input.
func (m *member) post(f func()) {
	if !m.up {
		return
	}
	if m.inbox = append(m.inbox, f); !m.running {
		m.running = true
		m.w.after(m.busy-m.w.now, m.processInputs)
	}
}

// processInputs handles all inputs that wait.
func (m *member) processInputs() {
	if m.busy > m.w.now { // it was paused meanwhile
		m.w.after(m.busy-m.w.now, m.processInputs)
		return
	}
	m.spent = 0
	for len(m.inbox) > 0 {
		if m.node != nil {
			m.node.Advance(m.clock())
		}
		for i := 0; i < len(m.inbox); i++ {
			m.inbox[i]()
		}
		clear(m.inbox)
		m.inbox = m.inbox[:0]
		m.runNode()
	}
	m.sync()
	m.running, m.busy, m.worked = false, m.w.now+m.spent, m.worked+m.spent
}

// runNode lets the node act on the inputs so far.
func (m *member) runNode() {
	if m.changed {
		m.changed = false
		m.arrange()
	}
	if m.node != nil {
		m.node.Flush()
	}
	for _, r := range m.sorted() {
		r.submit()
	}
	if m.node == nil {
		return
	}
	if due := m.node.Due(); due < m.due || m.due <= m.clock() {
		m.due = due
		m.after(due-m.clock(), func() { m.surveyed = len(m.node.Survey().Reports) })
	}
}

// sorted returns the replicas by their groups.
func (m *member) sorted() []*replica {
	if m.inOrder == nil {
		for _, group := range slices.Sorted(maps.Keys(m.replicas)) {
			m.inOrder = append(m.inOrder, m.replicas[group])
		}
	}
	return m.inOrder
}

// sync begins to make the records durable.
func (m *member) sync() {
	if m.syncing || m.walStalled || len(m.unsynced) == 0 {
		return
	}
	n, took := len(m.unsynced), flushTime/2+m.w.rand.Around(flushTime/2)
	if m.w.now < m.slow {
		took += m.w.rand.Around(m.w.electionTimeout() / 2)
	}
	m.syncing = true
	m.spent += m.w.costs.Flush
	m.after(m.spent+took, func() {
		done := m.unsynced[:n]
		m.unsynced, m.syncing = m.unsynced[n:], false
		for _, f := range done {
			f()
		}
	})
}

func (m *member) start() {
	if m.up || m.lost {
		return
	}
	m.up, m.replicas, m.changed = true, make(map[uint32]*replica), true
	for _, group := range slices.Sorted(maps.Keys(m.ids)) {
		m.open(group, false)
	}
	m.post(func() {})
}

// crash loses all that is not durable.
func (m *member) crash() {
	if !m.up {
		return
	}
	for _, r := range slices.Backward(m.sorted()) {
		r.close()
	}
	m.incarnation++
	m.up, m.replicas, m.node, m.directory, m.surveyed, m.due = false, nil, nil, nil, 0, 0
	m.inbox, m.unsynced, m.syncing, m.busy, m.inOrder = nil, nil, false, 0, nil
}

func dirOf(group uint32, id process.ID) string { return fmt.Sprintf("/%d-%d", group, id) }

// open starts a replica.
func (m *member) open(group uint32, eager bool) {
	id, p := m.ids[group], m.w.protocol
	o := kv.Options{Dir: dirOf(group, id), FS: m.fs, Now: m.clock, CacheBytes: 8 << 20, Child: m.child}
	if group == kv.MetaGroup {
		if m.logs[group] == nil { // A store that replaces a lost one is empty.
			o.Group.Voters = m.w.ids()
		}
	} else {
		o.Meta, p = m.replicas[kv.MetaGroup].store, ranges.Protocol(p, id, eager)
	}
	store, err := kv.Open(o)
	if m.w.must(err); err == nil {
		m.replicas[group], m.inOrder = startReplica(m, group, p, store), nil
	}
}

func (m *member) child(c kv.Child, build func(dir string) error) error {
	if id := ranges.ChildOn(c, m.id, m.ids[c.Group] != 0, m.gone); id != 0 {
		return build(dirOf(c.Group, id))
	}
	return nil
}

// arrange runs the replicas that the directory names, and tells the node.
func (m *member) arrange() {
	p := m.replicas[kv.MetaGroup].store.RangeState().RangeDescriptor
	if p == nil {
		return
	}
	if m.directory == nil || m.directory.Version != p.Version {
		d, err := ranges.DecodeDirectory(p.Directory)
		m.w.must(err)
		m.directory = d
	}
	held := make(map[uint32]ranges.Held)
	for group, r := range m.replicas {
		held[group] = ranges.Held{ID: m.ids[group], Descriptor: r.store.RangeState().RangeDescriptor}
	}
	start, remove := ranges.Arrange(m.directory, m.id, held, func(group uint32, id process.ID) bool {
		_, err := m.fs.Stat(dirOf(group, id))
		return err == nil
	}, m.gone)
	for _, group := range remove {
		m.replicas[group].close()
		m.w.must(m.fs.RemoveAll(dirOf(group, m.ids[group])))
		m.gone[group], m.changed, m.inOrder = m.ids[group], true, nil
		delete(m.replicas, group)
		delete(m.ids, group)
		delete(m.logs, group)
		delete(m.repairing, group)
	}
	for _, group := range start {
		r := m.directory.Group(group)
		m.ids[group] = r.On(m.id)
		m.open(group, r.Leader == m.id)
	}
	if m.node == nil {
		m.node = ranges.New(ranges.Config{Self: m.id, Incarnation: m.w.rand.Uint64(),
			ElectionTimeout: m.w.electionTimeout(), Timeout: 7 * m.w.electionTimeout()}, m, m.clock())
	} else {
		m.node.Refresh()
	}
}

func (m *member) Send(to process.ID, p *ranges.Packet) {
	b, _ := p.AppendBinary(nil) // never fails
	cost := m.w.costs.Pass * time.Duration(p.Items()) / 4
	m.spent += cost
	m.w.send(m, to, func(at *member) {
		p, err := ranges.DecodePacket(b)
		if m.w.must(err); err == nil && at.node != nil {
			at.spent += cost
			at.node.Receive(m.id, p)
		}
	})
}

// Connected knows of a crash, as a connection does, but not of a link that loses everything.
func (m *member) Connected(node process.ID) bool { return m.w.members[node-1].up }

func (m *member) Relays(process.ID) bool { return !m.w.noRelay }

func (m *member) Home() ranges.MetaGroup {
	r := m.replicas[kv.MetaGroup]
	s := r.store.RangeState()
	return ranges.MetaGroup{Directory: m.directory, Compacted: s.Compacted, Leader: r.leader,
		Members: s.Members.Voters, Ending: r.store.Ending(), Zones: m.w.zones, Priorities: m.w.priorities}
}

func (m *member) Replica(group uint32) (ranges.Replica, bool) {
	r := m.replicas[group]
	if r == nil || !r.store.Sharded() {
		return ranges.Replica{}, false
	}
	s := r.store.RangeState()
	// The size would depend on how far the store's own goroutines are.
	for m.w.must(r.store.WaitSwept(context.Background(), s.Compacted)); !r.store.Measured(); {
		runtime.Gosched()
	}
	return ranges.Replica{RangeState: s, ID: m.ids[group], Leader: r.leader, Bytes: r.store.InUse()}, true
}

func (m *member) RaftStatus(group uint32) process.Status {
	if r := m.replicas[group]; r != nil {
		return r.proc.Status()
	}
	return ranges.NoStatus
}

func (m *member) LeaseSpans(lease int64) (kv.LeaseSpans, bool) {
	return m.replicas[kv.MetaGroup].store.LeaseSpans(lease)
}

func (m *member) Progress(group uint32) []process.Progress {
	return m.replicas[group].proc.Progress(nil)
}

func (m *member) Propose(group uint32, kind process.Kind, cmd []byte, done func(*kv.Result, error)) {
	m.request(group, process.Request{Kind: kind, Cmd: cmd}, done)
}

func (m *member) ReadIndex(group uint32, done func(error)) {
	read := process.Request{Kind: process.Read, Client: uint64(m.id)}
	m.request(group, read, func(_ *kv.Result, err error) { done(err) })
}

func (m *member) request(group uint32, q process.Request, done func(*kv.Result, error)) {
	r := m.replicas[group]
	if r == nil {
		m.post(func() { done(nil, kv.ErrClosed) })
		return
	}
	m.w.serial++
	q.Seq = m.w.serial
	r.calls[q.Seq], r.queue = done, append(r.queue, q)
	m.after(3*m.w.electionTimeout(), func() { r.finish(q.Seq, nil, ranges.ErrTimeout) })
}

// ReadCached has an answer only at times, for a live store has not every key in memory.
func (m *member) ReadCached(group uint32, q *kv.Query) (*kv.Answer, bool) {
	if r := m.replicas[group]; r != nil && m.w.rand.Below(2) == 0 {
		return r.store.ReadCached(q)
	}
	return nil, false
}

// Query reads a little later, and answers later still: the store changes meanwhile.
func (m *member) Query(group uint32, q *kv.Query, done func(*kv.Answer, error)) {
	r := m.replicas[group]
	m.after(m.w.rand.Around(flushTime/10), func() {
		a, err := (*kv.Answer)(nil), kv.ErrClosed
		if r != nil {
			if glanced, ok := r.store.ReadCached(q); ok {
				a, err = glanced, nil
			} else {
				a, err = r.store.Query(q)
			}
		}
		m.after(m.w.rand.Around(flushTime/10), func() { done(a, err) })
	})
}

// epoch is the date at which a simulation begins.
const epoch = 56 * 365 * 24 * time.Hour

func (m *member) Time() (earliest, latest time.Duration, ok bool) {
	now := epoch + m.w.now + m.clockError
	return now - m.w.Uncertainty, now + m.w.Uncertainty, m.id != m.w.Lost
}
