// Package transport carries messages between the nodes of a cluster, over TCP with or without TLS.
//
// # Frames
//
// Each node dials each of its peers, and a connection carries frames only from the dialer. So two nodes have two
// connections, and each direction is one ordered stream. Send encodes a message into the peer's buffer and returns, and
// one goroutine per peer writes the whole buffer at once. At the receiver, one goroutine per connection reads many
// frames with one system call and delivers them together.
//
// Frames may be lost when a connection breaks, but they are never reordered, duplicated or altered. While a peer is
// disconnected or its buffer is full, Send drops and counts the frame. Protocols retransmit what still matters, and a
// stale message would only delay newer ones.
//
// # Streams
//
// A snapshot may have gigabytes, so it travels on its own connection, where heartbeats do not wait behind it. The
// CRC-32C of each chunk continues that of the previous one, and the end is marked, so a truncated stream is never taken
// for a complete one. Closing the writer waits for the receiver's acknowledgment.
//
// # Dead peers
//
// A connection is closed when the peer accepts no data, or leaves a ping unanswered, for Config.Timeout. It is dialed
// again with exponential backoff. A peer that has not come back within Config.Grace is reported as Unreachable.
//
// # Identity
//
// A connection is refused unless both sides name the same cluster and the expected IDs. That catches misconfiguration.
// Against attackers, use TLS with client certificates and Config.Verify. A peer may send before it has been added here,
// because a new member learns of its group from its messages.
package transport

import (
	"context"
	"crypto/tls"
	"encoding"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/retry"
)

const (
	// DefaultPendingBytes is half a second of a 1 Gbit/s network. A peer that
	// is behind by more is better served by what the protocol sends then.
	DefaultPendingBytes = 64 << 20
	// DefaultFrameBytes bounds one message on either side. Protocols derive their size limits from it.
	DefaultFrameBytes = process.DefaultFrameBytes
	// MaxFrameBytes keeps a length below what its 32 bits can say.
	MaxFrameBytes = 1 << 30
	// DefaultTimeout is longer than any pause of a healthy node, and short
	// enough to free what a dead one holds. Elections do not wait for it.
	DefaultTimeout = 10 * time.Second

	// DefaultGrace leaves time for two dials after a connection was reset.
	DefaultGrace = 100 * time.Millisecond

	// maxInbound bounds the connections that others have opened, handshakes
	// included: several for each of a large group's peers. A low limit on
	// file descriptors lowers it.
	maxInbound = 1 << 12
	// maxStreams bounds the streams that are received at a time, for each may
	// fill a disk.
	maxStreams = 16
	// keepBytes bounds the buffer that is kept after a burst.
	keepBytes = 8 << 20
	// bulkBytes is how much that was sent by SendBulk is written at a time: what Send
	// brings meanwhile waits for a few milliseconds.
	bulkBytes = 256 << 10
	// drainTimeout bounds how long a transport that is closed still writes what waits.
	drainTimeout = 100 * time.Millisecond
)

// DefaultRetry is how a peer is dialled again: after 20 ms first, since most
// nodes that go come back at once, and every second at last.
var DefaultRetry = retry.Policy{
	Initial: 20 * time.Millisecond, Max: time.Second, Multiplier: 2, Jitter: 0.5,
}

