package durable

import (
	"context"
	"fmt"
	"io"
	"net"

	"althing"
)

// library is a member on the public package althing, with its defaults.
type library struct {
	id       int
	dir      string
	listener net.Listener
	replica  *althing.Replica
}

func openLibrary(id int, dir string) (*library, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	return &library{id: id, dir: dir, listener: l}, err
}

func (l *library) addr() string { return l.listener.Addr().String() }

func (l *library) join(peers []string) (err error) {
	c := althing.Config{Name: fmt.Sprint(l.id), Dir: l.dir, Peers: make(map[string]string), Listener: l.listener}
	for i, address := range peers {
		c.Peers[fmt.Sprint(i+1)] = address
	}
	if l.replica, err = althing.Open(c, new(count)); err != nil || l.id != 1 {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return l.replica.TransferLeadership(ctx, c.Name)
}

func (l *library) propose(_ int, cmd []byte) error {
	_, err := l.replica.Do(context.Background(), cmd)
	return err
}

func (l *library) close() error {
	if l.replica == nil {
		return l.listener.Close()
	}
	return l.replica.Close()
}

// count counts commands, like the machines of the other systems.
type count uint64

func (c *count) Apply([]byte) []byte { *c++; return nil }

func (c *count) Snapshot(w io.Writer) error {
	_, err := fmt.Fprintln(w, *c)
	return err
}

func (c *count) Restore(r io.Reader) error {
	_, err := fmt.Fscan(r, c)
	return err
}
