package node

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"althing/internal/wire"
	"althing/process"
)

// Peer RPC lets the application of one member ask that of another for information that is not in the log. It uses the
// existing peer connections.

const (
	// rpcWireVersion is the first wire version that supports peer RPC.
	rpcWireVersion = 1
	// maxQuestions bounds the questions that a group answers simultaneously: clients
	// of all other members may wait for it.
	maxQuestions = 1 << 14
	// maxRefusals bounds the refusals that wait for a connection.
	maxRefusals = 1 << 14
	// answerPause is between two tries to send an answer while there is no connection.
	answerPause = 20 * time.Millisecond
)

// Errors of Ask besides those of its context.
var (
	// The member did not receive the request, or refused it.
	ErrUnsupported = errors.New("node: the member runs an earlier release, which does not support this request")
	ErrNotSent     = errors.New("node: no connection to the member, or it is busy or stopping")
	// The request may have taken effect.
	ErrUnanswered = errors.New("node: the connection ended before the answer came")
)

// An Answerer handles a question from another member. It may block until ctx ends, which happens when the caller's
// deadline has passed.
type Answerer func(ctx context.Context, from process.ID, question []byte) (answer []byte)

// A pendingRPC is a question that waits for its answer.
type pendingRPC struct {
	to     process.ID
	answer chan reply // holds one
}

// A peerRPC tracks the outgoing and incoming questions of one replica.
type peerRPC struct {
	n        *Node
	group    uint32
	answerer atomic.Pointer[Answerer]
	running  atomic.Int64 // handlers that are running

	mu      sync.Mutex
	last    uint64
	waiting map[uint64]pendingRPC
	usage   peerUsage // of the questions that are being answered
}

// question is the payload of frameQuestion.
type question struct {
	id      uint64
	timeout time.Duration // 0: none
	text    []byte
}

func (q *question) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, q.id)
	b = binary.AppendUvarint(b, uint64(q.timeout))
	return append(b, q.text...), nil
}

// reply is the payload of frameReply.
type reply struct {
	id      uint64
	refused bool
	text    []byte
}

func (r *reply) AppendBinary(b []byte) ([]byte, error) {
	b = append(binary.AppendUvarint(b, r.id), wire.Flag(r.refused, 1))
	return append(b, r.text...), nil
}

// Answer installs f as the handler for questions from other members.
func (g *Group) Answer(f Answerer) { g.rpc.answerer.Store(&f) }

// Ask sends a question to the Answerer of another member and returns its answer.
func (g *Group) Ask(ctx context.Context, to process.ID, text []byte) ([]byte, error) {
	return g.rpc.ask(ctx, to, text)
}

func (in *peerRPC) ask(ctx context.Context, to process.ID, text []byte) ([]byte, error) {
	switch version := in.n.transport.WireVersion(to); {
	case version < 0:
		return nil, ErrNotSent
	case version < rpcWireVersion:
		return nil, ErrUnsupported
	}
	q := question{text: text}
	if at, ok := ctx.Deadline(); ok {
		q.timeout = max(time.Until(at), 1)
	}
	one := pendingRPC{to, make(chan reply, 1)}
	in.mu.Lock()
	if in.waiting == nil {
		in.waiting = make(map[uint64]pendingRPC)
	}
	in.last++
	q.id = in.last
	in.waiting[q.id] = one
	in.mu.Unlock()
	defer func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		delete(in.waiting, q.id)
	}()
	if !in.n.transport.Send(to, frameQuestion, in.group, &q) {
		return nil, ErrNotSent
	}
	select {
	case r, ok := <-one.answer:
		switch {
		case !ok:
			return nil, ErrUnanswered
		case r.refused:
			return nil, ErrNotSent
		}
		return r.text, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-in.n.ctx.Done():
		return nil, ErrClosed
	}
}

func decodeQuestion(payload []byte) (question, error) {
	d := wire.Decoder{B: payload}
	q := question{id: d.Uint(), timeout: time.Duration(d.Uint())}
	if d.Bad || q.timeout < 0 {
		return q, errFrame
	}
	q.text = append(q.text, d.B...) // or it would keep all that came with it
	return q, nil
}

// handleQuestion answers a question from another member in a new goroutine.
func (in *peerRPC) handleQuestion(from process.ID, payload []byte) error {
	f := in.answerer.Load()
	if f == nil || in.running.Load() >= maxQuestions {
		return in.n.refuse(from, in.group, payload)
	}
	q, err := decodeQuestion(payload)
	if err != nil {
		return err
	}
	size := len(payload)
	if !in.enter(from, size) {
		return in.n.refuse(from, in.group, payload)
	}
	in.n.replying.Go(func() {
		defer in.leave(from, size)
		ctx, cancel := q.context(in.n.ctx)
		defer cancel()
		in.n.reply(ctx, from, in.group, &reply{id: q.id, text: (*f)(ctx, from, q.text)})
	})
	return nil
}

// enter counts a question that is to be answered, unless members may be Byzantine and this one has used up its quota.
func (in *peerRPC) enter(from process.ID, size int) bool {
	if in.n.o.Keys != nil {
		in.mu.Lock()
		defer in.mu.Unlock()
		if in.usage.full(from, questionQuota) {
			return false
		}
		in.usage.add(from, size, questionQuota)
	}
	in.running.Add(1)
	return true
}

// leave undoes enter.
func (in *peerRPC) leave(from process.ID, size int) {
	in.running.Add(-1)
	if in.n.o.Keys != nil {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.usage.remove(from, size, questionQuota)
	}
}

// context returns a context that ends when the asker waits no longer.
func (q *question) context(parent context.Context) (context.Context, context.CancelFunc) {
	if q.timeout > 0 {
		return context.WithTimeout(parent, q.timeout)
	}
	return parent, func() {}
}

// refuse tells the asker that a question is not answered. A member that has just started may have no connection to
// the asker yet.
func (n *Node) refuse(from process.ID, group uint32, payload []byte) error {
	q, err := decodeQuestion(payload)
	if err != nil {
		return err
	}
	r := &reply{id: q.id, refused: true}
	if n.transport.Send(from, frameReply, group, r) || n.refusals.Load() >= maxRefusals {
		return nil
	}
	q.text = nil
	n.refusals.Add(1)
	n.replying.Go(func() {
		defer n.refusals.Add(-1)
		ctx, cancel := q.context(n.ctx)
		defer cancel()
		n.reply(ctx, from, group, r)
	})
	return nil
}

// reply sends r as soon as there is a connection, unless ctx ends first.
func (n *Node) reply(ctx context.Context, to process.ID, group uint32, r *reply) {
	for !n.transport.Send(to, frameReply, group, r) && ctx.Err() == nil {
		pause := time.NewTimer(answerPause)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
	}
}

// handleReply passes an answer to the waiting call of Ask. Only the member that was asked may answer.
func (in *peerRPC) handleReply(from process.ID, payload []byte) error {
	d := wire.Decoder{B: payload}
	r := reply{id: d.Uint(), refused: d.Flags(1) != 0}
	if d.Bad {
		return errFrame
	}
	r.text = append(r.text, d.B...)
	in.mu.Lock()
	defer in.mu.Unlock()
	if one, ok := in.waiting[r.id]; ok && one.to == from { // or nobody waits any more
		delete(in.waiting, r.id)
		one.answer <- r
	}
	return nil
}

// failAllTo ends the questions to a member when a connection to it or from it has ended.
func (in *peerRPC) failAllTo(to process.ID) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for id, one := range in.waiting {
		if one.to == to {
			delete(in.waiting, id)
			close(one.answer)
		}
	}
}
