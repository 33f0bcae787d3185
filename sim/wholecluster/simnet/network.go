// Package simnet is an in-memory TCP network with delays, resets and partitions.
//
// As with TCP, a partition loses no data: bytes wait until the link heals, or until the connection times out. The
// package is meant for virtual time, in which a delay costs nothing.
package simnet

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"althing/sim/rng"
)

const (
	// deadAfter is how long a connection survives without an answer from the other host, as with TCP keep-alive.
	deadAfter = 15 * time.Second
	// synInterval is how often a connection attempt is repeated.
	synInterval = 200 * time.Millisecond
	// firstPort is the lowest ephemeral port.
	firstPort = 32768
)

// A link is one direction between two hosts.
type link struct{ from, to netip.Addr }

// A Network connects hosts. One lock guards all of its state, including that of the connections.
type Network struct {
	mu        sync.Mutex
	random    rng.Source
	latency   time.Duration
	slow      map[link]time.Duration
	cuts      map[link]int // how many faults cut each link
	silent    map[netip.Addr]bool
	listeners map[netip.AddrPort]*listener
	conns     map[*conn]bool
	ports     uint16
}

// New returns a network in which a segment takes between half the latency and all of it.
func New(random rng.Source, latency time.Duration) *Network {
	return &Network{random: random, latency: latency, slow: make(map[link]time.Duration), cuts: make(map[link]int),
		silent: make(map[netip.Addr]bool), listeners: make(map[netip.AddrPort]*listener), conns: make(map[*conn]bool)}
}

// Cut stops the traffic in one direction between two hosts, until heal is called.
func (n *Network) Cut(from, to netip.Addr) (heal func()) {
	l := link{from, to}
	n.change(func() { n.cuts[l]++ })
	return func() { n.change(func() { n.cuts[l]-- }) }
}

// Delay adds up to d to each segment in one direction between two hosts, until heal is called.
func (n *Network) Delay(from, to netip.Addr, d time.Duration) (heal func()) {
	l := link{from, to}
	n.change(func() { n.slow[l] += d })
	return func() { n.change(func() { n.slow[l] -= d }) }
}

// Reset resets about half of the connections of a host, and returns their number. Data in flight are lost.
func (n *Network) Reset(host netip.Addr) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range slices.Collect(maps.Keys(n.conns)) {
		if c.local.Addr() == host && n.random.Below(2) == 0 {
			c.fail(syscall.ECONNRESET)
			c.peer.fail(syscall.ECONNRESET)
			count++
		}
	}
	return count
}

// change applies f, and lets all connections see the result.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	for c := range n.conns {
		c.reconsider()
	}
}

func (n *Network) open(from, to netip.Addr) bool { return n.cuts[link{from, to}] == 0 }

// reachable reports whether a segment from one host would be answered by the other.
func (n *Network) reachable(from, to netip.Addr) bool {
	return n.open(from, to) && n.open(to, from) && !n.silent[to]
}

func (n *Network) delay(from, to netip.Addr) time.Duration {
	most := n.latency + n.slow[link{from, to}]
	return n.random.Between(most/2, most)
}

// A Process owns sockets on a host.
type Process struct {
	net    *Network
	host   netip.Addr
	killed bool
}

// Start returns a new process on a host, and powers that on.
func (n *Network) Start(host netip.Addr) *Process {
	n.change(func() { delete(n.silent, host) })
	return &Process{net: n, host: host}
}

// Kill closes the sockets of a process, and fences it: its further attempts to connect never complete.
func (p *Process) Kill() { p.end((*conn).close) }

// PowerOff is like Kill, but the peers are not told. Their connections are reset when the host is back.
func (p *Process) PowerOff() {
	p.net.change(func() { p.net.silent[p.host] = true })
	p.end(func(c *conn) {
		c.peer.orphaned = true
		c.fail(net.ErrClosed)
	})
}

func (p *Process) end(closeConn func(*conn)) {
	n := p.net
	n.change(func() {
		p.killed = true
		for c := range n.conns {
			if c.owner == p {
				closeConn(c)
			}
		}
		for _, l := range n.listeners {
			if l.owner == p {
				l.close()
			}
		}
	})
}

// Listen listens on a port of the host.
func (p *Process) Listen(port uint16) (net.Listener, error) {
	n, at := p.net, netip.AddrPortFrom(p.host, port)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[at] != nil || p.killed {
		return nil, opError("listen", at, syscall.EADDRINUSE)
	}
	l := &listener{owner: p, at: at}
	l.ready.L, n.listeners[at] = &n.mu, l
	return l, nil
}

// Dial connects to an IP address and port, like the method of net.Dialer.
func (p *Process) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	n, began := p.net, time.Now()
	n.mu.Lock()
	wait := n.delay(p.host, to.Addr()) + n.delay(to.Addr(), p.host)
	n.mu.Unlock()
	for ; ; wait = synInterval {
		select {
		case <-ctx.Done():
			return nil, opError("dial", to, ctx.Err())
		case <-time.After(wait):
		}
		if c, err := p.connect(to); c != nil || err != nil {
			return c, err
		}
		if time.Since(began) > deadAfter {
			return nil, opError("dial", to, syscall.ETIMEDOUT)
		}
	}
}

// connect returns neither a connection nor an error if the other host does not answer.
func (p *Process) connect(to netip.AddrPort) (net.Conn, error) {
	n := p.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.killed || !n.reachable(p.host, to.Addr()) {
		return nil, nil
	}
	l := n.listeners[to]
	if l == nil {
		return nil, opError("dial", to, syscall.ECONNREFUSED)
	}
	n.ports++
	client := n.newConn(p, netip.AddrPortFrom(p.host, firstPort|n.ports))
	server := n.newConn(l.owner, to)
	client.peer, server.peer = server, client
	l.backlog = append(l.backlog, server)
	l.ready.Signal()
	return client, nil
}

func opError(op string, at netip.AddrPort, err error) error {
	if errno, ok := err.(syscall.Errno); ok {
		err = os.NewSyscallError(op, errno)
	}
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
}

type listener struct {
	owner   *Process
	at      netip.AddrPort
	ready   sync.Cond
	backlog []*conn
	closed  bool
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func (l *listener) Accept() (net.Conn, error) {
	l.ready.L.Lock()
	defer l.ready.L.Unlock()
	for len(l.backlog) == 0 && !l.closed {
		l.ready.Wait()
	}
	if l.closed {
		return nil, opError("accept", l.at, net.ErrClosed)
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.ready.L.Lock()
	defer l.ready.L.Unlock()
	if l.closed {
		return opError("close", l.at, net.ErrClosed)
	}
	l.close()
	return nil
}

func (l *listener) close() {
	l.closed = true
	delete(l.owner.net.listeners, l.at)
	for _, c := range l.backlog {
		c.close()
	}
	l.ready.Broadcast()
}
