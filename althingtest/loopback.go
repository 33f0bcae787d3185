package althingtest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
)

// A loopback connects the members of a Cluster. Their addresses are only names, so that a member can listen on any free
// port at each start.
type loopback struct {
	mu    sync.Mutex
	ports map[string]string // the real address of each connected member
	side  []string          // the members on one side of the partition
	links map[*link]bool
}

// A link is the dialer's end of a connection.
type link struct {
	net.Conn
	network  *loopback
	from, to string
}

func addressOf(name string) string { return net.JoinHostPort(name, "7000") }

func (n *loopback) listen(name string) (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	n.update(func() {
		if n.ports == nil {
			n.ports, n.links = make(map[string]string), make(map[*link]bool)
		}
		n.ports[name] = l.Addr().String()
	})
	return l, nil
}

func (n *loopback) disconnect(name string)  { n.update(func() { delete(n.ports, name) }) }
func (n *loopback) partition(side []string) { n.update(func() { n.side = slices.Clone(side) }) }

// update changes the network, and closes the connections that it no longer allows.
func (n *loopback) update(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	for l := range n.links {
		if !n.allows(l.from, l.to) {
			_ = l.Conn.Close() // Its user finds out.
		}
	}
}

func (n *loopback) allows(from, to string) bool {
	return n.ports[from] != "" && n.ports[to] != "" && slices.Contains(n.side, from) == slices.Contains(n.side, to)
}

func (n *loopback) dialer(from string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		to, _, _ := net.SplitHostPort(address)
		n.mu.Lock()
		defer n.mu.Unlock()
		if !n.allows(from, to) {
			return nil, fmt.Errorf("member %s is stopped or partitioned", to)
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, n.ports[to])
		if err != nil {
			return nil, err
		}
		l := &link{conn, n, from, to}
		n.links[l] = true
		return l, nil
	}
}

func (l *link) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	delete(l.network.links, l)
	return l.Conn.Close()
}
