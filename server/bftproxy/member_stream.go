package bftproxy

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"althing/internal/signing"
	"althing/server/etcd/bftstream"
)

// A memberStream is the stream from a signer to one member.
type memberStream struct {
	*signer
	from  int // the member's index
	conn  *grpc.ClientConn
	log   *slog.Logger
	out   chan bftstream.Request
	ready atomic.Bool // the member listens
	said  atomic.Uint64
}

const (
	// maxUnsent bounds the queue for a member that does not read. Further requests are dropped, and later sent to
	// another member.
	maxUnsent = 64
	// answerSlack is by how many a member's answers may exceed the batches that it was told of.
	answerSlack = 1024
	// minStreamLifetime is how long a stream must have lasted to be reopened promptly.
	minStreamLifetime = 10 * time.Second
)

var errUnsolicited = errors.New("the member says more than it was asked")

// send queues a request, if the member accepts any.
func (l *memberStream) send(r bftstream.Request) {
	select {
	case l.out <- r:
	default:
	}
}

// identity returns the metadata that open a stream.
func (l *memberStream) identity(ctx context.Context) context.Context {
	return metadata.NewOutgoingContext(ctx, metadata.Pairs(signing.HeaderClient, l.client,
		signing.HeaderSignature, string(signing.Prove(l.key, l.cluster))))
}

// run keeps the stream open until ctx ends.
func (l *memberStream) run(ctx context.Context) {
	for try := 2; ctx.Err() == nil; try++ {
		began := time.Now()
		err := l.serve(ctx)
		l.ready.Store(false)
		l.log.Debug("the stream to a member ended", "error", err)
		if time.Since(began) > minStreamLifetime {
			try = 2
		}
		if !backOff(ctx, try) {
			return
		}
	}
}

func (l *memberStream) serve(ctx context.Context) error {
	if err := l.members[l.from].identify(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(l.identity(ctx))
	defer cancel()
	stream, err := bftstream.OpenTalk(ctx, l.conn)
	if err != nil {
		return err
	}
	first := l.taken.Load()
	l.said.Store(0)
	for heard := uint64(0); ; heard++ {
		b, err := bftstream.Receive(stream)
		if err != nil {
			return err
		}
		a, err := bftstream.ParseAnswer(b)
		if err != nil {
			return err
		}
		switch {
		case heard > l.taken.Load()-first+l.said.Load()+answerSlack:
			return errUnsolicited
		case a.Number != 0:
			l.onAnswer(l.from, &a)
		case !l.ready.Swap(true):
			go l.sendLoop(ctx, stream)
		}
	}
}

// sendLoop sends requests until the stream ends. It first asks for the results that may have been lost with an earlier
// stream.
func (l *memberStream) sendLoop(ctx context.Context, to grpc.ClientStream) {
	l.mu.Lock()
	var missed []bftstream.Request
	for number := range l.pending {
		missed = append(missed, bftstream.Request{Number: number})
	}
	l.mu.Unlock()
	for _, r := range missed {
		if bftstream.Send(to, r.Append(nil)) != nil {
			return // Receive returns the reason.
		}
	}
	for {
		select {
		case r := <-l.out:
			l.said.Add(1)
			if bftstream.Send(to, r.Append(nil)) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// fetch gets the results of a command, which have the given size.
func (l *memberStream) fetch(ctx context.Context, number uint64, size int) ([]byte, error) {
	ctx, cancel := context.WithCancel(l.identity(ctx))
	defer cancel()
	s, err := bftstream.OpenFetch(ctx, l.conn, number)
	if err != nil {
		return nil, err
	}
	var results []byte
	for len(results) < size {
		b, err := bftstream.Receive(s)
		if err != nil {
			return nil, err
		}
		if len(b) == 0 || len(results)+len(b) > size {
			return nil, errUnsolicited
		}
		results = append(results, b...)
	}
	return results, nil
}
