package riak

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
)

// typeProps answers /types/KIND/props. These are the defaults of the type's buckets. They are the same in every
// cluster, so any user may read them, and a PUT succeeds only if it changes nothing.
func (q *request) typeProps() {
	if !q.allows(http.MethodGet, http.MethodPut) {
		return
	}
	q.bucket = q.kind.usual()
	shown := q.described()
	delete(shown, "name")
	shown["active"] = true
	if q.reading() {
		q.json(http.StatusOK, map[string]any{"props": shown})
		return
	}
	sent, err := readProps(q.r)
	if err != nil {
		q.failWith(err)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(sent)) {
		if is, known := shown[name]; !slices.Contains(ignored, name) && (!known || !same(sent[name], is)) {
			q.fail(http.StatusBadRequest, fmt.Sprintf("%s: the properties of a bucket type are fixed: set it for "+
				"each bucket, at /types/%s/buckets/BUCKET/props", name, q.kind.name))
			return
		}
	}
	q.done(http.StatusNoContent)
}
