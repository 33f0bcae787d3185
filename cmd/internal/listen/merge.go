package listen

import (
	"errors"
	"net"
	"sync"
)

// Merge returns one listener that accepts the connections of all the given ones.
func Merge(all []net.Listener) net.Listener {
	if len(all) == 1 {
		return all[0]
	}
	s := &multiListener{all: all, accepted: make(chan accepted), closed: make(chan struct{})}
	for _, l := range all {
		go s.accept(l)
	}
	return s
}

type multiListener struct {
	all      []net.Listener
	accepted chan accepted
	once     sync.Once
	closed   chan struct{}
}

type accepted struct {
	conn net.Conn
	err  error
}

// accept forwards the connections of one listener until it is closed.
func (s *multiListener) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		select {
		case s.accepted <- accepted{c, err}:
		case <-s.closed:
			if err == nil {
				c.Close()
			}
			return
		}
	}
}

func (s *multiListener) Accept() (net.Conn, error) {
	select {
	case a := <-s.accepted:
		return a.conn, a.err
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *multiListener) Close() error {
	s.once.Do(func() { close(s.closed) })
	errs := make([]error, len(s.all))
	for i, l := range s.all {
		errs[i] = l.Close()
	}
	return errors.Join(errs...)
}

func (s *multiListener) Addr() net.Addr { return s.all[0].Addr() }
