package protocol_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/hotstuff"
	"althing/protocol/pbft"
	"althing/protocol/tendermint"
)

// bftLogs are the Byzantine fault-tolerant protocols that replicate a log with quorums.
var bftLogs = []process.Protocol{pbft.Protocol, hotstuff.Protocol, tendermint.Protocol}

// A testCluster hosts replicas on an instant network with instant disks, and has no faults but those that a test
// scripts. Unlike a world.World, it lets the test write the messages and records of a replica.
type testCluster struct {
	t        *testing.T
	protocol process.Protocol
	config   process.Config // of every replica, except for Self and Known
	replicas map[process.ID]*testReplica
	ids      []process.ID
	now      time.Duration

	byzantine process.ID                                     // messages from and to it overtake all others
	tamper    func(to process.ID, m process.Msg) process.Msg // changes its messages before signing; nil omits one
	drop      func(p *packet) bool                           // reports whether the network loses a packet

	// Messages of honest replicas to others, by kind.
	sent         map[string]int
	unverifiable map[string]int
	oversized    map[string]int // larger than config.Frame()

	queue    []packet
	pending  []func() // inputs that the host owes its replicas
	requests int
	buf      []byte
}

// A testReplica is a process with its disk and its application, whose state is always durable.
type testReplica struct {
	process.Process
	config    process.Config
	down      bool // it takes no input; its timers fire when it is back
	state     process.State
	records   []process.Msg // the write-ahead log since the last Checkpoint effect
	certified map[uint64]process.State
	timers    map[process.Timer]time.Duration
}

// A packet is a message in flight.
type packet struct {
	from, to process.ID
	msg      process.Msg
	state    *process.State
}

// newCluster starts the replicas 1 to n.
func newCluster(t *testing.T, p process.Protocol, n int, config process.Config) *testCluster {
	c := &testCluster{t: t, protocol: p, config: config, replicas: map[process.ID]*testReplica{},
		sent: map[string]int{}, unverifiable: map[string]int{}, oversized: map[string]int{}}
	var voters []process.ID
	for id := range process.ID(n) {
		voters = append(voters, id+1)
	}
	for _, id := range voters {
		c.add(id, nil).state.Group.Voters = voters
	}
	for _, id := range voters {
		c.restart(id)
	}
	return c
}

func (c *testCluster) add(id process.ID, known *process.Group) *testReplica {
	r := &testReplica{config: c.config}
	r.config.Self, r.config.Known = id, known
	c.replicas[id], c.ids = r, append(c.ids, id)
	return r
}

// join starts a blank replica whose operator names the group known.
func (c *testCluster) join(id process.ID, known process.Group) {
	c.add(id, &known)
	c.restart(id)
}

// restart replaces the process of a replica with one that recovers from its records.
func (c *testCluster) restart(id process.ID) {
	r := c.replicas[id]
	r.Process, r.down = c.protocol.New(r.config), false
	r.certified, r.timers = map[uint64]process.State{}, map[process.Timer]time.Duration{}
	for _, record := range r.records {
		b, _ := record.AppendBinary(nil)
		m, err := c.protocol.Decode(b)
		if err != nil {
			c.t.Fatalf("replica %d cannot decode its %s record: %v", id, record.Kind(), err)
		}
		r.Step(process.Input{Kind: process.Recover, Msg: m, Now: c.now}, new(process.Output))
	}
	s := r.state
	c.step(id, process.Input{Kind: process.Start, State: &s})
}

// step gives a replica one input, and carries out the effects.
func (c *testCluster) step(id process.ID, in process.Input) {
	r := c.replicas[id]
	if r == nil || r.down {
		return
	}
	in.Now = c.now
	var out process.Output
	r.Step(in, &out)
	for _, e := range out.Effects {
		switch e.Kind {
		case process.Save:
			r.records = append(r.records, e.Msg)
		case process.Checkpoint:
			r.records = []process.Msg{e.Msg}
		case process.Send, process.SendNow:
			c.post(packet{from: id, to: e.To, msg: e.Msg})
		case process.SendState:
			if s, ok := r.certified[e.Index]; ok {
				c.post(packet{from: id, to: e.To, msg: e.Msg, state: &s})
			}
		case process.SetTimer: // Each replica draws a different duration from the span.
			r.timers[e.Timer] = c.now + e.Span.Min + (e.Span.Max-e.Span.Min)*time.Duration(id%8)/8
		case process.StopTimer:
			delete(r.timers, e.Timer)
		case process.LoadState:
			r.state = *in.State
		case process.Commit:
			r.apply(e.Entries)
		case process.Certify:
			if s := r.state; s.Index == e.Index {
				r.certified[s.Index] = s
				c.pending = append(c.pending, func() { c.step(id, process.Input{Kind: process.Certified, State: &s}) })
			}
		}
	}
}

