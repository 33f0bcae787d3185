package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"althing/process"
	"althing/server/kv"
	"althing/server/node"
)

// bucketsPrefix precedes the names of buckets in the store that all members agree on, where etcdctl can see their
// properties.
const (
	bucketsPrefix = "/althing/buckets/"
	bucketsEnd    = "/althing/buckets0" // the first key behind them
)

// An Agreed has the properties of buckets in the store of the group that all members are in. It is read whenever
// its revision has changed.
type Agreed struct {
	group *node.Group
	store *kv.Store

	mu       sync.Mutex
	revision int64
	all      map[string]Properties
}

// NewAgreed returns the properties of a cluster.
func NewAgreed(group *node.Group, store *kv.Store) *Agreed {
	return &Agreed{group: group, store: store}
}

// now returns the current properties.
func (a *Agreed) now() map[string]Properties {
	current, _ := a.store.Revisions()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all != nil && a.revision == current {
		return a.all
	}
	r, err := a.store.Range(&kv.Range{Key: []byte(bucketsPrefix), End: []byte(bucketsEnd)})
	if err != nil {
		return a.all // A failed store stops the member.
	}
	all := make(map[string]Properties)
	for i := range r.KVs {
		var p Properties
		if json.Unmarshal(r.KVs[i].Value, &p) == nil {
			all[strings.TrimPrefix(string(r.KVs[i].Key), bucketsPrefix)] = p
		}
	}
	a.all, a.revision = all, current
	return all
}

// Properties implements Buckets.
func (a *Agreed) Properties(bucket string) (p Properties, ok bool) {
	p, ok = a.now()[bucket]
	return p, ok
}

// Names implements Buckets.
func (a *Agreed) Names() []string { return slices.Sorted(maps.Keys(a.now())) }

// SetProperties implements Buckets.
func (a *Agreed) SetProperties(ctx context.Context, bucket string, p *Properties) error {
	key := []byte(bucketsPrefix + bucket)
	var c kv.Command = &kv.DeleteRange{Key: key}
	if p != nil {
		value, err := json.Marshal(p)
		if err != nil {
			return err
		}
		c = &kv.Put{Key: key, Value: value}
	}
	r, err := a.group.Do(ctx, process.Command, kv.Encode(a.store.AsRoot(c)))
	if err != nil {
		return fmt.Errorf("save the properties of the bucket: %w", explain(err))
	}
	if r, ok := r.(*kv.Result); ok {
		return r.Err
	}
	return nil
}
