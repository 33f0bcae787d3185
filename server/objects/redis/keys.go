package redis

import (
	"bytes"
	"slices"

	"althing/protocol/dynamo"
)

func distinct(keys [][]byte) [][]byte {
	return slices.CompactFunc(slices.SortedFunc(slices.Values(keys), bytes.Compare), bytes.Equal)
}

// del deletes keys, and replies how many of them existed.
func del(r *request) {
	ops := forKeys(distinct(r.keys()), func(key []byte) *operation {
		return removing(key, dynamo.Change{Do: dynamo.Reset})
	})
	r.count(ops, func(e *entry) bool { return e.changed > 0 })
}

// exists is also TOUCH, because the store keeps no access times.
func exists(r *request) { r.count(forKeys(r.keys(), inspecting), (*entry).exists) }

// count declares operations, and replies how many of their entries satisfy counts.
func (r *request) count(ops []*operation, counts func(*entry) bool) {
	r.doAll(ops, func() {
		n := int64(0)
		for _, op := range ops {
			if counts(op.entry) {
				n++
			}
		}
		r.number(n)
	})
}

func typeOf(r *request) { r.do(inspecting(r.args[1]), func(e *entry) { r.status(e.kind()) }) }
