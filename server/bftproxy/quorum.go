package bftproxy

import (
	"cmp"
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// A quorumCall is a call that goes to all members, and succeeds when enough of them answer alike.
type quorumCall[R proto.Message] struct {
	method   string
	request  proto.Message
	new      func() R
	same     func(R)                 // removes the member-specific fields from a response
	header   func(i int) metadata.MD // metadata for the i-th member; may be nil
	wait     bool                    // wait for connections that are not ready
	need     int                     // equal answers needed; 0 means f+1
	answered func(i int, r R)        // called with each response before same; may be nil
}

// newMessage returns an empty message, for quorumCall.new.
func newMessage[M any]() *M { return new(M) }

// An answer is a member's response or error.
type answer[R proto.Message] struct {
	from     int
	response R
	err      error
}

// ask makes a call on behalf of the client, and returns the answer that enough members agree on.
func ask[R proto.Message](ctx context.Context, p *Proxy, q quorumCall[R]) (none R, err error) {
	s, err := p.as(ctx)
	if err != nil {
		return none, err
	}
	return askAs(ctx, s, q)
}

func askAs[R proto.Message](ctx context.Context, s *signer, q quorumCall[R]) (R, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // Answers that come later are not needed.
	answers := make(chan answer[R], len(s.members))
	for i, m := range s.members {
		go func() {
			a := answer[R]{from: i, response: q.new()}
			call := s.outgoing(ctx, i)
			if q.header != nil {
				for k, v := range q.header(i) {
					call = metadata.AppendToOutgoingContext(call, k, v[0])
				}
			}
			a.err = m.conn.Invoke(call, q.method, q.request, a.response, grpc.WaitForReady(q.wait))
			if q.answered != nil && a.err == nil {
				q.answered(i, a.response)
			}
			answers <- a
		}()
	}
	return agree(ctx, s.Proxy, cmp.Or(q.need, s.faults+1), answers, q.same)
}

// agree counts equal answers.
func agree[R proto.Message](
	ctx context.Context, p *Proxy, need int, answers <-chan answer[R], same func(R),
) (none R, err error) {
	votes := make(map[string][]int)
	var failed error
	for range p.members {
		var a answer[R]
		select {
		case a = <-answers:
		case <-ctx.Done():
			return none, status.FromContextError(ctx.Err()).Err()
		}
		vote, ok := voteOf(&a, same)
		if !ok {
			failed = a.err
			p.log.Debug("a member did not answer", "member", p.members[a.from].name, "error", a.err)
			continue
		}
		if votes[vote] = p.distinct(append(votes[vote], a.from)); len(votes[vote]) >= need {
			return a.response, a.err
		}
	}
	if failed != nil {
		return none, failed
	}
	p.log.Warn("the members answer differently", "answers", len(votes))
	return none, status.Errorf(codes.Unavailable, "of %d members, no %d answer alike", len(p.members), need)
}

// voteOf returns the bytes that equal answers have in common; false if the member could not answer.
func voteOf[R proto.Message](a *answer[R], same func(R)) (string, bool) {
	if a.err != nil {
		s := status.Convert(a.err)
		switch s.Code() {
		case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Internal, codes.Unknown, codes.Aborted,
			codes.Unimplemented:
			return "", false
		}
		return "error " + s.Code().String() + " " + s.Message(), true
	}
	same(a.response)
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(a.response)
	a.err = err
	return "answer " + string(b), err == nil
}
