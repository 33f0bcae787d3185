package overlay

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"althing/process"
	"althing/server/member/core"
	"althing/server/node/transport"
	"althing/sim/rng"
	"althing/sim/wholecluster/simnet"
)

// These tests run on a simulated network, in virtual time.
const testNetwork, testPort, testMaxMessage = 7, 2380, 1 << 20

type text []byte

func (m text) AppendBinary(b []byte) ([]byte, error) { return append(b, m...), nil }

// memoryFS keeps the address book of one node.
type memoryFS struct {
	core.FS
	book atomic.Pointer[[]byte]
}

func (m *memoryFS) WriteFile(_ string, data []byte) error { m.book.Store(&data); return nil }

func (m *memoryFS) ReadFile(string) ([]byte, error) {
	if b := m.book.Load(); b != nil {
		return *b, nil
	}
	return nil, errors.New("there is no such file")
}

type testNode struct {
	*Overlay
	net      *simnet.Network
	addr     netip.Addr
	files    memoryFS
	received atomic.Int64 // bytes
	stop     func()
}

func (n *testNode) address() string { return netip.AddrPortFrom(n.addr, testPort).String() }

// start starts a node that takes the message "forged" for one. Behind NAT, nobody can dial it.
func (n *testNode) start(t *testing.T, nat bool, seeds ...*testNode) {
	sockets, port := n.net.Start(n.addr), uint16(testPort)
	if nat {
		port++
	}
	l, err := sockets.Listen(port)
	if err != nil {
		t.Fatal(err)
	}
	o := New(Options{Env: core.Env{Dial: sockets.Dial}.WithDefaults(), Dir: core.Dir{FS: &n.files},
		Network: testNetwork, Listen: n.address(), MaxMessage: testMaxMessage, Log: slog.New(slog.DiscardHandler)})
	for _, seed := range seeds {
		o.Add([]Seed{{Address: seed.address()}})
	}
	peerPort, err := transport.New(l, transport.Config{Self: 1, Cluster: testNetwork, Overlay: o,
		Handle: func(process.ID, []transport.Frame) error { panic("a member's frame has arrived") }})
	if err != nil {
		t.Fatal(err)
	}
	o.Start(func(_ int, payload []byte) (func(), error) {
		if n.received.Add(int64(len(payload))); string(payload) == "forged" {
			return nil, errors.New("forged")
		}
		switch string(payload) {
		case "costly":
			time.Sleep(time.Second)
		case "queued":
			return func() { time.Sleep(time.Second) }, nil
		}
		return nil, nil
	})
	n.Overlay, n.stop = o, func() { o.Close(); _ = peerPort.Close(); sockets.Kill() }
	t.Cleanup(n.stop)
}

func (n *testNode) peers() []string {
	s := n.Status()
	return slices.Concat(s.Inbound, s.Outbound)
}

func (n *testNode) broadcast(m text) (sent int) {
	for slot := range Slots {
		if n.Send(slot, m) {
			sent++
		}
	}
	return sent
}

// startNodes starts nodes in one subnet, which all know only the first.
func startNodes(t *testing.T, count int) (all []*testNode) {
	network := simnet.New(rng.New(1, 1), time.Millisecond)
	t.Cleanup(func() { time.Sleep(time.Minute) }) // The network's timers must fire before the test ends.
	for i := range count {
		all = append(all, &testNode{net: network, addr: netip.AddrFrom4([4]byte{203, 0, 113, byte(i + 1)})})
		all[i].start(t, false, all[0])
	}
	return all
}

// component returns how many nodes the first one reaches.
func component(all []*testNode) int {
	reached := []string{all[0].address()}
	for i := 0; i < len(reached); i++ {
		n := all[slices.IndexFunc(all, func(n *testNode) bool { return n.address() == reached[i] })]
		for _, p := range n.peers() {
			if !slices.Contains(reached, p) {
				reached = append(reached, p)
			}
		}
	}
	return len(reached)
}

