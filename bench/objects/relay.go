package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/dynamo"
	"althing/server/node"
	"althing/server/objects"
	"althing/server/objects/riak"
)

// relay is the floor: a coordinator that passes each write to all others, over the links and disks that dynamo has,
// and answers when two disks have it. Nothing is ever read, merged or sent again.
type relay struct {
	self  process.ID
	group []process.ID
	last  uint64
	calls map[uint64]*relayed
}

type relayed struct {
	req   process.Request
	disks int
}

// copied brings a write to another node, and is its record. With no data it says that the disk has it.
type copied struct {
	ID   uint64
	Data []byte
}

func (*copied) Kind() string { return "Copied" }

func (c *copied) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendBytes(wire.AppendUints(b, c.ID), c.Data), nil
}

var relaying = process.Protocol{
	Name: "relay",
	New: func(c process.Config) process.Process {
		return &relay{self: c.Self, calls: make(map[uint64]*relayed)}
	},
	Decode: func(b []byte) (process.Msg, error) {
		d := wire.Decoder{B: b}
		c := &copied{d.Uint(), d.Bytes()}
		if !d.Done() {
			return nil, errors.New("relay: not a message")
		}
		return c, nil
	},
	Facts: process.Facts{Stores: true, Faults: process.Crash},
}

// disksNeeded is W.
const disksNeeded = 2

func (r *relay) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Start:
		r.group = in.State.Group.Voters
	case process.Submit:
		for _, q := range in.Reqs {
			r.last++
			r.calls[r.last] = &relayed{req: q}
			c := &copied{r.last, q.Cmd}
			out.Save(c)
			for _, id := range r.group {
				if id != r.self {
					out.SendNow(id, c)
				}
			}
			out.Send(r.self, &copied{ID: r.last})
		}
	case process.Receive:
		c := in.Msg.(*copied)
		if len(c.Data) > 0 {
			out.Save(c)
			out.Send(in.From, &copied{ID: c.ID})
			return
		}
		if x := r.calls[c.ID]; x != nil {
			if x.disks++; x.disks == disksNeeded {
				out.Reply(x.req, nil)
			}
			if x.disks == len(r.group) {
				delete(r.calls, c.ID)
			}
		}
	}
}

func (*relay) Status() process.Status                           { return process.Status{Role: "node"} }
func (*relay) Progress(b []process.Progress) []process.Progress { return b }
func (r *relay) Clone() process.Process                         { c := *r; return &c }
func (*relay) AppendState(b []byte) []byte                      { return b }

// usualToken is as long as those of dynamo, so that the floor gets the same requests.
const usualToken = "1:1200-1200,3:1500-1500;3:1500;1798000000000+1;c0de"

// writer is the way of the HTTP API to the relay.
type writer struct{ *node.LeaderlessReplica }

func (w writer) Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	cmd, _ := c.AppendBinary(nil) // never fails
	_, err := w.LeaderlessReplica.Do(ctx, process.Command, cmd)
	return &dynamo.Answer{Token: usualToken}, err
}

func (writer) Keys(context.Context, string, uint64, int) ([]string, uint64, error) {
	return nil, 0, nil
}
func (writer) Now() time.Time { return time.Now() }

func (writer) Stats() map[string]any { return nil }

// usual are buckets that all have the usual properties.
type usual struct{}

func (usual) Properties(string) (p objects.Properties, ok bool) { return p, false }
func (usual) Update(context.Context, string, objects.Properties, objects.Change) error {
	return errors.New("not here")
}
func (usual) Names() []string { return nil }

// anybody may do everything.
type anybody struct{}

func (anybody) Enabled() bool                               { return false }
func (anybody) Login(context.Context, string, string) error { return nil }
func (anybody) Allows(string, string, bool) bool            { return true }

// A Place says where a relay runs: its number, its directory, and where all of them listen, first for each other and then
// for clients.
type Place struct {
	ID      int
	Dir     string
	Peers   []string
	Clients []string
}

// Relay runs one until in ends.
func Relay(p *Place, in io.Reader) error {
	self := process.ID(p.ID)
	o := node.Options{Self: self, Cluster: 1, WireVersion: 1, Dir: filepath.Join(p.Dir, "relay")}
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return err
	}
	var g process.Group
	for i := range p.Peers {
		g.Voters = append(g.Voters, process.ID(i+1))
	}
	o.Leaderless = map[uint32]node.LeaderlessOptions{1: {Protocol: relaying, Group: g}}
	var err error
	if o.Listener, err = net.Listen("tcp", p.Peers[self-1]); err != nil {
		return err
	}
	clients, err := net.Listen("tcp", p.Clients[self-1])
	if err != nil {
		return errors.Join(err, o.Listener.Close())
	}
	n, err := node.Open(o)
	if err != nil {
		return fmt.Errorf("open the node: %w", err)
	}
	for i, addr := range p.Peers {
		if id := process.ID(i + 1); id != self {
			n.SetPeer(id, addr)
		}
	}
	s := http.Server{Handler: riak.New(riak.Options{Store: writer{n.Leaderless(1)}, Buckets: usual{}, Guard: anybody{}})}
	go func() {
		_, _ = io.Copy(io.Discard, in) // until the parent ends, or wants us to
		s.Close()
	}()
	if err = s.Serve(clients); errors.Is(err, http.ErrServerClosed) {
		err = nil
	}
	return errors.Join(err, n.Close())
}
