package dynamo

import (
	"slices"
	"testing"

	"althing/process"
	"althing/world"
)

func TestZonedRingIsSpreadFromTheStart(t *testing.T) {
	c := clusterWith(t, Zoned(7, 3), world.Config{Replicas: 7, Wire: true})
	c.settle()
	for id := process.ID(1); id <= 7; id++ {
		for i := range Partitions {
			var zones []process.ID
			for _, owner := range c.replica(id).ring.owners(Bucket{Copies: Copies}.place(i)) {
				zones = append(zones, (owner-1)%3)
			}
			if slices.Sort(zones); !slices.Equal(zones, []process.ID{0, 1, 2}) {
				t.Fatalf("node %d has partition %d in the zones %v", id, i, zones)
			}
		}
	}
}
