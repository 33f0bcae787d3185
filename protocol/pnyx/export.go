package pnyx

import (
	"fmt"
	"maps"
	"strings"

	"althing/process"
)

// An Item is a key with its value.
type Item struct {
	Key     string
	Value   []byte // never changed in place
	Version uint64 // how often the key was written
}

// Items returns all data in no order. Each transaction is in them as a whole, or not at all.
func (r *Replica) Items() []Item {
	all := make([]Item, 0, len(r.data))
	for key, x := range r.data {
		all = append(all, Item{key, x.value, x.version})
	}
	return all
}

// foundedMark precedes the digest of the initial data in a Variant.
const foundedMark = " data "

// Founding returns the digest of the data with which p begins, or "" if p is no result of Founded.
func Founding(p process.Protocol) string {
	_, digest, _ := strings.Cut(p.Variant, foundedMark)
	return digest
}

// Newer returns the keys of those items that have writes which the data that p begins with lack. Keys are never
// deleted, so their versions only grow.
func Newer(items []Item, p process.Protocol) (keys []string) {
	data := p.New(process.Config{Self: 1}).(*Replica).data
	for _, x := range items {
		if x.Version > data[x.Key].version {
			keys = append(keys, x.Key)
		}
	}
	return keys
}

// Founded returns p, which is Protocol or a result of Under or Reconfigurable, for a group that begins with data. All
// replicas need the same data, so their digest becomes a part of the Variant.
func Founded(p process.Protocol, items []Item) (process.Protocol, error) {
	data := contents{}
	for _, x := range items {
		if _, twice := data[x.Key]; twice || x.Key == "" || len(x.Key) > maxKey || x.Version == 0 {
			return p, fmt.Errorf("key %.80q: expected each key once, with 1 to %d bytes and a version above 0", x.Key,
				maxKey)
		}
		data[x.Key] = item{x.Value, x.Version}
	}
	blank, sum := p.New, (&Image{Data: data}).digest()
	p.Variant += fmt.Sprintf("%s%x", foundedMark, sum[:])
	p.New = func(c process.Config) process.Process {
		r := blank(c).(*Replica)
		r.data = maps.Clone(data) // a replica that has run before replaces them with its Snapshot
		r.size = data.size()
		return r
	}
	return p, nil
}
