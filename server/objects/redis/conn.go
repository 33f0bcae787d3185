package redis

import (
	"errors"
	"net"
	"runtime"
	"strings"
	"sync"
	"time"
)

const (
	// maxUnderWay is how many requests of one connection run side by side: enough to fill a pipeline between
	// regions, and few beside what a node takes from all clients, which is 4,096.
	maxUnderWay = 128
	// maxOutput is how many bytes of answers may wait for a slow reader before the server takes no more requests from
	// it. A client may send a long pipeline and read later, so the server has to keep answers: these are 6 million OKs.
	maxOutput = 32 << 20
	// writeTime is how long a client may take to read anything at all.
	writeTime = time.Minute
	// ownOutput is the size of the buffer for answers that an idle connection keeps.
	ownOutput = 64 << 10
)

// A conn is a connection. One goroutine reads requests, and one writes answers, in the order of the requests.
type conn struct {
	s     *Server
	net   net.Conn
	plain bool // a write that took too long can go on
	id    int64
	from  time.Time

	// These belong to the reader.
	in      input
	user    string // "": has not logged in
	v3      bool
	tx      *transaction // between MULTI and EXEC
	watched bool         // A WATCH was refused since the last transaction.
	turns   map[string]*turn
	sweepAt int // the size of turns at which finished ones are removed

	mu       sync.Mutex
	room     sync.Cond  // the reader waits until fewer requests are under way
	answers  sync.Cond  // the writer waits for answers
	queue    []*request // whose answers are not in out yet, in order
	underWay int        // requests that are not done
	held     int        // bytes of answers that were not written
	out      []byte     // answers to be written next
	spare    []byte     // an empty buffer
	writing  bool
	last     bool      // no more requests come
	name     string    // as the client says
	library  [2]string // name and version, likewise
	command  string    // the latest
}

func newConn(s *Server, n net.Conn, id int64) *conn {
	c := &conn{s: s, net: n, plain: isPlain(n), id: id, from: time.Now(), in: input{from: n}, turns: map[string]*turn{}}
	c.room.L, c.answers.L = &c.mu, &c.mu
	return c
}

// stop has the connection end. The reader notices.
func (c *conn) stop() { _ = c.net.SetReadDeadline(time.Unix(1, 0)) }

// read takes requests until the client leaves.
func (c *conn) read() {
	defer c.leave()
	for {
		args, err := c.in.next(c.user != "" || !c.s.guard.Enabled())
		if err != nil {
			c.complain(err)
			return
		}
		r := &request{c: c, args: args, user: c.user, output: output{v3: c.v3}}
		r.cmd = commands[strings.ToLower(string(args[0]))]
		c.s.requests.Add(1)
		only, open := c.begin(r)
		switch {
		case !open:
			return
		case !c.admit(r):
			c.done(r)
		case r.cmd.immediate:
			r.execute()
			c.done(r)
		case r.alone():
			c.idle()
			r.execute()
			c.done(r)
		case only && !c.in.buffered(): // nothing could run beside it
			r.execute()
			c.answer(r)
		default:
			c.order(r)
			c.s.start(r)
		}
		if r.quit {
			return
		}
	}
}

// leave says that no more requests come.
func (c *conn) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = true
	c.answers.Signal()
}

// complain tells the client why the connection ends, if it is still there.
func (c *conn) complain(err error) {
	var p protocolError
	if !errors.As(err, &p) && !errors.Is(err, errBrowser) {
		return
	}
	r := &request{c: c}
	if _, open := c.begin(r); open {
		r.fail("ERR " + err.Error())
		c.done(r)
	}
}

// begin puts a request into the queue, as soon as there is room. only tells that no other is under way, and open that
// the client is still there.
func (c *conn) begin(r *request) (only, open bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for (c.underWay >= maxUnderWay || c.held >= maxOutput) && !c.last {
		c.room.Wait()
	}
	if r.cmd != nil {
		c.command = r.cmd.name
	}
	c.queue = append(c.queue, r)
	c.underWay++
	return c.underWay == 1, !c.last
}

// idle waits until all requests before the newest have been done.
func (c *conn) idle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.underWay > 1 {
		c.room.Wait()
	}
}

// done hands over the answer to a request. All that are next in order go to the writer.
func (c *conn) done(r *request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.collect(r)
	if len(c.out) > 0 && !c.writing {
		c.answers.Signal()
	}
}

func (c *conn) collect(r *request) {
	r.done = true
	r.leave()
	c.underWay--
	c.held += len(r.b)
	n := 0
	for ; n < len(c.queue) && c.queue[n].done; n++ {
		c.out = append(c.out, c.queue[n].b...)
		c.queue[n] = nil
	}
	if c.queue = c.queue[n:]; len(c.queue) == 0 {
		c.queue = nil
	}
	c.room.Signal()
}

// directly is how long the reader waits for the client to take an answer. If it is slow, the writer goes on: the client
// may still be sending, and would wait for the reader. A connection with TLS cannot go on after that, so there the
// writer has all answers.
const directly = 5 * time.Millisecond

func isPlain(n net.Conn) bool {
	switch n.(type) {
	case *net.TCPConn, *net.UnixConn:
		return true
	}
	return false
}

// answer is done for the only request under way. It saves waking the writer.
func (c *conn) answer(r *request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.collect(r)
	if c.plain && !c.writing && len(c.out) == len(r.b) {
		_ = c.send(directly) // the writer would notice, too
	}
	if len(c.out) > 0 {
		c.answers.Signal()
	}
}

// send writes out. The caller holds the mutex, which is free meanwhile. It returns an error if nothing was written.
func (c *conn) send(within time.Duration) error {
	b := c.out
	c.out, c.writing = c.spare[:0], true
	c.mu.Unlock()
	_ = c.net.SetWriteDeadline(time.Now().Add(within))
	n, err := c.net.Write(b)
	c.mu.Lock()
	c.writing = false
	if c.held -= n; n < len(b) {
		c.out = append(b[n:], c.out...)
	} else if c.spare = b[:0]; cap(b) > ownOutput {
		c.spare = nil
	}
	if c.room.Signal(); n > 0 {
		return nil
	}
	return err
}

// write writes answers until the connection ends.
func (c *conn) write() {
	defer c.s.forget(c)
	defer c.net.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		for c.writing || len(c.out) == 0 && !(c.last && len(c.queue) == 0) {
			c.answers.Wait()
		}
		if len(c.out) == 0 {
			break
		}
		if c.underWay > 0 { // others may be about to finish: their answers go into the same packet
			c.mu.Unlock()
			runtime.Gosched()
			c.mu.Lock()
		}
		if c.send(writeTime) != nil {
			break
		}
	}
	c.last = true
	c.stop()
	c.room.Signal()
}
