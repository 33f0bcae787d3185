package overlay

import (
	"context"
	"crypto/tls"
	"encoding"
	"errors"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"althing/server/member/core"
	"althing/server/node/transport"
)

// BookFile is the address book in the data directory. A node that loses it needs a seed that is up, or an inbound peer.
const BookFile = "peers.json"

const (
	// The book is saved within saveEvery of a change, and otherwise in each refreshEvery for its times.
	saveEvery    = time.Second
	refreshEvery = 10 * time.Minute
)

// Options configure an Overlay.
type Options struct {
	core.Env
	Dir        core.Dir
	Network    uint64      // the same on all nodes; see transport.DialOverlay
	Listen     string      // where other nodes reach this one; the host may be a wildcard
	TLS        *tls.Config // for outbound connections; nil: plaintext
	MaxMessage int         // in bytes
	Log        *slog.Logger
}

// A Seed is an address to begin with.
type Seed struct {
	Address string
	Source  string // the host that has told it; "": the operator, whose addresses are never dropped
}

// A Receiver decodes and verifies a message from the peer in a slot, which is charged for the time. An error bans the
// peer. Otherwise deliver is called, unless it is nil. It may block, which slows the peer down at no charge.
type Receiver func(slot int, payload []byte) (deliver func(), err error)

// An Overlay is one node's part of the network. It implements transport.Overlay, and is safe for concurrent use.
type Overlay struct {
	o       Options
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	started chan struct{} // closed when receive is set
	receive Receiver

	mu      sync.Mutex
	book    book
	gate    gate
	table   table
	dialing []string
	own     []string // addresses that have led to this node
	queued  int      // the sum of peer.queued
	checks  bucket   // of all inbound peers
	lines   bucket   // of the log
	totals  Status   // only its counters and LastError
}

// New returns an overlay with the saved address book. It connects to nobody before Start.
func New(options Options) *Overlay {
	o := &Overlay{o: options, started: make(chan struct{}), gate: newGate(), table: table{nonce: rand.Uint64()}}
	o.ctx, o.cancel = context.WithCancel(context.Background())
	name := options.Dir.Join(BookFile)
	content, err := options.Dir.FS.ReadFile(name)
	if err == nil {
		err = o.book.load(content)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		options.Log.Warn("the address book is unreadable, and starts empty: if this node finds no peers, start it "+
			"with --join", "file", name, "error", err)
	}
	return o
}

// Remember adds addresses to the saved book of an overlay that has not been created yet.
func Remember(options Options, seeds []Seed) {
	o := New(options)
	defer o.Close()
	o.Add(seeds)
	o.save(true)
}

// Add puts addresses into the book, except for those that are unacceptable.
func (o *Overlay) Add(seeds []Seed) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range seeds {
		if s.Address != o.o.Listen {
			o.book.add(s.Address, s.Source)
		}
	}
}

// Start begins to make and take connections. It must be called at most once.
func (o *Overlay) Start(receive Receiver) {
	o.receive = receive
	close(o.started)
	o.tasks.Go(o.dialLoop)
	o.tasks.Go(o.saveLoop)
}

// Close ends all connections, and waits for the outbound ones. The transport waits for the others.
func (o *Overlay) Close() {
	o.cancel()
	o.tasks.Wait()
}

func (o *Overlay) now() time.Time { return o.o.Clock.Now() }

// Admit implements transport.Overlay.
func (o *Overlay) Admit(remote net.Addr) (release func(), ok bool) {
	host := hostOf(remote.String())
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.gate.enter(host, o.now()) {
		o.totals.Refused++
		return nil, false
	}
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.gate.leave(host)
	}, true
}

// Serve implements transport.Overlay.
func (o *Overlay) Serve(conn net.Conn) error {
	select {
	case <-o.started:
	default:
		return errors.New("this node is still starting")
	}
	p := newPeer(conn, false)
	err := o.writeHello(p)
	if err == nil {
		err = o.readHello(p)
	}
	if err == nil {
		err = o.exchange(p)
	}
	o.punish(p, err)
	return err
}

// punish bans a peer if the error that has ended its connection is a violation.
func (o *Overlay) punish(p *peer, err error) {
	if !errors.As(err, new(violation)) {
		return
	}
	o.mu.Lock()
	o.gate.ban(p.host, p.listen, o.now())
	o.totals.Bans++
	o.mu.Unlock()
	o.log(slog.LevelWarn, "banned a peer that sent an invalid message", "peer", p.name(), "for", banTime, "error", err)
}

