package pnyx

import (
	"testing"

	"althing/process"
)

// The decisions with the lowest IDs all depend on one with a higher ID. If only those were sent, again and again, the
// replica would never catch up.
func TestDecisionsAreSentInDependencyOrder(t *testing.T) {
	c := newCluster(t, 4, process.Config{})
	for i := range 2 * maxCatchUp {
		c.submit(1, "put k %d", i)
	}
	c.down[4] = true
	c.submit(1, "put k first")
	for i := range maxCatchUp {
		c.submit(2, "put k %d", i)
	}
	c.submit(2, "put k last")
	for _, id := range c.group[:3] {
		c.disks[id] = [][]byte{encode(c.replicas[id].snapshot())}
		c.restart(id)
	}
	c.down[4] = false
	c.tick(5)
	c.agree("k", "last")
}
