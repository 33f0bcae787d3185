package bftproxy

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/server/etcd/bftstream"
	"althing/server/kv"
)

// A signer signs commands with one key and commits them. All that wait at the same time form one kv.Batch, which goes
// over the streams to the members: see package bftstream.
type signer struct {
	*Proxy
	key    ed25519.PrivateKey
	client string        // its public key
	number atomic.Uint64 // of the last command
	taken  atomic.Uint64 // how many numbers were used
	links  []*memberStream
	end    context.CancelFunc // closes the streams

	pen    batchSigner
	alone  atomic.Uint32 // which member is asked to submit commands that each go to all
	fences fences
	session

	mu       sync.Mutex
	waiting  []*call
	bytes    int               // of waiting
	pending  map[uint64]*batch // by number: signed, and not settled
	inFlight int               // commands in pending
	last     time.Time         // when the last batch was settled
	lastCut  time.Time         // when the last batch was made
	prefer   int               // the member that is asked to submit
}

const (
	// maxPending bounds the batches in flight. The fewer, the larger they are: most of what a batch
	// costs does not depend on its size.
	maxPending = 4
	// pace is the least time between two batches in flight that are not full. Members with few processors take twice as
	// long for each of two batches, so a second one pays only where network latency dominates.
	pace = 25 * time.Millisecond
	// minPacedInFlight is the number of commands in flight up to which the next one is not paced, because a handful of
	// clients would otherwise take turns.
	minPacedInFlight = 4
	// maxFull bounds the batches in flight if the next one is full, and so gains nothing by waiting.
	maxFull = 32
	// maxInFlight bounds the commands in flight.
	maxInFlight = 2048
	// maxBatchBytes bounds the commands of a batch. Members take messages of 512 KiB in any case.
	maxBatchBytes = 384 << 10
	// maxStreamed bounds a command in a batch. A larger one goes to the members by calls of its own: one that is too
	// large for them would end the stream.
	maxStreamed = 128 << 10

	// maxWait is how long a command may take under full load. Admission control rejects what would take longer.
	maxWait = 3 * time.Second
	// minAdmitted commands are admitted however slow the members are.
	minAdmitted = 256
	// initialAdmitted commands are admitted before the members' speed is known.
	initialAdmitted = 4096
	// maxWaitingBytes bounds the memory of the commands that wait.
	maxWaitingBytes = 256 << 20
	// commandTimeout is how long a command is retried.
	commandTimeout = 7 * time.Second
	// chainTimeout takes its place in an open network, where a command waits for several blocks.
	chainTimeout = 10 * time.Minute
	// sweepInterval is how often timeouts are checked.
	sweepInterval = 100 * time.Millisecond
)

// newSigner returns a signer with a new, ephemeral key.
func (p *Proxy) newSigner() (*signer, error) {
	s := &signer{Proxy: p, pending: make(map[uint64]*batch)}
	var err error
	if _, s.key, err = ed25519.GenerateKey(rand.Reader); err != nil {
		return nil, err
	}
	s.client = signing.Of(s.key).String()
	s.number.Store(uint64(time.Now().UnixNano())) // Members forget a client, but not its numbers.
	s.pen.signer = s
	return s, nil
}

// maxNumberLag is how far the numbers of a signer may fall behind its clock. Members forget signers whose numbers are a
// minute old, and refuse those numbers from then on. Each jump leaves a gap that members must remember.
const maxNumberLag = uint64(10 * time.Second)

// takeNumbers returns the first of n unused numbers.
func (s *signer) takeNumbers(n uint64, now time.Time) uint64 {
	s.taken.Add(n)
	if last, clock := s.number.Load(), uint64(now.UnixNano()); clock > last+maxNumberLag {
		s.number.CompareAndSwap(last, clock) // If it fails, the next call jumps.
	}
	return s.number.Add(n) - n + 1
}

// start opens the streams to the members.
func (s *signer) start() {
	var life context.Context
	life, s.end = context.WithCancel(s.life)
	for i, m := range s.members {
		s.links = append(s.links, &memberStream{signer: s, from: i, conn: m.conn, log: s.log.With("member", m.name),
			out: make(chan bftstream.Request, maxUnsent)})
	}
	for _, l := range s.links {
		s.work.Go(func() { l.run(life) })
	}
	s.work.Go(func() { s.run(life) })
}

// A call is a command that a client waits for.
type call struct {
	ctx   context.Context
	cmd   kv.Command
	size  int // in bytes, about
	alone bool
	began time.Time
	mined bool // it waits for blocks

	done     chan struct{} // has capacity 1; signals that the result is set
	settled  bool          // by finish, under the signer's mutex
	response []byte
	err      error
}

