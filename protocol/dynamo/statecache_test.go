package dynamo

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"althing/process"
)

// Whatever happens to a large key, the cache yields the state that its versions have.
func TestStateCacheChangesNothing(t *testing.T) {
	l, random, hits := &timeline{cluster: newCluster(t, 3)}, rand.New(rand.NewPCG(1, 2)), 0
	fill := Command{Verb: "change", Key: timedKey, Quorums: "w=1"}
	for i := range 2 * minCachedBytes / 400 {
		fill.Changes = append(fill.Changes, Change{Do: Add, Value: fmt.Append(nil, i, strings.Repeat("x", 400))})
	}
	for step := range 200 {
		id, element := process.ID(1+random.IntN(3)), random.IntN(20)
		switch n := random.IntN(20); {
		case step%40 == 0:
			l.call(id, fill)
		case step%40 == 10:
			l.split(3)
		case step%40 == 25:
			l.heal()
		case n == 0:
			l.run(fmt.Sprintf("%d w=1: expire %d", id, int(l.w.Now().Seconds())+2))
		case n < 8:
			l.run(fmt.Sprintf("%d w=1: remove %d", id, element))
		default:
			l.run(fmt.Sprintf("%d w=1: add %d", id, element))
		}
		for id := process.ID(1); id <= 3; id++ {
			e, cache := parseEntry(l.w.Records(id)[0].Value), l.replica(id).states
			if cache.find(timedKey, &e.Object) != nil {
				hits++
			}
			if !equal(cache.join(timedKey, &e.Object), join(e.Versions)) {
				t.Fatalf("step %d: the cache of node %d has another state", step, id)
			}
		}
	}
	if hits < 100 {
		t.Errorf("the cache was used %d times", hits)
	}
}