// Config is how a transport is run. Self, Cluster and Handle must be set.
type Config struct {
	Self    process.ID
	Cluster uint64 // the same on all nodes that belong together
	// WireVersion counts the releases that changed the peer protocol. Release 0.1 has version 0.
	WireVersion uint8
	// Former are numbers of clusters that this one has left behind: nodes of those
	// are told that they were removed.
	Former []uint64

	// TLS is for both sides of a connection; nil means none. It should ask for
	// client certificates.
	TLS  *tls.Config
	Dial Dial // makes connections to peers; nil: a net.Dialer
	// Verify decides whether the certificates of a connection are those of id.
	// It is called with TLS only; nil takes whatever TLS took.
	Verify func(id process.ID, s tls.ConnectionState) error

	// Data is the disk state of Self. Its incarnation is a random number that is drawn when the data directory is
	// created. CheckIncarnation is called with that of each connecting peer, and refuses it by returning an error: a
	// peer that was known under another incarnation has lost its data, and with them its votes. If it is nil, all are
	// accepted. Recall returns what is known of a peer's disk state, and may be nil.
	Data             DiskState
	CheckIncarnation func(id process.ID, life uint64) error
	Recall           func(id process.ID) DiskState

	// Handle takes frames from a peer, in order, one call at a time for each
	// peer. The slice is valid during the call; a payload may be kept, and then
	// keeps up to 128 KiB alive, or twice its own size if that is more. Handle may
	// block: then the peer is held up, and after its Timeout it dials anew. An
	// error says that a frame makes no sense and closes the connection.
	Handle func(from process.ID, frames []Frame) error
	// HandleStream takes a stream. The body ends with io.EOF only if it is
	// whole; a stream succeeds only if the body has been read to the end and
	// nil is returned. A nil HandleStream refuses all.
	HandleStream func(from process.ID, group uint32, header []byte, body io.Reader) error

	// Refused is told when a peer refuses this node permanently: why wraps ErrRemoved, ErrLeftBehind, ErrLost, ErrOlder
	// or ErrCopied. Nil: nobody is told.
	Refused func(by process.ID, why error)

	// Introduce returns what whoever calls Ask is told: about the cluster, for one
	// that wants to join it. It may block until ctx ends. With a nil Introduce all
	// who ask are refused.
	Introduce func(ctx context.Context) ([]byte, error)

	// Overlay makes this a node of the open network that Cluster names. It is nil in a cluster.
	Overlay Overlay

	// Up and Down tell that frames can, and can no longer, be sent to a peer.
	// For each peer they alternate, Up first. They must not block.
	Up, Down func(id process.ID)
	// Unheard tells that a connection that frames of a peer came by has ended: its last
	// frames may be lost. It must not block.
	Unheard func(id process.ID)
	// Unreachable tells that a peer is probably down: its connection ended at least Grace ago, a dial since then has
	// failed, and it has no connection to this node. It is called at most once after each Down, and must not block.
	Unreachable func(id process.ID)
	// Grace is the longest outage that is not reported as Unreachable; 0 means DefaultGrace.
	Grace time.Duration

	// Log is told of connections and of why they end; nil discards.
	Log *slog.Logger

	PendingBytes int           // that wait for a peer before Send drops; 0 means DefaultPendingBytes
	FrameBytes   int           // in a payload, at most; 0 means DefaultFrameBytes
	Timeout      time.Duration // see Dead peers; 0 means DefaultTimeout
	Retry        retry.Policy  // pauses between dials; zero means DefaultRetry
}

