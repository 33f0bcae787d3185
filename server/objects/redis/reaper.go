package redis

import (
	"sync/atomic"
	"time"

	"althing/protocol/dynamo"
)

// A key whose last element was removed has no value, but a tombstone of about 200 bytes. Without it, a node that was
// down could resurrect the element. Once all replicas have the tombstone, the server erases it in the background.

const (
	// maxUnreaped is how many such keys the server remembers. A key beyond that, or one that is forgotten when the
	// member exits, costs disk space and nothing else.
	maxUnreaped = 1 << 14
	// reapers is how many keys are processed concurrently: few, so that client requests are not delayed.
	reapers = 4
	// reapPause is how long the server waits if an owner cannot be reached.
	reapPause = 10 * time.Second
)

// A reaper queues the keys without a value, whose tombstones can be erased.
type reaper struct {
	keys    chan string
	waiting atomic.Int64 // keys that are not in the channel, because an owner could not be reached
}

// reapIfEmptied queues a key if a step has removed the last that it held. e is the step's result.
func (s *Server) reapIfEmptied(key []byte, step *dynamo.Step, e *entry) {
	if step.Back && e.changed > 0 && !e.exists() {
		s.reapLater(key)
	}
}

// reapLater queues a key that may have no value.
func (s *Server) reapLater(key []byte) {
	select {
	case s.reaper.keys <- string(key):
	default:
	}
}

// reap erases queued keys permanently until the server stops.
func (s *Server) reap() {
	for {
		select {
		case key := <-s.reaper.keys:
			if err := s.erase([]byte(key)); err != nil && s.reaper.waiting.Add(1) <= maxUnreaped {
				time.AfterFunc(reapPause, func() {
					s.reaper.waiting.Add(-1)
					s.reapLater([]byte(key))
				})
			} else if err != nil {
				s.reaper.waiting.Add(-1)
			}
		case <-s.ctx.Done():
			return
		}
	}
}

// erase deletes a key for good if it has no value. What is written meanwhile stays.
func (s *Server) erase(key []byte) error {
	p := s.plan()
	name := p.name(key)
	// The key may have been written again, with a deadline. This member's clock alone must not have that erased.
	get := dynamo.Command{Verb: "get", Key: name, Quorums: "r=all,pr=all", View: only(), Now: longAgo}
	a, err := s.store.Do(s.ctx, &get)
	if err != nil || newEntry(a).exists() {
		return err
	}
	_, err = s.store.Do(s.ctx, &dynamo.Command{Verb: "del", Key: name, Token: a.Token, Quorums: "w=quorum"})
	return err
}
