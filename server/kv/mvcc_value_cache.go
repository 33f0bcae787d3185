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
}

// A recentVersion is overwritten by the next version of its key, unless a reader has it.
type recentVersion struct {
	KeyValue
	shared atomic.Bool
}

// put caches a copy of the newest version of a key. Version 0 is a deletion at revision Mod.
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
	if p == nil || p.shared.Load() || len(p.Value) != len(kv.Value) {
		// The original may lie in a large piece, with all that came beside it.
		b, n := make([]byte, len(kv.Key)+len(kv.Value)), len(kv.Key)
		copy(b, kv.Key)
		p = &recentVersion{KeyValue: KeyValue{Key: b[:n:n]}}
		if len(kv.Value) > 0 {
			p.Value = b[n:]
		}
		v.young[string(p.Key)] = p
	}
	key, value := p.Key, p.Value
	copy(value, kv.Value)
	p.KeyValue = *kv
	p.Key, p.Value = key, value
	v.bytes += size(kv)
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