func (o *Overlay) logPeer(p *peer, text string, attributes ...any) {
	o.log(slog.LevelInfo, text, append([]any{"peer", p.name()}, attributes...)...)
}

// log writes a line about a peer, within logRate.
func (o *Overlay) log(level slog.Level, text string, attributes ...any) {
	o.mu.Lock()
	ok := o.lines.allow(logRate, o.now())
	o.mu.Unlock()
	if ok {
		o.o.Log.Log(o.ctx, level, text, attributes...)
	}
}

// Send sends a message to the peer in a slot. It never blocks, and returns false if it drops the message: the slot is
// empty, or too much waits or was recently sent.
func (o *Overlay) Send(slot int, m encoding.BinaryAppender) bool {
	o.mu.Lock()
	p := o.table.slots[slot]
	room := p != nil && o.hasRoom(p)
	if p != nil && !room {
		o.totals.Dropped++
		if p.drops.spend(dropRate, 1, o.now()) >= idleTimeout { // A burst of broadcasts must not silence it for long.
			p.drops.used--
		}
	}
	o.mu.Unlock()
	if !room {
		return false
	}
	frame, err := transport.EncodeFrame(frameMessage, m, o.o.MaxMessage)
	if err != nil {
		o.log(slog.LevelError, "could not encode a message", "error", err)
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.table.slots[slot] != p {
		return false
	}
	p.queue = append(p.queue, frame)
	p.queued += cost(frame)
	o.queued += cost(frame)
	p.bytesOut.spend(byteRate, cost(frame), o.now())
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return true
}

// hasRoom reports whether a peer may be sent another message. The caller holds mu.
func (o *Overlay) hasRoom(p *peer) bool {
	debt := p.bytesOut.spend(byteRate, 0, o.now()).Seconds() * byteRate.perSecond
	return debt < maxQueuedBytes && p.queued < maxQueuedBytes &&
		(p.outbound || p.queued < maxAllQueuedBytes/Slots || o.queued < maxAllQueuedBytes)
}

// Addresses returns a random sample of the nodes that are probably up, for the node at a host.
func (o *Overlay) Addresses(host string) []string {
	o.mu.Lock()
	all := o.book.live(o.o.Clock.Date())
	for p := range o.table.peers {
		if p.listen != "" && !slices.Contains(all, p.listen) {
			all = append(all, p.listen)
		}
	}
	o.mu.Unlock()
	all = slices.DeleteFunc(all, func(address string) bool { return !mayTell(host, reachOf(hostOf(address))) })
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), maxGossip)]
}

// saveLoop keeps BookFile up to date, until Close.
func (o *Overlay) saveLoop() {
	saved := o.now()
	for range o.o.NowAndEvery(o.ctx, saveEvery) {
		if o.save(o.o.Since(saved) >= refreshEvery) {
			saved = o.now()
		}
	}
	o.save(false)
}

// save writes the book if it has changed, or always. It reports whether it has tried to.
func (o *Overlay) save(always bool) bool {
	o.mu.Lock()
	for p := range o.table.peers {
		for _, address := range p.dialed {
			o.book.succeeded(address, o.o.Clock.Date())
		}
	}
	if !always && !o.book.changed {
		o.mu.Unlock()
		return false
	}
	content, err := o.book.encode()
	o.mu.Unlock()
	if err == nil {
		err = o.o.Dir.FS.WriteFile(o.o.Dir.Join(BookFile), content)
	}
	if err != nil {
		o.log(slog.LevelWarn, "could not save the address book", "error", err)
	}
	return true
}

// Status describes the connections of a node.
type Status struct {
	Inbound, Outbound []string // the addresses of the peers
	Addresses         int      // in the book
	Banned            int      // hosts, at present
	LastError         string   // of a dial

	// These count since the start.
	Bans, Refused            uint64 // Refused are inbound connections, before their handshake.
	Dropped                  uint64 // messages to peers
	SentBytes, ReceivedBytes uint64
}

// Status returns the current status.
func (o *Overlay) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.totals
	s.Addresses, s.Banned = len(o.book.entries), o.gate.activeBans(o.now())
	for p := range o.table.peers {
		if p.outbound {
			s.Outbound = append(s.Outbound, p.name())
		} else {
			s.Inbound = append(s.Inbound, p.name())
		}
	}
	return s
}
