package pnyx

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
)

// A cluster delivers messages in order, through the codec and the signature check, as a host does. It fails the test
// if a replica sends a message that exceeds the frame.
type cluster struct {
	*testing.T
	cfg      process.Config
	group    []process.ID
	replicas map[process.ID]*Replica
	disks    map[process.ID][][]byte
	down     map[process.ID]bool
	now      time.Duration
	queue    []flight
	filter   func(*flight) bool // may change a message before it is signed; false drops it
	answers  []string

	unverified int // messages that failed the signature check

	known   map[process.ID][]process.ID  // of joiners
	keys    func(at, of process.ID) bool // whether a host has a key; nil: all have all
	monitor process.Monitor              // nil: none
}

func newCluster(t *testing.T, n int, cfg process.Config) *cluster {
	c := &cluster{T: t, cfg: cfg, replicas: map[process.ID]*Replica{}, disks: map[process.ID][][]byte{},
		down: map[process.ID]bool{}, known: map[process.ID][]process.ID{}}
	for id := range process.ID(n) {
		c.group = append(c.group, id+1)
	}
	for _, id := range c.group {
		c.restart(id)
	}
	return c
}

func encode(m process.Msg) []byte {
	b, _ := m.AppendBinary(nil) // never fails, by its contract
	return b
}

func (c *cluster) decode(b []byte) process.Msg {
	m, err := Decode(b)
	if err != nil {
		c.Fatal(err)
	}
	return m
}

// restart replaces a replica by one that has recovered from its disk.
func (c *cluster) restart(id process.ID) {
	cfg := c.cfg
	cfg.Self = id
	state := &process.State{Group: process.Group{Voters: slices.Clone(c.group)}}
	if known := c.known[id]; known != nil {
		cfg.Known, state = &process.Group{Voters: known}, &process.State{}
	}
	if c.replicas[id] = Protocol.New(cfg).(*Replica); c.monitor != nil {
		c.monitor.Crashed(id)
	}
	for _, b := range c.disks[id] {
		c.step(id, process.Input{Kind: process.Recover, Msg: c.decode(b)})
	}
	c.step(id, process.Input{Kind: process.Start, State: state})
}

func (c *cluster) step(id process.ID, in process.Input) {
	var out process.Output
	in.Now = c.now
	c.replicas[id].Step(in, &out)
	if c.monitor != nil {
		if err := c.monitor.Stepped(id, c.replicas[id], &in, out.Effects); err != nil {
			c.Fatal(err)
		}
	}
	for _, e := range out.Effects {
		switch e.Kind {
		case process.Checkpoint:
			c.disks[id] = [][]byte{encode(e.Msg)}
		case process.Save:
			c.disks[id] = append(c.disks[id], encode(e.Msg))
		case process.Send:
			if f := (flight{id, e.To, e.Msg}); c.filter == nil || c.filter(&f) {
				c.queue = append(c.queue, f)
			}
		case process.Reply:
			c.answers = append(c.answers, string(e.Data))
		case process.Refuse:
			c.answers = append(c.answers, e.Why.String()+": "+string(e.Data))
		case process.Unsure:
			c.answers = append(c.answers, "Unsure: "+string(e.Data))
		}
	}
}

// send delivers a message that the test wrote, and all that follows from it.
func (c *cluster) send(from process.ID, m process.Msg, to ...process.ID) {
	for _, id := range to {
		c.queue = append(c.queue, flight{from, id, m})
	}
	c.deliver()
}

func (c *cluster) deliver() {
	for len(c.queue) > 0 {
		f := c.queue[0]
		c.queue = c.queue[1:]
		c.arrive(f)
	}
}

func (c *cluster) arrive(f flight) {
	if c.down[f.to] || c.replicas[f.to] == nil {
		return
	}
	b := encode(simsig.Sign(f.msg, f.from))
	if len(b) > c.cfg.Frame() {
		c.Fatalf("replica %d sends a %s of %d bytes", f.from, f.msg.Kind(), len(b))
	}
	has := func(id process.ID) bool { return c.keys == nil || c.keys(f.to, id) }
	if m := c.decode(b); process.Authentic(m, f.from, keyring(has)) {
		c.step(f.to, process.Input{Kind: process.Receive, From: f.from, Msg: m})
	} else {
		c.unverified++
	}
}

// A keyring verifies the signatures of the replicas for which it is true.
type keyring func(process.ID) bool

func (k keyring) Verify(by process.ID, digest, signature []byte) bool {
	return k(by) && bytes.Equal(signature, simsig.Signature(by, digest))
}

func (c *cluster) submit(id process.ID, format string, args ...any) {
	c.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{{Cmd: fmt.Appendf(nil, format, args...)}}})
	c.deliver()
}

func (c *cluster) tick(n int) {
	for range n {
		c.now += c.replicas[1].cfg.Heartbeat
		for _, id := range c.group {
			if !c.down[id] {
				c.step(id, process.Input{Kind: process.Timeout, Timer: tick})
				c.deliver()
			}
		}
	}
}

// passBarriers writes at replica 1 until it has passed n more barriers.
func (c *cluster) passBarriers(n uint64) {
	c.Helper()
	n += c.replicas[1].barriers
	for i := 0; c.replicas[1].barriers < n; i++ {
		if i == 1000 {
			c.Fatalf("no barrier: %s", c.replicas[1].Explain(c.now))
		}
		c.submit(1, "put filler %d", i)
		c.tick(1)
	}
}

// agree checks that the running replicas have the same data and barriers, and that a key has a value.
func (c *cluster) agree(key, value string) {
	c.Helper()
	first := c.replicas[1]
	for _, id := range c.group {
		r := c.replicas[id]
		switch got := string(r.data[key].value); {
		case c.down[id]:
		case got != value:
			c.Errorf("replica %d has %s = %q, want %q; %s", id, key, got, value, r.Explain(c.now))
		case r.barriers != first.barriers || !bytes.Equal(r.AppendContents(nil), first.AppendContents(nil)):
			c.Errorf("replica %d differs from replica 1, after %d and %d barriers", id, r.barriers, first.barriers)
		}
	}
}
