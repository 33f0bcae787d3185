package dynamo

import (
	"fmt"
	"testing"

	"althing/world"
)

// TestForeignToken: a token of another cluster, or a forged one, contains dots that no node here has issued yet. Later
// writes of other clients must not count as replaced by it.
func TestForeignToken(t *testing.T) {
	for _, past := range []string{"1:20", "1:2-20", "1:4000000000000000000", "1:20,2:20,65537:9,65538:9,131073:1"} {
		p := Protocol
		p.Monitor = nil // it takes every token at its word
		c := clusterWith(t, p, world.Config{Replicas: 3, Wire: true})
		c.want(2, "set,w=all cart "+past+";;0+0;"+mark("cart")+" stale", "")
		c.want(3, "get,r=all cart", `"stale"`)
		for round := range 2 {
			for n := range 3 {
				c.want(1, fmt.Sprint("put,w=all cart v", round, n), "")
				c.want(3, "get,r=all cart", fmt.Sprintf(`"v%d %d"`, round, n))
			}
			c.do(c.w.Crash(1, 0))
			c.do(c.w.Restart(1))
			c.still()
		}
		c.heal()
	}
}

// TestSaltedClusters: a token of another cluster replaces nothing, although the nodes have the same IDs.
func TestSaltedClusters(t *testing.T) {
	config := world.Config{Replicas: 3, Wire: true}
	old, c := clusterWith(t, Salted(1), config), clusterWith(t, Salted(MaxSalt), config)
	token := old.want(1, "put cart old", "")
	c.want(1, "put,w=all cart unseen", "")
	c.want(2, "set,w=all cart "+token+" stale", "")
	c.want(3, "get,r=all cart", `"stale" "unseen"`)
}
