package adversary

import (
	"reflect"

	"althing/process"
	"althing/sim/rng"
)

// sampleSize is the number of recent items, and of older ones, that a sample keeps.
const sampleSize = 6

// A sample keeps the latest items of a stream, and a uniform selection of all of them.
type sample[T any] struct {
	recent, old [sampleSize]T
	seen        int
}

func (s *sample[T]) add(x T, d *rng.Source) {
	s.recent[s.seen%sampleSize] = x
	i := s.seen
	if s.seen++; i >= sampleSize {
		i = d.Below(s.seen)
	}
	if i < sampleSize {
		s.old[i] = x
	}
}

// pick returns the newest, a recent or an old item. The sample is not empty.
func (s *sample[T]) pick(d *rng.Source) T {
	switch i := d.Below(min(s.seen, sampleSize)); d.Below(4) {
	case 0:
		return s.old[i]
	case 1:
		return s.recent[i]
	}
	return s.recent[(s.seen-1)%sampleSize]
}

// A corpus holds what the adversary has seen: whole messages by kind, and their parts by site and by type.
type corpus struct {
	kinds    []string // in the order first seen, because the order of a map would break determinism
	messages map[string]*sample[process.Msg]
	parts    map[site]*sample[reflect.Value] // a type by itself is a site with the field ofType
	nodes    []node                          // scratch space
}

const ofType = -2

// The parts of the first messages of a kind are all indexed. Of a frequent kind, only some are, to save time.
const (
	indexFirst = 200
	indexEvery = 8
)

func newCorpus() corpus {
	return corpus{messages: map[string]*sample[process.Msg]{}, parts: map[site]*sample[reflect.Value]{}}
}

// add records a message. Messages are immutable, so the corpus refers to them without a copy.
func (c *corpus) add(m process.Msg, d *rng.Source) {
	s := c.messages[m.Kind()]
	if s == nil {
		s = new(sample[process.Msg])
		c.kinds, c.messages[m.Kind()] = append(c.kinds, m.Kind()), s
	}
	if s.add(m, d); s.seen > indexFirst && s.seen%indexEvery != 0 {
		return
	}
	c.index(site{reflect.TypeOf(m), ofType}, reflect.ValueOf(m), d)
	c.nodes = walk(c.nodes[:0], m)
	for _, n := range c.nodes {
		if !n.IsZero() {
			c.index(n.site, n.Value, d)
			c.index(site{n.Type(), ofType}, n.Value, d)
		}
	}
}

func (c *corpus) index(at site, v reflect.Value, d *rng.Source) {
	s := c.parts[at]
	if s == nil {
		s = new(sample[reflect.Value])
		c.parts[at] = s
	}
	s.add(v, d)
}

// message returns a message of a random kind, so rare kinds are as likely as frequent ones; nil if there is none.
func (c *corpus) message(d *rng.Source) process.Msg {
	if len(c.kinds) == 0 {
		return nil
	}
	return c.messages[rng.Pick(d, c.kinds)].pick(d)
}

// part returns a copy of a value of type t that was seen at a site, or anywhere.
func (c *corpus) part(at site, t reflect.Type, d *rng.Source) (reflect.Value, bool) {
	s := c.parts[at]
	if s == nil || d.Below(3) == 0 {
		s = c.parts[site{t, ofType}]
	}
	if s == nil {
		return reflect.Value{}, false
	}
	return deepCopy(s.pick(d)), true
}
