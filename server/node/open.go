package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/node/link"
	"althing/server/node/wal"
)

// A Node is one member of a cluster.
type Node struct {
	o         Options
	origin    time.Time
	log       *wal.Log
	memory    *memory
	transport *link.Transport
	groups    map[uint32]*Group
	stores    map[uint32]*Store
	data      link.Data     // as this process found them
	durable   atomic.Uint64 // LSN
	grown     chan struct{} // durable grew; holds one
	done      sync.WaitGroup
	closing   atomic.Bool
	ctx       context.Context
	cancel    context.CancelFunc

	failOnce sync.Once
	failed   chan struct{}
	err      error // set before failed is closed
}

const (
	defaultPending      = 8192
	defaultPendingBytes = 128 << 20
	defaultCompactEvery = 100_000
	// defaultTrailing is shared by the groups, for every checkpoint repeats what
	// its group keeps.
	defaultTrailing = 5000
	minTrailing     = 100
)

func (o *Options) defaults() error {
	if o.Self == 0 || o.Protocol.New == nil && len(o.Groups) > 0 || len(o.Groups)+len(o.Stores) == 0 ||
		o.Listener == nil {
		return errors.New("node: Self, Listener, and Groups with their Protocol or Stores are needed")
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Pending == 0 {
		o.Pending = defaultPending
	}
	if o.PendingBytes == 0 {
		o.PendingBytes = defaultPendingBytes
	}
	if o.CompactEvery == 0 {
		o.CompactEvery = defaultCompactEvery
	}
	if o.Config.Trailing == 0 {
		o.Config.Trailing = max(minTrailing, defaultTrailing/uint64(max(1, len(o.Groups))))
	}
	o.Config.Self = o.Self
	if o.Alone && !process.Survives(o.Protocol) {
		return fmt.Errorf("node: with protocol %s no member can continue alone", o.Protocol.Name)
	}
	return nil
}

func open(o Options) (*Node, error) {
	if err := o.defaults(); err != nil {
		return nil, err
	}
	n := &Node{o: o, origin: time.Now(), groups: make(map[uint32]*Group), stores: make(map[uint32]*Store),
		failed: make(chan struct{}), grown: make(chan struct{}, 1)}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	for id, m := range o.Groups {
		n.groups[id] = n.newGroup(id, m)
	}
	for id, s := range o.Stores {
		n.stores[id] = n.newStore(id, s)
	}
	loops := n.newLoops()
	err := n.openLog()
	if err == nil {
		if n.memory, err = recall(o.Dir, slices.Sorted(maps.Keys(n.groups))); err != nil {
			err = errors.Join(err, n.log.Close())
		}
	}
	if err != nil {
		o.Listener.Close()
		return nil, err
	}
	peer := o.Hooks.Peer
	if peer == nil {
		peer = func(process.ID, bool) {}
	}
	n.transport, err = link.New(o.Listener, link.Config{
		Self: o.Self, Cluster: o.Cluster, TLS: o.TLS, Verify: o.Verify, Log: o.Log, Dial: o.Dial,
		Data: n.data, Meet: o.Meet, Recall: o.Recall, Refused: o.Refused,
		Level: o.Level, Former: o.Former, Introduce: o.Introduce,
		Handle: n.handle, HandleStream: n.takeState,
		Up: func(id process.ID) {
			if o.News != nil {
				n.transport.Send(id, frameNews, 0, news(o.News()))
			}
			n.transport.Send(id, frameEnd, 0, n.end())
			peer(id, true)
			for _, g := range n.groups {
				g.bring(func(in *inbox) { in.met = true })
			}
		},
		Down: func(id process.ID) {
			peer(id, false)
			n.lost(id)
		},
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open transport: %w", err), n.log.Close(), n.memory.file.Close())
	}
	if err := n.reachFirst(); err != nil {
		return nil, errors.Join(err, n.transport.Close(), n.log.Close(), n.memory.file.Close())
	}
	n.begin()
	n.run(loops)
	if err := n.awaitBirth(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// begin starts the processes, and what carries out their effects.
func (n *Node) begin() {
	for _, g := range n.groups {
		g.app.start(g)
		if n.o.Keys != nil {
			g.startSigner(n.o.Keys(g.id))
		}
	}
	for _, g := range n.groups {
		g.begin()
	}
}

// run starts the goroutines.
func (n *Node) run(loops []*loop) {
	n.done.Add(1 + len(loops))
	go n.keep()
	for _, l := range loops {
		go l.run()
	}
	for _, s := range n.stores {
		s.begin()
	}
}

// lost ends the questions to a member that is not connected any more.
func (n *Node) lost(id process.ID) {
	for _, g := range n.groups {
		g.inquiries.lost(id)
	}
	for _, s := range n.stores {
		s.inquiries.lost(id)
	}
}

// awaitBirth waits until a new member's first records are durable: from then on
// its log must never be empty again.
func (n *Node) awaitBirth() error {
	if err := n.Err(); err != nil {
		return err
	}
	for _, g := range n.groups {
		if n.o.Started && !n.o.Alone || g.born == 0 {
			continue
		}
		for n.durable.Load() < g.born {
			select {
			case <-n.grown:
			case <-n.failed:
				return n.err
			}
		}
	}
	return nil
}

func (n *Node) newGroup(id uint32, m process.Machine) *Group {
	g := &Group{id: id, n: n, machine: m, proc: n.o.Protocol.New(n.o.Config)}
	g.room.L = &g.mu
	g.inquiries.n, g.inquiries.group = n, id
	g.out.Chooser = rand.IntN
	g.req.calls = make(map[uint64]*call)
	g.req.reads = make(map[uint64]*readBatch)
	g.req.origins = make(map[uint64]process.ID)
	// Of reads the number must be new in every life, or a late answer to an
	// earlier one could pass for one to a new one.
	g.req.readSeq = rand.Uint64() >> 1
	g.req.nonceOf.Store(rand.Uint64() | 1)
	if g.req.direct = n.o.Keys != nil; g.req.direct {
		g.req.seq = rand.Uint64() >> 16 // or a request of an earlier life could pass for one of this
	}
	g.seen.changed = make(chan struct{})
	return g
}

// openLog recovers every group from the log.
func (n *Node) openLog() error {
	var out process.Output
	out.Chooser = rand.IntN
	records := make(map[uint32]int)
	disk := wal.Dir(filepath.Join(n.o.Dir, "wal"))
	if n.o.Disk != nil {
		disk = n.o.Disk(disk)
	}
	log, err := wal.Open(disk, wal.Options{
		SegmentBytes: n.o.SegmentBytes, Durable: n.onDurable, Written: n.o.Hooks.Written,
		Synced: n.o.Hooks.Synced, Crowded: n.onCrowded,
		Failed: func(err error) { n.fail(fmt.Errorf("log: %w", err)) },
	}, func(group uint32, rec []byte) error {
		if s := n.stores[group]; s != nil {
			return s.recover(rec)
		}
		g := n.groups[group]
		if g == nil {
			return fmt.Errorf("the log has records of group %d, which this node does not have", group)
		}
		m, err := n.o.Protocol.Decode(slices.Clone(rec))
		if err != nil {
			return fmt.Errorf("group %d: a record: %w", group, err)
		}
		g.proc.Step(process.Input{Kind: process.Recover, Msg: m}, &out)
		out.Reset()
		records[group]++
		return nil
	})
	if err != nil {
		return err
	}
	for _, s := range n.stores {
		if err := s.applyReplayed(); err != nil {
			return errors.Join(err, log.Close())
		}
	}
	n.log = log
	n.durable.Store(log.Stats().Durable)
	n.data = link.Data{Life: n.o.Life, Process: rand.Uint64() | 1, End: n.durable.Load()}
	for id, g := range n.groups {
		g.lived = records[id] > 0
		// A machine that founds a group is at 1, and one that joins at 0.
		if records[id] == 0 && (n.o.Started || g.machine.State().Index > 1) {
			return errors.Join(ErrLogGone, log.Close())
		}
	}
	return nil
}

// onDurable is called by the log's writer.
func (n *Node) onDurable(lsn uint64) {
	n.durable.Store(lsn)
	select {
	case n.grown <- struct{}{}: // awaitBirth may look
	default:
	}
	for _, g := range n.groups {
		if w := g.waits.Load(); w != 0 && w <= lsn {
			g.rouse()
		}
	}
	for _, s := range n.stores {
		if w := s.waits.Load(); w != 0 && w <= lsn {
			s.rouse()
		}
	}
}

// onCrowded is called by the log's writer.
func (n *Node) onCrowded(groups []uint32) {
	for _, id := range groups {
		if g := n.groups[id]; g != nil {
			g.app.give(task{do: g.app.checkpoint})
		}
	}
}

// clock is the node's time: it never runs back.
func (n *Node) clock() time.Duration { return time.Since(n.origin) + time.Nanosecond }

// handle takes frames from another member into the inboxes.
func (n *Node) handle(from process.ID, frames []link.Frame) error {
	for i := range frames {
		f := &frames[i]
		if f.Kind == frameNews || f.Kind == frameEnd {
			if err := n.takeOwn(from, f); err != nil {
				return fmt.Errorf("frame of kind %d: %w", f.Kind, err)
			}
			continue
		}
		if s := n.stores[f.Group]; s != nil {
			if err := s.take(from, f); err != nil {
				return fmt.Errorf("store %d, frame of kind %d: %w", f.Group, f.Kind, err)
			}
			continue
		}
		g := n.groups[f.Group]
		if g == nil {
			continue // a group that this member does not have, or not yet
		}
		if err := g.take(from, f); err != nil {
			return fmt.Errorf("group %d, frame of kind %d: %w", f.Group, f.Kind, err)
		}
	}
	for i := range frames { // one wake-up each, for most frames are of one group
		if i == len(frames)-1 || frames[i].Group != frames[i+1].Group {
			if g := n.groups[frames[i].Group]; g != nil {
				g.rouse()
			}
		}
	}
	return nil
}

// take decodes a frame and puts it into the inbox.
func (g *Group) take(from process.ID, f *link.Frame) error {
	var put func(*inbox)
	if g.signer != nil && f.Kind != frameMessage && f.Kind != frameQuestion && f.Kind != frameReply {
		return errors.New("only signed messages are accepted")
	}
	switch f.Kind {
	case frameMessage:
		m, err := g.n.o.Protocol.Decode(f.Payload)
		if err != nil {
			return err
		}
		if b, ok := m.(process.Bulk); ok && g.signer != nil {
			g.signer.bulkOf(from).take(g, from, b)
			return nil
		}
		g.accept(from, m)
		return nil
	case frameForward:
		rs, err := decodeForward(f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.forwards = append(in.forwards, forward{from, rs}) }
	case frameAnswer:
		a, err := decodeAnswer(f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.answers = append(in.answers, a) }
	case frameServe:
		s, err := decodeServed(f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.served = append(in.served, s) }
	case frameQuestion:
		return g.inquiries.takeQuestion(from, f.Payload)
	case frameReply:
		return g.inquiries.takeReply(f.Payload)
	default:
		return nil // of a later release
	}
	g.mu.Lock()
	put(&g.in)
	g.mu.Unlock()
	return nil
}

// fail stops the node for good.
func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.err = err
		close(n.failed)
		n.closing.Store(true)
		for _, g := range n.groups {
			g.mu.Lock()
			g.room.Broadcast()
			g.mu.Unlock()
		}
		for _, s := range n.stores {
			s.leave()
		}
	})
}

// Err returns why the node failed, nil if it did not.
func (n *Node) Err() error {
	select {
	case <-n.failed:
		return n.err
	default:
		return nil
	}
}

// Peers returns the other members in numbers, by ID.
func (n *Node) Peers() []link.Peer { return n.transport.Peers() }

// LogStats returns the log in numbers.
func (n *Node) LogStats() wal.Stats { return n.log.Stats() }

// Close stops the node. What was done stays done; what is in flight fails with
// ErrClosed. The machines are their owner's to close, after this.
func (n *Node) Close() error {
	if n.closing.Swap(true) && n.Err() == nil {
		return ErrClosed
	}
	n.cancel()
	for _, g := range n.groups {
		g.mu.Lock()
		g.in.stop = true
		g.room.Broadcast()
		g.mu.Unlock()
		g.rouse()
	}
	for _, s := range n.stores {
		s.leave()
		s.bring(func(in *storeInbox) { in.stop = true })
	}
	n.done.Wait()
	for _, g := range n.groups {
		if g.sealer != nil {
			g.sealer.close()
		}
		if g.signer != nil {
			g.signer.close()
		}
		g.sending.wg.Wait()
		g.closeStates()
	}
	err := n.log.Close()
	n.tellEnd()
	err = errors.Join(err, n.transport.Close())
	for _, g := range n.groups {
		g.inquiries.work.Wait()
		if g.signer != nil {
			g.signer.verifying.Wait()
		}
	}
	for _, s := range n.stores {
		s.inquiries.work.Wait()
		if s.o.Records != nil {
			err = errors.Join(err, s.o.Records.Close())
		}
	}
	for _, g := range n.groups {
		if err == nil && g.news[1].index != 0 { // all that was saved is durable now
			n.memory.note(g.id, g.news[1].index)
		}
	}
	return errors.Join(err, n.memory.write(), n.memory.file.Sync(), n.memory.file.Close())
}
