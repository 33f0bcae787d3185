package recorddb

import (
	"errors"
	"hash/maphash"
	"sync"
)

// A keyFilter holds the hashes of all keys, as long as there are few. It avoids the database lookup of a new key, which
// costs as much as the rest of the request.
type keyFilter struct {
	mu   sync.RWMutex
	all  map[uint64]struct{} // nil: unknown
	seed maphash.Seed
}

func (p *keyFilter) add(key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all != nil {
		p.all[maphash.String(p.seed, key)] = struct{}{}
	}
}

// lacks reports whether there is certainly no such key.
func (p *keyFilter) lacks(key string) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.all == nil {
		return false
	}
	_, maybe := p.all[maphash.String(p.seed, key)]
	return !maybe
}

func (p *keyFilter) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = nil
}

// loadKeyFilter fills the filter from the database, before anything else uses it.
func (d *DB) loadKeyFilter() (err error) {
	d.keys.all, d.keys.seed = make(map[uint64]struct{}), maphash.MakeSeed()
	it, err := d.state.DB().NewIter(nil)
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		d.keys.add(string(it.Key()))
	}
	return errors.Join(it.Error(), it.Close())
}