func (c *Config) check() error {
	if c.Self == 0 || c.Handle == nil {
		return errors.New("a transport needs an ID and a handler")
	}
	if c.PendingBytes == 0 {
		c.PendingBytes = DefaultPendingBytes
	}
	if c.FrameBytes == 0 {
		c.FrameBytes = DefaultFrameBytes
	}
	if c.Timeout == 0 {
		c.Timeout = DefaultTimeout
	}
	if c.Retry == (retry.Policy{}) {
		c.Retry = DefaultRetry
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Up == nil {
		c.Up = func(process.ID) {}
	}
	if c.Recall == nil {
		c.Recall = func(process.ID) DiskState { return DiskState{} }
	}
	if c.Refused == nil {
		c.Refused = func(process.ID, error) {}
	}
	if c.Down == nil {
		c.Down = func(process.ID) {}
	}
	if c.Unheard == nil {
		c.Unheard = func(process.ID) {}
	}
	if c.Unreachable == nil {
		c.Unreachable = func(process.ID) {}
	}
	if c.Grace <= 0 {
		c.Grace = DefaultGrace
	}
	if c.PendingBytes < 0 || c.FrameBytes < 0 || c.FrameBytes > MaxFrameBytes || c.Timeout < 0 {
		return fmt.Errorf("limits out of range: %d bytes pending, %d bytes a frame, timeout %v",
			c.PendingBytes, c.FrameBytes, c.Timeout)
	}
	return nil
}

// A Transport connects one node with its peers. Its methods may be called by
// any goroutine, also from Up and Down, but for Close.
type Transport struct {
	c   Config
	ln  net.Listener
	ctx context.Context // ends with Close
	end context.CancelFunc
	all sync.WaitGroup

	peers atomic.Pointer[map[process.ID]*peer] // replaced, never changed, under mu

	mu           sync.Mutex
	counters     map[process.ID]*counters
	conns        map[net.Conn]struct{}   // all that are open
	inbound      map[process.ID]*inbound // the connection that a peer's frames come by
	closeReasons map[process.ID]string   // why the last connection that a peer made ended
	accepted     int
	streams      int
	closed       bool
}

// counters outlive the connections that they count.
type counters struct {
	connected                          atomic.Bool
	rtt                                atomic.Int64
	heard                              atomic.Pointer[time.Time] // see Peer.Heard
	hint                               atomic.Pointer[error]     // see Peer.Hint
	rejection                          atomic.Pointer[string]    // see Peer.Rejection
	wireVersion                        atomic.Int32              // one more than Peer.WireVersion
	sent, sentBytes, dropped, connects atomic.Uint64
	received, receivedBytes            atomic.Uint64
}

// ErrClosed says that the transport has been closed.
var ErrClosed = errors.New("the transport is closed")

// New starts a transport that takes connections from ln, and owns ln from then
// on.
func New(ln net.Listener, c Config) (*Transport, error) {
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("start transport: %w", err)
	}
	t := &Transport{
		c: c, ln: ln,
		counters:     make(map[process.ID]*counters),
		conns:        make(map[net.Conn]struct{}),
		inbound:      make(map[process.ID]*inbound),
		closeReasons: make(map[process.ID]string),
	}
	t.ctx, t.end = context.WithCancel(context.Background())
	t.peers.Store(&map[process.ID]*peer{})
	t.all.Go(t.accept)
	return t, nil
}

// Addr returns the address that the transport listens on.
func (t *Transport) Addr() net.Addr { return t.ln.Addr() }

// Add has frames for id sent to addr from now on: a host and port, or a file after Unix, or several of
// them, separated by commas, of which the first that takes a connection is used. If id has
// another address, its connection is closed and it is dialled at the new one. With an Overlay, Add does nothing.
func (t *Transport) Add(id process.ID, addr string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := (*t.peers.Load())[id]
	if t.closed || t.c.Overlay != nil || id == t.c.Self || id == 0 || old != nil && old.addr == addr {
		return
	}
	p := &peer{t: t, id: id, addr: addr, count: t.count(id),
		wake: make(chan struct{}, 1), done: make(chan struct{}), tried: make(chan error, 1)}
	p.ctx, p.end = context.WithCancel(t.ctx)
	peers := maps.Clone(*t.peers.Load())
	peers[id] = p
	t.peers.Store(&peers)
	before := closedChan
	if old != nil {
		old.end()
		before = old.done // so that Up and Down alternate
	}
	t.all.Go(func() { <-before; p.run() })
}

var closedChan = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// Remove closes the connections with id and dials it no more.
func (t *Transport) Remove(id process.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := (*t.peers.Load())[id]; p != nil {
		peers := maps.Clone(*t.peers.Load())
		delete(peers, id)
		t.peers.Store(&peers)
		p.end()
	}
	if in := t.inbound[id]; in != nil {
		in.conn.Close()
	}
}

// Send sends m to a peer, after all that was sent to it before. It never
// waits. It returns false if m was dropped: the peer is unknown or not
// connected, too much waits for it, or m has no form or is too large. True
// promises nothing: the connection may break.
func (t *Transport) Send(to process.ID, kind uint8, group uint32, m encoding.BinaryAppender) bool {
	p := (*t.peers.Load())[to]
	return p != nil && p.send(kind, group, m)
}

// SendBulk is Send for what others need not wait behind: frames that are sent by Send
// go before it, however much of it waits.
func (t *Transport) SendBulk(to process.ID, kind uint8, group uint32, m encoding.BinaryAppender) bool {
	p := (*t.peers.Load())[to]
	return p != nil && p.sendBulk(kind, group, m)
}

