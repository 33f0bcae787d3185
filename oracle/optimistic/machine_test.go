package optimistic

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"althing/internal/freeport"
	"althing/process"
	"althing/protocol/raft"
	"althing/server/node"
)

var founders = process.Group{Voters: []process.ID{1, 2, 3}}

func TestImages(t *testing.T) {
	g, dir := newGame(t), t.TempDir()
	open := func(name string, group process.Group) *Machine {
		return must(OpenMachine(filepath.Join(dir, name), g.rules, group))
	}
	from, to := open("from", founders), open("to", process.Group{})
	larger := process.Group{Voters: []process.ID{1, 2, 3, 4}}
	if _, err := OpenMachine(from.path, testRules(2), founders); err == nil {
		t.Error("a machine starts again with other rules")
	}
	from.Apply([]process.Entry{
		{Index: 2, Epoch: 2, Req: process.Request{Kind: process.Command, Cmd: g.sign(ann, Assert{"a"})}},
		{Index: 3, Epoch: 2, Req: process.Request{Kind: process.Members, Cmd: process.AppendGroup(nil, larger)}},
	}, func(int, any) {})
	im := must(from.Image()).(image)
	for i := range im.data {
		changed := bytes.Clone(im.data)
		changed[i] ^= 1
		for _, b := range [][]byte{changed, im.data[:i]} {
			if _, err := to.Stage(bytes.NewReader(b)); err == nil || to.Load() == nil {
				t.Fatalf("damage at byte %d is not noticed", i)
			}
		}
	}
	g.books.Accounts[keys[ann]].Balance++
	if _, err := to.Stage(bytes.NewReader(g.image())); err == nil {
		t.Error("an image with new money is accepted")
	}
	want := process.State{Index: 3, Epoch: 2, Group: larger, Digest: must(im.Digest())}
	if got := must(to.Stage(bytes.NewReader(im.data))); !reflect.DeepEqual(got, want) {
		t.Errorf("staged %+v, want %+v", got, want)
	}
	query := []byte(g.network.ID(keys[ann], 1, "a"))
	if to.Read(query) != nil || open("to", founders).Read(query) != nil {
		t.Error("a staged image is in force")
	}
	if err := to.Load(); err != nil || to.Read(query) == nil || open("to", founders).Read(query) == nil {
		t.Errorf("a loaded image is not in force: %v", err)
	}
}

// FuzzImage requires that the votes of any accepted image can be counted.
func FuzzImage(f *testing.F) {
	g, r := newGame(f), rand.New(rand.NewPCG(1, 0))
	for i := range 200 {
		g.try(g.random(r))
		if b := g.image(); i%25 == 0 {
			f.Add(b[:len(b)-sha256.Size])
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		sum := sha256.Sum256(b)
		r, err := readImage(bytes.NewReader(slices.Concat(b, sum[:])), g.rules)
		if err != nil {
			return
		}
		for range 10 {
			r.ledger.books.Now++
			r.ledger.passDeadlines()
		}
		if err := r.ledger.Audit(); err != nil {
			t.Fatal(err)
		}
	})
}

// A cluster is three members of Raft with logs on disk and connections on loopback.
type cluster struct {
	t       *testing.T
	ctx     context.Context
	members map[process.ID]*member
}

type member struct {
	*Machine
	dir, address string
	node         *node.Node // nil while it is down
	loads        atomic.Int32
}

func (m *member) Load() error {
	m.loads.Add(1)
	return m.Machine.Load()
}

func (c *cluster) start(id process.ID) {
	m := c.members[id]
	m.Machine = must(OpenMachine(filepath.Join(m.dir, "ledger"), testRules(1), founders))
	m.node = must(node.Open(node.Options{Self: id, Cluster: 1, Dir: m.dir, Protocol: raft.Protocol,
		Listener: must(net.Listen("tcp", m.address)), Groups: map[uint32]process.Machine{1: m},
		Config: process.Config{Trailing: 1}, Limits: node.Limits{CompactEvery: 20, SegmentBytes: 1 << 20}}))
	for other, peer := range c.members {
		if other != id {
			m.node.SetPeer(other, peer.address)
		}
	}
}

// stop ends a member. Its machine loses what it had not made durable.
func (c *cluster) stop(id process.ID) {
	if m := c.members[id]; m.node != nil {
		if err := m.node.Close(); err != nil {
			c.t.Error(err)
		}
		m.node = nil
	}
}

// submit repeats a command until it has a result.
func (c *cluster) submit(at process.ID, signed []byte) (result error) {
	for {
		r, err := c.members[at].node.Group(1).Do(c.ctx, process.Command, signed)
		if err == nil {
			result, _ = r.(error)
			return result
		}
		if !errors.Is(err, node.ErrNoLeader) && !errors.Is(err, node.ErrLost) {
			c.t.Fatal(err)
		}
	}
}

// TestOnRaft stops the leader again and again with a command in flight, keeps it down until it needs an
// image, replays old commands, and restarts all members. Each must end with the books of a single ledger
// that got each command once.
func TestOnRaft(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c := &cluster{t, ctx, map[process.ID]*member{}}
	for _, id := range founders.Voters {
		c.members[id] = &member{dir: t.TempDir(), address: freeport.Addr(t)}
	}
	all := func(do func(process.ID)) {
		for id := range c.members {
			do(id)
		}
	}
	all(c.start)
	defer all(c.stop)

	single, r := newGame(t), rand.New(rand.NewPCG(5, 0))
	at, down := process.ID(1), process.ID(0)
	var used [][]byte
	for i := range 400 {
		by, command := single.random(r)
		signed, want := single.sign(by, command), single.try(by, command)
		if errors.Is(want, ErrNoAccount) {
			continue // it keeps its nonce, so a late copy could take effect
		}
		if used = append(used, signed); down == 0 && i%130 > 10 && i%130 < 100 {
			status, _ := c.members[at].node.Group(1).Status()
			down = max(1, status.Leader)
			c.members[down].node.Group(1).Submit(ctx, process.Command, signed, func(any, error) {})
			c.stop(down)
			at = down%3 + 1
		} else if down != 0 && i%130 >= 100 {
			c.start(down)
			at, down = down, 0
		}
		if got := c.submit(at, signed); fmt.Sprint(got) != fmt.Sprint(want) && !errors.Is(got, ErrNonce) {
			t.Fatalf("%#v: %v, want %v", command, got, want)
		}
		if i%10 == 0 && !errors.Is(c.submit(at, used[len(used)/2]), ErrNonce) {
			t.Fatal("an old command was applied again")
		}
	}
	all(c.stop)
	all(c.start)
	var loads int32
	for id, m := range c.members {
		c.submit(id, used[0]) // returns when the member has applied all earlier entries
		loads += m.loads.Load()
		m.View(func(l *Ledger) {
			if err := l.Audit(); err != nil || !reflect.DeepEqual(l.books, single.books) {
				t.Errorf("member %d has other books: %v", id, err)
			}
		})
	}
	decided := slices.ContainsFunc(single.books.Settled, func(a Assertion) bool { return a.Status == False })
	if loads == 0 || !decided {
		t.Errorf("the run is too tame: %d images loaded, a dispute won: %v", loads, decided)
	}
}