// TestGossipAndPartition has more nodes than the first has slots, and enough on each side to fill its outbound ones.
func TestGossipAndPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startNodes(t, 40)
		time.Sleep(25 * time.Second)
		for _, n := range all {
			peers := slices.Sorted(slices.Values(n.peers()))
			if len(peers) < maxOutbound || slices.Contains(peers, n.address()) ||
				len(slices.Compact(slices.Clone(peers))) != len(peers) {
				t.Fatalf("%s has the peers %v", n.address(), peers)
			}
		}
		var heal []func()
		for _, a := range all[:20] {
			for _, b := range all[20:] {
				heal = append(heal, a.net.Cut(a.addr, b.addr), a.net.Cut(b.addr, a.addr))
			}
		}
		if time.Sleep(time.Minute); component(all) != 20 {
			t.Fatalf("during the partition, the first node reaches %d", component(all))
		}
		for _, h := range heal {
			h()
		}
		if time.Sleep(2 * rotateEvery); component(all) != len(all) {
			t.Errorf("after the partition, the first node reaches %d", component(all))
		}
	})
}

func TestRestartBehindNAT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startNodes(t, 3)
		time.Sleep(gossipEvery)
		all[0].stop()
		all[2].stop()
		all[2].start(t, true) // Its only seed is gone.
		time.Sleep(gossipEvery)
		all[1].broadcast(text("block"))
		if time.Sleep(time.Second); all[2].received.Load() != int64(len("block")) {
			t.Errorf("it has received %d bytes, from %v", all[2].received.Load(), all[2].peers())
		}
	})
}

func TestBans(t *testing.T) {
	for name, misbehave := range map[string]func(*testNode){
		"forged": func(n *testNode) { n.broadcast(text("forged")) },
		"too large": func(n *testNode) {
			n.mu.Lock()
			defer n.mu.Unlock()
			for p := range n.table.peers {
				p.queue = append(p.queue, bytes.Repeat([]byte{0x7f}, 8))
				p.wake <- struct{}{}
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			all := startNodes(t, 2)
			time.Sleep(time.Second)
			misbehave(all[1])
			time.Sleep(banTime - time.Second)
			if s := all[0].Status(); len(all[0].peers()) > 0 || s.Banned != 1 || s.Refused == 0 {
				t.Errorf("%s: during the ban: %+v", name, s)
			}
			if time.Sleep(maxRetry); len(all[0].peers()) != 1 {
				t.Errorf("%s: after the ban: %+v", name, all[0].Status())
			}
		})
	}
}

func TestRates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startNodes(t, 2)
		time.Sleep(time.Second)
		queued := 0
		for large := make(text, testMaxMessage); all[0].broadcast(large) > 0; {
			queued += len(large)
		}
		if limit := maxQueuedBytes + int(byteRate.burst) + testMaxMessage; queued > limit {
			t.Errorf("%d bytes were taken at once; the limit is %d", queued, limit)
		}
		if time.Sleep(2 * time.Second); all[1].received.Swap(0) != int64(queued) {
			t.Error("the queue has not arrived")
		}
		for range 5 * int(frameRate.perSecond) {
			all[0].broadcast(text("x"))
		}
		time.Sleep(time.Second)
		if n := float64(all[1].received.Load()); n < frameRate.burst || n > frameRate.burst+frameRate.perSecond+1 {
			t.Errorf("%.0f messages have arrived in a second", n)
		}
	})
}

// TestRefusals: the peer port takes neither another network, nor anybody who claims to be a member.
func TestRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		sockets := n.net.Start(netip.MustParseAddr("198.51.100.1"))
		defer sockets.Kill()
		_, err := transport.DialOverlay(t.Context(), sockets.Dial, n.address(), nil, testNetwork+1, 0)
		if !strings.Contains(fmt.Sprint(err), "belongs to network 0000000000000008") {
			t.Errorf("another network: %v", err)
		}
		l, _ := sockets.Listen(testPort)
		member, err := transport.New(l, transport.Config{Self: 2, Cluster: testNetwork, Dial: sockets.Dial,
			Handle: func(process.ID, []transport.Frame) error { return nil }})
		if err != nil {
			t.Fatal(err)
		}
		defer member.Close()
		member.Add(1, n.address())
		if err := member.Tried(t.Context(), 1); !strings.Contains(fmt.Sprint(err), "no member connections") {
			t.Errorf("a member: %v", err)
		}
		_, err = transport.DialOverlay(t.Context(), n.o.Dial, l.Addr().String(), nil, testNetwork, 0)
		if !strings.Contains(fmt.Sprint(err), "not to an open network") {
			t.Errorf("at a closed cluster: %v", err)
		}
	})
}
