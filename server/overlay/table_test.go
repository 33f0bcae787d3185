package overlay

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func testPeer(host string, nonce int, outbound bool) *peer {
	return &peer{host: host, subnet: subnetOf(host), nonce: uint64(nonce), outbound: outbound}
}

func TestOneSubnetCannotKeepOthersOut(t *testing.T) {
	var slots table
	var last *peer
	for i := range Slots - maxOutbound {
		last = testPeer(fmt.Sprint("203.0.113.", i), i, false)
		if _, err := slots.add(last, epoch.Add(time.Duration(i))); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := slots.add(testPeer("203.0.113.99", 99, false), epoch); !errors.Is(err, errFull) {
		t.Errorf("one more of that subnet: %v", err)
	}
	if displaced, err := slots.add(testPeer("198.51.100.1", 100, false), epoch); displaced != last {
		t.Errorf("a peer of another subnet displaces %v: %v", displaced, err)
	}
	if displaced, err := slots.add(testPeer("192.0.2.1", 101, true), epoch); displaced != nil || err != nil {
		t.Errorf("an outbound peer displaces %v: %v", displaced, err)
	}
}

// TestSimultaneousDials: whatever the order of their hellos, two nodes keep the same one of their two connections.
func TestSimultaneousDials(t *testing.T) {
	for _, outboundFirst := range []bool{false, true} {
		for own, other := range map[int]int{1: 2, 2: 1} {
			slots := table{nonce: uint64(own)}
			_, _ = slots.add(testPeer("192.0.2.1", other, outboundFirst), epoch)
			_, _ = slots.add(testPeer("192.0.2.1", other, !outboundFirst), epoch)
			if out, in := slots.count(isOutbound), slots.count(isInbound); out+in != 1 || (out == 1) != (own < other) {
				t.Errorf("node %d has %d outbound and %d inbound connections", own, out, in)
			}
		}
	}
}

func TestAClaimedNonceDisplacesNobody(t *testing.T) {
	var slots table
	_, _ = slots.add(testPeer("192.0.2.1", 7, false), epoch)
	if displaced, err := slots.add(testPeer("203.0.113.1", 7, false), epoch); displaced != nil || err != nil {
		t.Errorf("it displaces %v: %v", displaced, err)
	}
}

func TestGate(t *testing.T) {
	g, entered := newGate(), 0
	for g.enter(fmt.Sprint("203.0.113.", entered), epoch) {
		entered++
	}
	if entered != maxAcceptedPerSubnet || !g.enter("198.51.100.1", epoch) {
		t.Errorf("one subnet has opened %d connections, or keeps another out", entered)
	}
	for entered = 0; g.enter("192.0.2.1", epoch); entered++ {
		g.leave("192.0.2.1")
	}
	if entered != int(subnetHandshakeRate.burst) || !g.enter("192.0.2.1", epoch.Add(time.Second)) {
		t.Errorf("one host has made %d handshakes at once, or none later", entered)
	}
	g.ban("2001:db8::1", "", epoch)
	g.ban("127.0.0.1", "127.0.0.1:1", epoch)
	if g.enter("2001:db8::2", epoch) || !g.enter("2001:db8::2", epoch.Add(banTime)) {
		t.Error("a ban does not cover the machine's other addresses, or does not end")
	}
	if !g.banned("127.0.0.1", "127.0.0.1:1", epoch) || g.banned("127.0.0.1", "127.0.0.1:2", epoch) {
		t.Error("a ban does not tell the nodes of this machine apart")
	}
	for i := range 2 * maxBans {
		g.ban(fmt.Sprintf("10.0.%d.%d", i/256, i%256), "", epoch)
	}
	if n := g.activeBans(epoch); n != maxBans {
		t.Errorf("there are %d bans", n)
	}
}
