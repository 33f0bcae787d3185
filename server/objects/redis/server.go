package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/server/objects"
)

// maxConnections is how many clients may be connected: as many as Redis allows. Each costs 10 KB while it is idle.
const maxConnections = 10000

// A Server speaks the protocol of Redis over the store of one member.
type Server struct {
	store   objects.Store
	buckets objects.Buckets
	guard   objects.Guard
	began   time.Time
	ctx     context.Context // ends with the server
	end     context.CancelFunc
	reaper  reaper
	samples sampleCache
	latest  atomic.Pointer[plan]

	mu        sync.Mutex
	listeners map[net.Listener]bool
	conns     map[*conn]bool
	lastID    int64
	running   sync.WaitGroup
	work      chan *request // for workers that have nothing to do
	idle      atomic.Int64  // how many there are

	accepted, refused, requests atomic.Uint64
}

// New returns a server. It serves no one before Serve.
func New(store objects.Store, buckets objects.Buckets, guard objects.Guard) *Server {
	s := &Server{store: store, buckets: buckets, guard: guard, began: time.Now(),
		listeners: map[net.Listener]bool{}, conns: map[*conn]bool{}}
	s.ctx, s.end = context.WithCancel(context.Background())
	s.work = make(chan *request)
	s.reaper.keys = make(chan string, maxUnreaped)
	for range reapers {
		s.running.Go(s.reap)
	}
	return s
}

// Serve accepts connections until Close, and then returns nil. It may be called for several listeners.
func (s *Server) Serve(l net.Listener) error {
	if !s.listen(l) {
		return errors.Join(net.ErrClosed, l.Close())
	}
	for {
		c, err := l.Accept()
		switch {
		case s.ctx.Err() != nil:
			if err == nil {
				_ = c.Close()
			}
			return nil
		case err == nil:
			s.accept(c)
		case isTemporary(err): // out of file descriptors, for example: those of clients that leave come back
			select {
			case <-time.After(acceptPause):
			case <-s.ctx.Done():
			}
		default:
			return fmt.Errorf("accept Redis clients: %w", err)
		}
	}
}

// acceptPause is how long the server waits after the system could not accept a connection.
const acceptPause = 50 * time.Millisecond

func isTemporary(err error) bool {
	var e net.Error
	return errors.As(err, &e) && !errors.Is(err, net.ErrClosed)
}

func (s *Server) listen(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.listeners[l] = true
	return true
}

// accept serves a connection, unless there are too many.
func (s *Server) accept(n net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= maxConnections || s.ctx.Err() != nil {
		s.refused.Add(1)
		_ = n.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = n.Write([]byte("-ERR max number of clients reached\r\n"))
		_ = n.Close()
		return
	}
	s.lastID++
	s.accepted.Add(1)
	c := newConn(s, n, s.lastID)
	s.conns[c] = true
	s.running.Go(c.write)
	s.running.Go(c.read)
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// clients returns the connections, the oldest first.
func (s *Server) clients() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]*conn, 0, len(s.conns))
	for c := range s.conns {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *conn) int { return cmp.Compare(a.id, b.id) })
	return all
}

// Close ends all connections and listeners. It returns when no request is under way.
func (s *Server) Close() {
	s.mu.Lock()
	s.end()
	for l := range s.listeners {
		_ = l.Close()
	}
	for c := range s.conns {
		c.stop()
	}
	s.mu.Unlock()
	s.running.Wait()
}

// maxIdle is how many workers wait for requests. New ones would have to grow their stacks first.
const maxIdle = 256

// start has a worker do a request.
func (s *Server) start(r *request) {
	select {
	case s.work <- r:
	default:
		s.running.Go(func() { s.serve(r) })
	}
}

// serve does requests, one after another.
func (s *Server) serve(r *request) {
	for {
		r.await()
		r.execute()
		r.c.done(r)
		if s.idle.Add(1) > maxIdle {
			s.idle.Add(-1)
			return
		}
		select {
		case r = <-s.work:
			s.idle.Add(-1)
		case <-s.ctx.Done():
			return
		}
	}
}

// Counts are for metrics.
type Counts struct {
	Connections int    // open now
	Accepted    uint64 // since the start
	Refused     uint64 // because there were too many
	Requests    uint64
}

// Counts returns how much the server has to do.
func (s *Server) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Counts{len(s.conns), s.accepted.Load(), s.refused.Load(), s.requests.Load()}
}
