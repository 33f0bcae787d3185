package kv

import (
	"sync"
	"sync/atomic"
)

const (
	// halfBytes bounds each generation of the cache: about twenty thousand typical keys.
	halfBytes = 8 << 20
	// overhead is what a version takes besides key and value, about: the
	// numbers, and its place in the map.
	overhead = 160
	// borrowedValueBytes is the size from which a value is not copied. The log and the changeRing keep the memory of
	// its command alive for about as long as the cache needs it.
	borrowedValueBytes = 1 << 10
)

// recentVersions caches the newest versions of recently written keys for point reads, whose cost an engine iterator
// would double. The zero value is empty.
//
// The single writer puts all changes of a revision before it publishes that revision. A reader loads the current
// revision first, and then the version. What it finds is therefore the newest version as of that revision or a later
// one. If the version is not newer than that revision, it is the one that was current there.
type recentVersions struct {
	shift uint // see Options.MemoryShift

	mu         sync.RWMutex
	young, old map[string]*recentVersion
	bytes      int // of young

	written  int64             // bytes of all versions so far
	borrowed []borrowedVersion // oldest first
}

// A borrowedVersion shares the memory of its command, and so pins the buffer in which that arrived. It is evicted once
// two generations' worth of bytes have been written after it, whatever their keys.
type borrowedVersion struct {
	*recentVersion
	written int64
}

// A recentVersion is overwritten by the next version of its key, unless a reader has it.
type recentVersion struct {
	KeyValue
	shared atomic.Bool
}

// put caches the newest version of a key. Version 0 is a deletion at revision Mod. A large value must never change.
func (v *recentVersions) put(kv *KeyValue) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.young == nil || v.bytes >= halfBytes>>v.shift {
		v.old, v.young, v.bytes = v.young, make(map[string]*recentVersion), 0
	}
	p := v.young[string(kv.Key)]
	if p != nil {
		v.bytes -= size(&p.KeyValue)
	}
	v.bytes += size(kv)
	v.written += int64(size(kv))
	switch {
	case len(kv.Value) >= borrowedValueBytes:
		p = &recentVersion{KeyValue: *kv}
		v.young[string(kv.Key)] = p
		v.borrowed = append(v.borrowed, borrowedVersion{p, v.written})
	case p == nil || p.shared.Load() || len(p.Value) != len(kv.Value):
		v.young[string(kv.Key)] = copyVersion(kv)
	default:
		key, value := p.Key, p.Value
		copy(value, kv.Value)
		p.KeyValue = *kv
		p.Key, p.Value = key, value
	}
	v.evictBorrowed()
}

// copyVersion returns a deep copy of kv. The original may point into a large network buffer, and would pin it.
func copyVersion(kv *KeyValue) *recentVersion {
	b, n := make([]byte, len(kv.Key)+len(kv.Value)), len(kv.Key)
	copy(b, kv.Key)
	copy(b[n:], kv.Value)
	p := &recentVersion{KeyValue: *kv}
	if p.Key, p.Value = b[:n:n], nil; len(kv.Value) > 0 {
		p.Value = b[n:]
	}
	return p
}

func (v *recentVersions) evictBorrowed() {
	for len(v.borrowed) > 0 && v.written-v.borrowed[0].written >= 2*halfBytes>>v.shift {
		p := v.borrowed[0].recentVersion
		v.borrowed[0], v.borrowed = borrowedVersion{}, v.borrowed[1:]
		if v.young[string(p.Key)] == p {
			delete(v.young, string(p.Key))
			delete(v.old, string(p.Key)) // An older version would pass for the newest.
			v.bytes -= size(&p.KeyValue)
		} else if v.old[string(p.Key)] == p {
			delete(v.old, string(p.Key))
		}
	}
}

func size(kv *KeyValue) int { return len(kv.Key) + len(kv.Value) + overhead }

// has reports whether anything is held of key.
func (v *recentVersions) has(key []byte) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.young[string(key)] != nil || v.old[string(key)] != nil
}

// find returns the version of key in effect at rev, which was the current revision when the caller looked, or with
// Version 0 that there is none. It returns nil if it does not know. Nobody may change what it returns.
func (v *recentVersions) find(key []byte, rev int64) *KeyValue {
	v.mu.RLock()
	defer v.mu.RUnlock()
	kv := v.young[string(key)]
	if kv == nil {
		kv = v.old[string(key)]
	}
	if kv == nil || kv.Mod > rev {
		return nil
	}
	if !kv.shared.Load() {
		kv.shared.Store(true)
	}
	return &kv.KeyValue
}
