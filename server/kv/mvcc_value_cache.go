package kv

import (
	"sync"
	"sync/atomic"
)

const (
	// halfBytes bounds each half of what is held: some twenty thousand keys of
	// usual size.
	halfBytes = 8 << 20
	// overhead is what a version takes besides key and value, about: the
	// numbers, and its place in the map.
	overhead = 160
)

// recentVersions holds in memory the newest version of some keys, those written last, for
// reads of one key: an iterator over the storage engine costs as much as all else that such
// a read does. The zero value is empty.
//
// One goroutine puts what it changes, all that a revision changes before it
// makes that revision the current one. A reader looks at the current revision
// first and for a version then. So what it finds is the newest as of that
// revision or of a later one; and if it is itself not newer than that revision,
// nothing came between: it is the one in force.
type recentVersions struct {
	mu         sync.RWMutex
	young, old map[string]*recentVersion
	bytes      int // of young
}

// A recentVersion is overwritten by the next version of its key, unless a reader has it.
type recentVersion struct {
	KeyValue
	shared atomic.Bool
}

// put takes in a copy of what was made of a key: a version that is newer than
// all before, or, with Version 0, the end of the key at revision Mod.
func (v *recentVersions) put(kv *KeyValue) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.young == nil || v.bytes >= halfBytes {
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

// find returns the version of key in force at rev, which was the current
// revision when the caller looked, or with Version 0 that there is none. It
// returns nil if it does not know. Nobody may change what it returns.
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
