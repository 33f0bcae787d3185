package member

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// sockets keeps the listeners of a member open across its runs. Listening again could fail, because another process
// may take the port meanwhile.
type sockets struct {
	all   map[net.Listener]*socket
	final atomic.Bool // no run follows, so closing a loan closes its socket
}

// lend returns a copy of c with listeners that a run may close.
func (s *sockets) lend(c Config) Config {
	if c.Peer != nil {
		c.Peer = s.loan(c.Peer)
	}
	for _, list := range []*[]net.Listener{&c.Clients, &c.Web, &c.Redis, &c.HTTP} {
		loans := make([]net.Listener, len(*list))
		for i, l := range *list {
			loans[i] = s.loan(l)
		}
		*list = loans
	}
	return c
}

func (s *sockets) loan(l net.Listener) net.Listener {
	if s.all[l] == nil {
		s.all[l] = &socket{Listener: l, accepted: make(chan accepted), closed: make(chan struct{})}
	}
	var lent net.Listener = &loan{socket: s.all[l], final: &s.final, returned: make(chan struct{})}
	if _, ok := l.(*secure); ok {
		lent = Secure(lent)
	}
	return lent
}

// close closes all listeners.
func (s *sockets) close() error {
	var errs closeErrors
	for _, k := range s.all {
		errs.add("listener", k.Close())
	}
	return errors.Join(errs...)
}

// A socket accepts in a goroutine of its own, because only closing a listener interrupts its Accept.
type socket struct {
	net.Listener
	start, stop sync.Once
	accepted    chan accepted
	closed      chan struct{}
}

type accepted struct {
	conn net.Conn
	err  error
}

func (k *socket) pump() {
	for {
		conn, err := k.Listener.Accept()
		select {
		case k.accepted <- accepted{conn, err}:
		case <-k.closed:
			if err == nil {
				_ = conn.Close() // Nothing was sent.
			}
			return
		}
	}
}

func (k *socket) Close() (err error) {
	k.stop.Do(func() {
		close(k.closed)
		err = k.Listener.Close()
	})
	return err
}

// A loan is a socket as one run sees it.
type loan struct {
	*socket
	final    *atomic.Bool
	once     sync.Once
	returned chan struct{}
}

func (l *loan) Accept() (net.Conn, error) {
	l.start.Do(func() { go l.pump() })
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.returned:
		return nil, net.ErrClosed
	}
}

func (l *loan) Close() error {
	l.once.Do(func() { close(l.returned) })
	if l.final.Load() {
		return l.socket.Close()
	}
	return nil
}
