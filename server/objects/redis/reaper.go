package redis

import (
	"sync/atomic"
	"time"

	"althing/protocol/dynamo"
)

// A key whose last element was removed has no value, but 200 bytes that say what was removed: else a node that was away
// could bring it back. When all owners have them, they can go. The server sees to this in the background.

const (
	// maxUntidy is how many such keys the server remembers. What is beyond, or is forgotten when the member ends, costs
	// disk space and nothing else.
	maxUntidy = 1 << 14
	// tidiers is how many keys are looked at simultaneously: few beside what clients ask.
	tidiers = 4
	// tidyPause is how long the server waits if an owner cannot be reached.
	tidyPause = 10 * time.Second
)

// A tidier has the keys without a value.
type tidier struct {
	keys    chan string
	waiting atomic.Int64 // keys that are not in the channel, because an owner could not be reached
}

// untidy notes that a key may have no value.
func (s *Server) untidy(key []byte) {
	select {
	case s.tidier.keys <- string(key):
	default:
	}
}

// tidy deletes keys for good until the server ends.
func (s *Server) tidy() {
	for {
		select {
		case key := <-s.tidier.keys:
			if err := s.erase([]byte(key)); err != nil && s.tidier.waiting.Add(1) <= maxUntidy {
				time.AfterFunc(tidyPause, func() {
					s.tidier.waiting.Add(-1)
					s.untidy([]byte(key))
				})
			} else if err != nil {
				s.tidier.waiting.Add(-1)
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
	a, err := s.store.Do(s.ctx, &dynamo.Command{Verb: "get", Key: name, Quorums: "r=all,pr=all"})
	if err != nil || newEntry(a).exists() {
		return err
	}
	_, err = s.store.Do(s.ctx, &dynamo.Command{Verb: "del", Key: name, Token: a.Token})
	return err
}
