package kv

import (
	"context"
	"slices"
	"sync"

	"althing/internal/signing"
)

// A commandID identifies a signed command by its client and number.
type commandID struct {
	client signing.Public
	number uint64
}

// signedResults holds the results of recent signed commands, so that a client can ask any member for them, whichever
// member submitted the command.
type signedResults struct {
	mu        sync.Mutex
	recent    [2]map[commandID]*Result // the newer half, and the older
	bytes     int64                    // of the newer half, about
	waiting   map[commandID][]chan *Result
	listeners map[signing.Public][]*listener
	last      map[signing.Public]uint64 // the highest number of each client that was applied in this incarnation
}

// A listener is told of all commands of a client.
type listener struct{ tell func(uint64, *Result) }

const (
	// maxOutcomes bounds each half: a client that asks again later learns only that the command was done.
	maxOutcomes = 1 << 12
	// maxOutcomeBytes bounds the values in each half: a reply may have many.
	maxOutcomeBytes = 16 << 20
)

func (o *signedResults) add(c commandID, r *Result) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.recent[0] == nil || len(o.recent[0]) >= maxOutcomes || o.bytes >= maxOutcomeBytes {
		o.recent[0], o.recent[1], o.bytes = make(map[commandID]*Result), o.recent[0], 0
	}
	o.recent[0][c] = r
	o.bytes += ReplySize(r.Reply)
	if o.last == nil || len(o.last) > maxSigners {
		o.last = make(map[signing.Public]uint64)
	}
	o.last[c.client] = max(o.last[c.client], c.number)
	for _, w := range o.waiting[c] {
		w <- r
	}
	delete(o.waiting, c)
	for _, f := range o.listeners[c.client] {
		f.tell(c.number, r)
	}
}

// LastOf returns the highest number of a client's commands that was applied here, as far as that is
// remembered.
func (s *Store) LastOf(client signing.Public) uint64 {
	s.results.mu.Lock()
	defer s.results.mu.Unlock()
	return s.results.last[client]
}

// Listen calls f with the result of each later command of a client, as it is applied here. f must not block or call the
// store.
func (s *Store) Listen(client signing.Public, f func(number uint64, r *Result)) (stop func()) {
	o := &s.results
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.listeners == nil {
		o.listeners = make(map[signing.Public][]*listener)
	}
	l := &listener{f}
	o.listeners[client] = append(o.listeners[client], l)
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.listeners[client] = slices.DeleteFunc(o.listeners[client], func(x *listener) bool { return x == l })
		if len(o.listeners[client]) == 0 {
			delete(o.listeners, client)
		}
	}
}

// Known returns the result of a signed command that was applied here not long ago; nil if it is not known.
func (s *Store) Known(client signing.Public, number uint64) *Result {
	s.results.mu.Lock()
	defer s.results.mu.Unlock()
	return s.results.known(commandID{client, number})
}

func (o *signedResults) known(c commandID) *Result {
	for _, m := range o.recent {
		if r := m[c]; r != nil {
			return r
		}
	}
	return nil
}

// Outcome returns the result of a signed command once it is applied here, whoever submitted it.
func (s *Store) Outcome(ctx context.Context, client signing.Public, number uint64) (*Result, error) {
	o, c := &s.results, commandID{client, number}
	w := make(chan *Result, 1)
	o.mu.Lock()
	if r := o.known(c); r != nil {
		o.mu.Unlock()
		return r, nil
	}
	if o.waiting == nil {
		o.waiting = make(map[commandID][]chan *Result)
	}
	o.waiting[c] = append(o.waiting[c], w)
	o.mu.Unlock()
	select {
	case r := <-w:
		return r, nil
	case <-ctx.Done():
		o.mu.Lock()
		defer o.mu.Unlock()
		o.waiting[c] = slices.DeleteFunc(o.waiting[c], func(x chan *Result) bool { return x == w })
		if len(o.waiting[c]) == 0 {
			delete(o.waiting, c)
		}
		return nil, ctx.Err()
	}
}
