package dynamo

import (
	"slices"

	"althing/clock"
	"althing/crdt"
)

const (
	// minCachedBytes is the size of a version from which decoding it is a good part of the cost of a write.
	minCachedBytes = 16 << 10
	// maxCachedStates bounds the cache. A state takes about twice the memory of its version.
	maxCachedStates = 4
	// maxStateChanges bounds the changes that build on one decoded version, because each write encodes them again.
	maxStateChanges = 64
)

// A stateCache has the decoded states of the large versions of the content Any that this node has written last. It only
// saves work: with or without it, a write has the same result. The latest entry is first, and none is ever changed.
type stateCache []cachedState

type cachedState struct {
	key      string
	dot      clock.Dot   // of the version
	absorbed []clock.Dot // the versions from which it was made, whose states it includes
	state    *crdt.Map
	changes  int // since it was decoded
}

// find returns the entry for one of the versions of a key, or nil.
func (c stateCache) find(key string, o *Object) *cachedState {
	for i := range c {
		if c[i].key == key && o.has(c[i].dot) && c[i].changes < maxStateChanges {
			return &c[i]
		}
	}
	return nil
}

// join returns the state that the versions of a key have together. The caller may change it.
func (c stateCache) join(key string, o *Object) anything {
	cached := c.find(key, o)
	if cached == nil {
		return join(o.Versions)
	}
	state := cached.state.Clone()
	if rest := slices.DeleteFunc(slices.Clone(o.Versions), func(v Version) bool {
		return v.Dot == cached.dot || slices.Contains(cached.absorbed, v.Dot)
	}); len(rest) > 0 {
		state.Join(join(rest).Map)
	}
	return anything{state}
}

// with returns the cache after this node has stored v, which has a state and was made from the versions of was with
// a number of changes.
func (c stateCache) with(key string, was *Object, v *Version, state *crdt.Map, changes int) stateCache {
	if len(v.Value) < minCachedBytes {
		return c
	}
	next := stateCache{{key: key, dot: v.Dot, absorbed: was.dots(), state: state, changes: changes}}
	if cached := c.find(key, was); cached != nil {
		next[0].changes += cached.changes
	}
	for _, other := range c {
		if other.key != key && len(next) < maxCachedStates {
			next = append(next, other)
		}
	}
	return next
}
