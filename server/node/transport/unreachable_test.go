package transport

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"althing/process"
	"althing/sim/rng"
	"althing/sim/wholecluster/simnet"
)

// TestUnreachable runs in virtual time.
func TestUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(rng.New(1, 0), time.Millisecond)
		hosts := map[process.ID]netip.Addr{1: netip.MustParseAddr("10.0.0.1"), 2: netip.MustParseAddr("10.0.0.2")}
		var reports atomic.Int32
		var refuse atomic.Bool
		open := func(id process.ID, c Config) *Transport {
			p := network.Start(hosts[id])
			ln, err := p.Listen(1)
			must(t, err)
			c.Self, c.Handle = id, func(process.ID, []Frame) error { return nil }
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				if id == 1 && refuse.Load() {
					address = hosts[2].String() + ":2" // Nothing listens there.
				}
				return p.Dial(ctx, network, address)
			}
			tr, err := New(ln, c)
			must(t, err)
			tr.Add(3-id, hosts[3-id].String()+":1")
			return tr
		}
		expect := func(when string, after time.Duration, want int32) {
			t.Helper()
			if time.Sleep(after); reports.Load() != want {
				t.Errorf("%s: %d reports, want %d", when, reports.Load(), want)
			}
		}
		a := open(1, Config{Unreachable: func(process.ID) { reports.Add(1) }})
		defer a.Close()
		expect("before the first connection", time.Second, 0)
		b := open(2, Config{})
		expect("connected", 5*time.Second, 0)

		b.Close()
		time.Sleep(DefaultGrace * 3 / 4)
		b = open(2, Config{})
		expect("after an outage within the grace", 5*time.Second, 0)

		refuse.Store(true)
		b.mu.Lock()
		b.inbound[1].conn.Close()
		b.mu.Unlock()
		expect("while the peer's own connection lasts", 5*time.Second, 0)
		refuse.Store(false)
		expect("connected again", 5*time.Second, 0)

		b.Close()
		expect("after the grace", DefaultGrace*5/4, 1)
		expect("much later", 5*time.Second, 1)
	})
}
