package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"althing/internal/wire"
	"althing/process"
	"althing/server/node/transport"
)

// refillChannel is set in the group number of the frames and streams of a refill. No group has such a number, so an
// earlier release refuses them.
const refillChannel = 1 << 31

// offerLifetime is how long the snapshots of an offer are kept. It outlasts the asker's wait for the other peers.
const offerLifetime = 3 * refillTimeout

// A refillSource is a group's service to peers that refill their machines.
type refillSource struct {
	g     *Group
	rpc   peerRPC
	peers sync.Map // *refillPeer, by process.ID
}

// A refillPeer is what a source keeps for one peer: one offer and one transfer, whatever a Byzantine peer asks.
type refillPeer struct {
	mu       sync.Mutex
	nonce    uint64
	requests chan<- uint64      // holds one position in the offer; nil if there is no offer
	withdraw context.CancelFunc // ends the offer and its transfer
}

func (s *refillSource) init(g *Group) {
	s.g, s.rpc.n, s.rpc.group = g, g.n, g.id|refillChannel
	answer := Answerer(s.answer)
	s.rpc.answerer.Store(&answer)
}

// handleRefillFrame passes on a question or an answer of a refill.
func (n *Node) handleRefillFrame(from process.ID, f *transport.Frame) error {
	switch g := n.groups[f.Group&^refillChannel]; {
	case g == nil:
	case f.Kind == frameQuestion:
		return g.source.rpc.handleQuestion(from, f.Payload)
	case f.Kind == frameReply:
		return g.source.rpc.handleReply(from, f.Payload)
	}
	return nil
}

func (s *refillSource) answer(ctx context.Context, from process.ID, question []byte) []byte {
	step, nonce, body := s.g.openRefill(from, question)
	if step != stepQuery && step != stepRequest {
		return nil
	}
	known, _ := s.peers.LoadOrStore(from, new(refillPeer))
	p := known.(*refillPeer)
	p.mu.Lock()
	defer p.mu.Unlock()
	if step == stepRequest {
		if d := (wire.Decoder{B: body}); p.requests != nil && p.nonce == nonce {
			p.requests <- d.Uint()
			p.requests = nil
		}
		return nil
	}
	if p.withdraw != nil {
		p.withdraw()
	}
	o, held, err := s.prepare(ctx)
	if err != nil {
		s.g.n.o.Log.Debug("could not offer a snapshot", "group", s.g.id, "to", from, "error", err)
		return nil
	}
	requests := make(chan uint64, 1)
	offered, withdraw := context.WithCancel(s.g.ctx)
	p.nonce, p.requests, p.withdraw = nonce, requests, withdraw
	s.g.n.replying.Go(func() {
		defer s.release(held)
		s.serve(offered, from, nonce, held, requests)
	})
	return s.g.sealRefill(from, stepOffer, nonce, o.append(nil))
}

func (s *refillSource) release(held []*retainedSnapshot) {
	for _, k := range held {
		k.release(s.g)
	}
}

// hold returns the current state and the retained snapshots. Members of a busy group are never at the same index, but
// they retain the same checkpoints.
func (s *refillSource) hold() (held []*retainedSnapshot, err error) {
	g := s.g
	if g.machine.State().Index == 0 {
		return nil, nil
	}
	image, err := g.machine.Image()
	if err != nil {
		return nil, err
	}
	g.snapshots.mu.Lock()
	defer g.snapshots.mu.Unlock()
	held = append(slices.Clone(g.snapshots.all), &retainedSnapshot{Image: image})
	for _, k := range held {
		k.users.Add(1)
	}
	return held, nil
}

// prepare returns an offer, and its snapshots in the same order.
func (s *refillSource) prepare(ctx context.Context) (o offer, offered []*retainedSnapshot, err error) {
	g := s.g
	held, err := s.hold()
	if err != nil {
		return o, nil, err
	}
	defer s.release(held)
	// The process is asked after the snapshots are taken, so none of them is of a later era than it names.
	type position struct {
		process.Status
		era uint64
	}
	at, err := inspect(ctx, g, func() position { return position{g.proc.Status(), eraOf(g.proc).Number} })
	if err != nil {
		return o, nil, err
	}
	o.era = at.era
	for _, k := range held {
		state := k.State()
		if at.Role == process.Regrouping && state.Index >= at.Commit {
			continue // It may have the group of the next era.
		}
		if d, ok := k.Image.(process.Digested); ok && g.signer != nil {
			if state.Digest, err = d.Digest(); err != nil {
				s.release(offered)
				return o, nil, err
			}
		}
		k.users.Add(1)
		o.states, offered = append(o.states, state), append(offered, k)
	}
	return o, offered, nil
}

// inspect calls f on the event loop, between two steps.
func inspect[T any](ctx context.Context, g *Group, f func() T) (result T, err error) {
	done := make(chan T, 1)
	if !g.enqueue(func(in *inbox) { in.inspections = append(in.inspections, func() { done <- f() }) }) {
		return result, ErrClosed
	}
	select {
	case result = <-done:
		return result, nil
	case <-ctx.Done():
		return result, ctx.Err()
	}
}

// serve sends one snapshot of an offer, if the peer requests it in time.
func (s *refillSource) serve(
	ctx context.Context, to process.ID, nonce uint64, held []*retainedSnapshot, requests <-chan uint64,
) {
	g := s.g
	waiting, cancel := context.WithTimeout(ctx, offerLifetime)
	defer cancel()
	var position uint64
	select {
	case position = <-requests:
	case <-waiting.Done():
		return
	}
	if position >= uint64(len(held)) {
		return
	}
	sent, err := s.send(ctx, to, nonce, held[position])
	if err != nil && !errors.Is(err, context.Canceled) {
		g.n.o.Log.Warn("could not send a snapshot", "group", g.id, "to", to, "error", err)
	}
	if hook := g.n.o.Hooks.State; hook != nil {
		hook(g.id, to, sent, err)
	}
}

func (s *refillSource) send(ctx context.Context, to process.ID, nonce uint64, image process.Image) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w, err := s.g.n.transport.Stream(ctx, to, s.rpc.group, rawHeader(s.g.sealRefill(to, stepStream, nonce, nil)))
	if err != nil {
		return 0, err
	}
	sent, err := image.WriteTo(w)
	if err != nil {
		cancel() // The receiver must not see the end of the stream.
		_ = w.Close()
		return sent, fmt.Errorf("write the snapshot: %w", err)
	}
	return sent, w.Close()
}

// A rawHeader is the header of a stream that is already encoded.
type rawHeader []byte

func (h rawHeader) AppendBinary(b []byte) ([]byte, error) { return append(b, h...), nil }
