package bftproxy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/server/etcd"
	"althing/server/etcd/bftstream"
	"althing/server/kv"
)

// A batch is a list of commands that were signed together. The signer's mutex guards all fields except number, calls
// and signed.
type batch struct {
	number uint64
	calls  []*call
	signed []byte // the kv.Signed that members submit; written by submit and void alone

	to      int       // the member that was asked to submit it
	sent    time.Time // when; zero while a submission is being prepared
	tries   int
	passed  int  // later batches that have settled
	refused bool // by the member that was asked

	said  []*bftstream.Answer // each member's results
	never map[int]bool        // members that will never submit it
	busy  *status.Status      // why the last member that was asked did not submit it, for the log
	why   *status.Status      // the reason of one of them; if it is set, signed is an empty batch with the same number
}

// maxReordering is how many later batches may settle before one counts as censored. It is more than can overtake a
// batch in flight.
const maxReordering = 16

// overdue reports whether another member should submit a batch. A member that is merely busy is not replaced, because
// duplicates would add to the load.
func (s *signer) overdue(b *batch, now time.Time) bool {
	if b.sent.IsZero() {
		return false
	}
	after := etcd.SubmitAfter << min(b.tries, 4)
	still := b.sent
	if s.last.After(still) {
		still = s.last
	}
	return b.refused || now.Sub(still) > after || now.Sub(b.sent) > after && b.passed > maxReordering
}

// prepareRetry prepares another attempt to submit the batch.
func (b *batch) prepareRetry() { b.tries, b.sent, b.refused = b.tries+1, time.Time{}, false }

func (b *batch) finish(response []byte, err error) {
	for _, c := range b.calls {
		c.finish(response, err)
	}
}

// sign returns a command as members submit it.
func (s *signer) sign(number uint64, c kv.Command) []byte {
	cmd := kv.Encode(c)
	return kv.Encode(&kv.Signed{Client: signing.Of(s.key), Number: number, Command: cmd,
		Signature: signing.SignCommands(s.key, s.cluster, number, [][]byte{cmd})[0]})
}

// submit asks a member to submit a batch. It does nothing if the batch is nil.
func (s *signer) submit(b *batch) {
	if b == nil {
		return
	}
	if b.signed == nil {
		var c kv.Command
		if c = b.calls[0].cmd; kv.Batchable(c) {
			all := &kv.Batch{Commands: make([]kv.Command, len(b.calls))}
			for i := range b.calls {
				all.Commands[i] = b.calls[i].cmd
			}
			c = all
		}
		b.signed = s.sign(b.number, c)
	}
	s.mu.Lock()
	for range s.links {
		if s.links[s.prefer].ready.Load() {
			break
		}
		s.prefer = (s.prefer + 1) % len(s.links)
	}
	b.to, b.sent, b.passed = s.prefer, time.Now(), 0
	to := s.links[b.to]
	s.mu.Unlock()
	to.send(bftstream.Request{Signed: b.signed})
}

// onAnswer handles a member's answer about a batch.
func (s *signer) onAnswer(from int, a *bftstream.Answer) {
	s.mu.Lock()
	b := s.pending[a.Number]
	if b == nil {
		s.mu.Unlock()
		return // Enough other members were faster.
	}
	if a.Why != nil {
		void := s.refuse(b, from, a)
		s.mu.Unlock()
		if void {
			b.signed = s.sign(b.number, &kv.Batch{})
			s.submit(b)
		}
		return
	}
	b.said[from] = a
	var alike []int
	for i, o := range b.said {
		if o != nil && o.Size == a.Size && o.Digest == a.Digest && bytes.Equal(o.Results, a.Results) {
			alike = append(alike, i)
		}
	}
	alike = s.distinct(alike)
	if len(alike) <= s.faults {
		s.mu.Unlock()
		return
	}
	now := time.Now()
	s.retire(b, now)
	next := s.next(now)
	s.mu.Unlock()
	s.submit(next)
	if a.Size == 0 {
		s.settle(b, a.Results)
		return
	}
	go func() {
		results, err := s.fetch(b.number, a, alike)
		if err != nil {
			s.mu.Lock()
			b.finish(nil, rpctypes.ErrGRPCTimeout)
			s.mu.Unlock()
			return
		}
		s.settle(b, results)
	}()
}

// retire takes a batch out of those in flight. s.mu is held.
func (s *signer) retire(b *batch, now time.Time) {
	delete(s.pending, b.number)
	s.inFlight -= len(b.calls)
	s.last = now
	for _, o := range s.pending {
		if o.sent.Before(b.sent) {
			o.passed++
		}
	}
}

// refuse records that a member has not submitted a batch. If an honest member says that it never will, the refusal is
// final. An empty batch then uses up the number, so that no member can submit the batch after clients were told that it
// was refused. s.mu is held.
func (s *signer) refuse(b *batch, from int, a *bftstream.Answer) (void bool) {
	if b.sent.IsZero() {
		return false
	}
	if !a.Never && from == b.to {
		b.busy = a.Why
	}
	if b.refused = b.refused || from == b.to; !a.Never || b.why != nil {
		return false
	}
	if b.never == nil {
		b.never = make(map[int]bool)
	}
	if b.never[from] = true; len(s.distinct(slices.Collect(maps.Keys(b.never)))) <= s.faults {
		return false
	}
	b.why = a.Why
	b.prepareRetry()
	return true
}

// settle gives the clients of a batch the results that enough members agree on.
func (s *signer) settle(b *batch, results []byte) {
	all, err := bftstream.ParseResults(results)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil:
		b.finish(nil, err)
	case len(all) == len(b.calls):
		for i, c := range b.calls {
			c.finish(all[i].Response, all[i].Err)
		}
	case len(all) == 0 && b.why != nil && len(b.calls) > 1: // One of them may be the cause.
		for _, c := range b.calls {
			c.alone = true
			s.bytes += c.size
		}
		s.waiting = append(b.calls, s.waiting...)
		next := s.cut(time.Now())
		go s.submit(next)
	case len(all) == 0 && b.why != nil:
		b.finish(nil, b.why.Err())
	default: // It was executed, but the results are lost.
		b.finish(nil, rpctypes.ErrGRPCTimeout)
	}
}

// fetch gets large results from one of the members that have sent their digest.
func (s *signer) fetch(number uint64, a *bftstream.Answer, from []int) (results []byte, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	for _, i := range from {
		if results, err = s.links[i].fetch(ctx, number, int(a.Size)); err == nil {
			if sha256.Sum256(results) == a.Digest {
				return results, nil
			}
			err = errors.New("the member tells other results than it said")
		}
		s.links[i].log.Debug("could not fetch results", "error", err)
	}
	return nil, err
}