// do commits a command, and returns the response that enough members agree on.
func (s *signer) do(ctx context.Context, cmd kv.Command, size int) ([]byte, error) {
	c := &call{ctx: ctx, cmd: cmd, size: size, began: time.Now(), mined: s.open, done: make(chan struct{}, 1)}
	c.alone = !kv.Batchable(cmd)
	if !s.gate.Enter(c.began) {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	defer func() { s.gate.Leave(c.began, time.Now()) }()
	s.mu.Lock()
	if s.bytes+size > maxWaitingBytes {
		s.mu.Unlock()
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	s.waiting = append(s.waiting, c)
	s.bytes += size
	b := s.next(c.began)
	s.mu.Unlock()
	s.submit(b)
	<-c.done // If ctx ends, sweep finishes the call.
	return c.response, c.err
}

// next makes a batch of what waits, unless it would be much smaller than those in flight, or would follow them too
// soon: then it waits for more commands, for the end of another batch, or for sweep. s.mu is held.
func (s *signer) next(now time.Time) *batch {
	if len(s.pending) > 0 && len(s.waiting) < s.together && (len(s.waiting) < s.inFlight/(2*len(s.pending)) ||
		s.inFlight >= minPacedInFlight && now.Sub(s.lastCut) < pace) {
		return nil
	}
	return s.cut(now)
}

// cut makes a batch of what waits, if there is room for one in flight; nil if not. s.mu is held.
func (s *signer) cut(now time.Time) *batch {
	full := len(s.waiting) >= s.together && len(s.pending) < maxFull && s.inFlight < maxInFlight
	if len(s.waiting) == 0 || len(s.pending) >= maxPending && !full {
		return nil
	}
	n, size := 0, 0
	for n < min(len(s.waiting), s.together) {
		c := s.waiting[n]
		if size += c.size; n > 0 && (c.alone || size > maxBatchBytes) {
			break
		}
		if n++; c.alone {
			break
		}
	}
	b := &batch{number: s.takeNumbers(1, now), calls: s.waiting[:n:n], said: make([]*bftstream.Answer, len(s.links))}
	if s.waiting = s.waiting[n:]; len(s.waiting) == 0 {
		s.waiting = nil
	}
	for _, c := range b.calls {
		s.bytes -= c.size
	}
	s.pending[b.number] = b
	s.inFlight, s.lastCut = s.inFlight+n, now
	return b
}

// finish ends a call, once. s.mu is held.
func (c *call) finish(response []byte, err error) {
	if c.settled {
		return
	}
	c.settled, c.response, c.err = true, response, err
	c.done <- struct{}{}
}

// over reports whether a call need not be waited for any more, and ends it. s.mu is held.
func (c *call) over(now time.Time) bool {
	switch err := c.ctx.Err(); {
	case c.settled:
	case err != nil:
		c.finish(nil, status.FromContextError(err).Err())
	case now.Sub(c.began) > commandTimeout && (!c.mined || now.Sub(c.began) > chainTimeout):
		c.finish(nil, rpctypes.ErrGRPCTimeout)
	}
	return c.settled
}

// quorumReady reports whether enough members have open streams for batches.
func (s *signer) quorumReady() bool {
	n := 0
	for _, l := range s.links {
		if l.ready.Load() {
			n++
		}
	}
	return n >= len(s.members)-s.faults
}

// run handles timeouts and retries until ctx ends.
func (s *signer) run(ctx context.Context) {
	tick := time.NewTicker(sweepInterval)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			for _, b := range s.sweep(now) {
				s.submit(b)
			}
		case <-ctx.Done():
			s.mu.Lock()
			defer s.mu.Unlock()
			for _, c := range s.waiting {
				c.finish(nil, rpctypes.ErrGRPCStopped)
			}
			for _, b := range s.pending {
				b.finish(nil, rpctypes.ErrGRPCStopped)
			}
			return
		}
	}
}

// sweep ends calls that have waited too long, and returns the batches that another member is to submit.
func (s *signer) sweep(now time.Time) (again []*batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := s.waiting[:0:0]
	for _, c := range s.waiting {
		if c.over(now) {
			s.bytes -= c.size
		} else {
			rest = append(rest, c)
		}
	}
	s.waiting = rest
	for _, b := range s.pending {
		for _, c := range b.calls {
			c.over(now)
		}
		if s.overdue(b, now) {
			if b.busy != nil && b.tries == len(s.links) {
				s.log.Warn("no member has submitted a request", "last refusal", b.busy.Message())
			}
			b.prepareRetry()
			s.prefer = (b.to + 1) % len(s.links)
			again = append(again, b)
		}
	}
	if b := s.cut(now); b != nil {
		again = append(again, b)
	}
	return again
}