func (r *testReplica) apply(entries []process.Entry) {
	for _, e := range entries {
		d := sha256.Sum256(fmt.Append(slices.Clone(r.state.Digest), e.Index, sha256.Sum256(e.Req.Cmd)))
		r.state.Index, r.state.Epoch, r.state.Digest = e.Index, e.Epoch, d[:]
		if e.Req.Kind == process.Members {
			r.state.Group, _, _ = process.CutGroup(e.Req.Cmd)
		}
	}
}

// post sends what a process asked to send.
func (c *testCluster) post(p packet) {
	if p.from == c.byzantine && c.tamper != nil && p.to != p.from {
		if p.msg = c.tamper(p.to, p.msg); p.msg == nil {
			return
		}
	}
	c.transmit(p)
}

// send puts a message that the test wrote on the network, signed by from, which may be down.
func (c *testCluster) send(from, to process.ID, m process.Msg) {
	c.transmit(packet{from: from, to: to, msg: m})
}

func (c *testCluster) transmit(p packet) {
	if to := c.replicas[p.to]; to == nil || to.down {
		return
	}
	p.msg = simsig.Sign(p.msg, p.from)
	if p.to != p.from {
		c.count(c.sent, &p)
		if c.buf, _ = p.msg.AppendBinary(c.buf[:0]); len(c.buf) > c.config.Frame() {
			c.count(c.oversized, &p)
			return
		}
	}
	if c.drop == nil || !c.drop(&p) {
		c.queue = append(c.queue, p)
	}
}

func (c *testCluster) count(kinds map[string]int, p *packet) {
	if p.from != c.byzantine {
		kinds[p.msg.Kind()]++
	}
}

// maxExchange bounds the messages that follow from one input, so that an endless exchange fails instead of hanging.
const maxExchange = 50_000

// settle delivers messages until none is in flight. No time passes.
func (c *testCluster) settle() {
	for delivered := 0; len(c.queue)+len(c.pending) > 0; delivered++ {
		if delivered == maxExchange {
			c.t.Fatalf("the replicas keep answering each other: %v", c)
		}
		if len(c.pending) > 0 {
			next := c.pending[0]
			c.pending = c.pending[1:]
			next()
			continue
		}
		overtakes := func(p packet) bool { return p.from == c.byzantine || p.to == c.byzantine }
		i := max(0, slices.IndexFunc(c.queue, overtakes))
		p := c.queue[i]
		c.queue = slices.Delete(c.queue, i, i+1)
		if !simsig.Holds(p.msg, p.from) {
			c.count(c.unverifiable, &p)
			continue
		}
		c.step(p.to, process.Input{Kind: process.Receive, From: p.from, Msg: p.msg, State: p.state})
	}
}

// run lets time pass.
func (c *testCluster) run(d time.Duration) {
	type due struct {
		at    time.Duration
		id    process.ID
		timer process.Timer
	}
	for end := c.now + d; ; {
		c.settle()
		all := []due{{at: end}}
		for id, r := range c.replicas {
			for timer, at := range r.timers {
				if !r.down {
					all = append(all, due{max(at, c.now), id, timer})
				}
			}
		}
		next := slices.MinFunc(all, func(a, b due) int {
			return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.id, b.id), cmp.Compare(a.timer, b.timer))
		})
		if c.now = next.at; next.id == 0 {
			return
		}
		delete(c.replicas[next.id].timers, next.timer)
		c.step(next.id, process.Input{Kind: process.Timeout, Timer: next.timer})
	}
}

// submit gives a replica a request, and delivers all messages that follow from it.
func (c *testCluster) submit(at process.ID, q process.Request) {
	c.step(at, process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
	c.settle()
}

// put submits a new command.
func (c *testCluster) put(at process.ID) {
	c.requests++
	c.submit(at, process.Request{Cmd: fmt.Append(nil, "put ", c.requests)})
}

// commits submits a new command, and reports whether the replica commits an entry within some time.
func (c *testCluster) commits(at process.ID, within time.Duration) bool {
	const tick = 100 * time.Millisecond
	r := c.replicas[at]
	before := r.state.Index
	for c.put(at); within > 0 && r.state.Index == before; within -= tick {
		c.run(tick)
	}
	return r.state.Index > before
}

// mustCommit fails the test unless a replica commits n commands, one after the other, each within a minute.
func (c *testCluster) mustCommit(at process.ID, n int) {
	c.t.Helper()
	for i := range n {
		if !c.commits(at, time.Minute) {
			c.t.Fatalf("replica %d did not commit command %d of %d: %v", at, i+1, n, c)
		}
	}
}

// compact lets all replicas truncate their logs.
func (c *testCluster) compact() {
	for _, id := range c.ids {
		s := c.replicas[id].state
		c.step(id, process.Input{Kind: process.Compact, State: &s})
	}
}

// String describes the replicas and the messages that honest ones could not deliver.
func (c *testCluster) String() string {
	s := fmt.Sprintf("at %v, unverifiable %v, oversized %v", c.now, c.unverifiable, c.oversized)
	for _, id := range c.ids {
		s += fmt.Sprintf("\n  replica %d: down %t, %+v", id, c.replicas[id].down, c.replicas[id].Status())
	}
	return s
}
