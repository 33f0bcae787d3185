package e2e

import (
	endian "encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
)

// A peerRelay carries the connections between the members of a cluster, so that a test can partition them.
type peerRelay struct {
	mu       sync.Mutex
	ids      map[int]uint16 // the transport's ID of each member
	isolated uint16         // 0: none
	links    map[net.Conn][2]uint16
}

// relayPeers makes the members of a planned cluster reach each other through a relay.
func (c *cluster) relayPeers() *peerRelay {
	r := &peerRelay{ids: map[int]uint16{}, links: map[net.Conn][2]uint16{}}
	var initial []string
	for i, args := range c.args {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { l.Close() })
		target := strings.TrimPrefix(args[slices.Index(args, "--listen-peer-urls")+1], "http://")
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go r.forward(conn, i, target)
			}
		}()
		initial = append(initial, fmt.Sprintf("m%d=http://%s", i, l.Addr()))
		c.args[i] = append(args, "--initial-advertise-peer-urls=http://"+l.Addr().String())
	}
	for _, args := range c.args {
		args[slices.Index(args, "--initial-cluster")+1] = strings.Join(initial, ",")
	}
	return r
}

// forward relays a connection to a member until either side closes it.
func (r *peerRelay) forward(from net.Conn, member int, target string) {
	defer from.Close()
	var hello [20]byte // The transport's first message has the IDs of both ends at this offset.
	if _, err := io.ReadFull(from, hello[:]); err != nil {
		return
	}
	ends := [2]uint16{endian.LittleEndian.Uint16(hello[16:]), endian.LittleEndian.Uint16(hello[18:])}
	if !r.admit(from, member, ends) {
		return
	}
	to, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer to.Close()
	go func() {
		_, _ = io.Copy(from, to) // The members notice a broken connection.
		from.Close()
	}()
	if _, err := to.Write(hello[:]); err == nil {
		_, _ = io.Copy(to, from)
	}
}

func (r *peerRelay) admit(conn net.Conn, member int, ends [2]uint16) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ends[1] != 0 {
		r.ids[member] = ends[1]
	}
	if r.isolated != 0 && slices.Contains(ends[:], r.isolated) {
		return false
	}
	r.links[conn] = ends
	return true
}

// isolate partitions a member from the others, until heal.
func (r *peerRelay) isolate(member int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isolated = r.ids[member]
	for conn, ends := range r.links {
		if slices.Contains(ends[:], r.isolated) {
			conn.Close()
			delete(r.links, conn)
		}
	}
}

func (r *peerRelay) heal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isolated = 0
}