// Connected reports whether frames can be sent to id.
func (t *Transport) Connected(id process.ID) bool {
	p := (*t.peers.Load())[id]
	return p != nil && p.count.connected.Load()
}

// Peer holds the statistics of one peer, accumulated over all its connections.
type Peer struct {
	ID          process.ID
	Addr        string // empty for one that only sends to us
	Connected   bool
	RTT         time.Duration // of the last ping, waiting at the other side included; 0: none yet
	Heard       time.Time     // when it last answered; zero: it never did. It is asked ten times in Config.Timeout
	Connects    uint64        // connections made to it
	WireVersion int           // its Config.WireVersion, as of the last connection either way; -1: not known yet
	Hint        string        // the likely cause and remedy, if the last dial seems to have reached an HTTP proxy
	Rejection   string        // why the last dial failed, if it reached the peer

	Sent, SentBytes         uint64 // frames written, and bytes with what goes around them
	Dropped                 uint64 // frames that were not written
	Received, ReceivedBytes uint64 // frames
}

// Peers returns all peers that were ever added or heard from, by ID.
func (t *Transport) Peers() []Peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	var ps []Peer
	for _, id := range slices.Sorted(maps.Keys(t.counters)) {
		c := t.counters[id]
		p := Peer{
			ID: id, Connected: c.connected.Load(), RTT: time.Duration(c.rtt.Load()),
			Connects: c.connects.Load(), WireVersion: int(c.wireVersion.Load()) - 1,
			Sent: c.sent.Load(), SentBytes: c.sentBytes.Load(), Dropped: c.dropped.Load(),
			Received: c.received.Load(), ReceivedBytes: c.receivedBytes.Load(),
		}
		if hint := c.hint.Load(); hint != nil && *hint != nil {
			p.Hint = (*hint).Error()
		}
		if why := c.rejection.Load(); why != nil {
			p.Rejection = *why
		}
		if at := c.heard.Load(); at != nil {
			p.Heard = *at
		}
		if q := (*t.peers.Load())[id]; q != nil {
			p.Addr = q.addr
		}
		ps = append(ps, p)
	}
	return ps
}

// WireVersion returns the wire version of a peer as of the last connection in either direction, or -1 if it is unknown.
func (t *Transport) WireVersion(id process.ID) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.counters[id]; c != nil {
		return int(c.wireVersion.Load()) - 1
	}
	return -1
}

// setWireVersion notes the wire version that a peer has sent.
func (t *Transport) setWireVersion(id process.ID, wireVersion uint8) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(id).wireVersion.Store(int32(wireVersion) + 1)
}

// count returns the counters of id. The caller holds mu.
func (t *Transport) count(id process.ID) *counters {
	c := t.counters[id]
	if c == nil {
		c = new(counters)
		t.counters[id] = c
	}
	return c
}

// Close closes all connections and returns when every goroutine has ended; so
// handlers must have returned, or return when their body fails.
func (t *Transport) Close() error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		t.all.Wait()
		return ErrClosed
	}
	t.closed = true
	t.end()
	err := t.ln.Close()
	t.mu.Unlock()
	late, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	for _, p := range *t.peers.Load() {
		select {
		case <-p.done:
		case <-late.Done():
		}
	}
	t.mu.Lock()
	for c := range t.conns {
		c.Close()
	}
	t.mu.Unlock()
	t.all.Wait()
	return err
}

// asKey returns a connection that can be the key of a map. A program's own Dial or Listener may return any type.
func asKey(c net.Conn) net.Conn {
	if reflect.TypeOf(c).Kind() == reflect.Pointer {
		return c
	}
	return &struct{ net.Conn }{c}
}

// track makes sure that Close closes c. The caller calls untrack in the end.
func (t *Transport) track(c net.Conn) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		c.Close()
		return ErrClosed
	}
	t.conns[c] = struct{}{}
	return nil
}

func (t *Transport) untrack(c net.Conn) {
	c.Close()
	t.mu.Lock()
	delete(t.conns, c)
	t.mu.Unlock()
}
