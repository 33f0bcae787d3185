package recorddb_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"althing/process"
)

// Changes of a large record wait for admission, also if they were forwarded, and the database skips most of its
// versions. The record exceeds the cache, so it is also read back. No change may be lost, or wait for ever.
func TestConcurrentChangesOfALargeRecord(t *testing.T) {
	const nodes, clients, rounds = 4, 12, 4
	c := newCluster(t, nodes)
	c.do(0, "add,pw=all @any/big "+strings.Repeat("x", 200<<10))
	var work sync.WaitGroup
	for client := range clients {
		work.Go(func() {
			for n := range rounds {
				c.do(client%nodes, fmt.Sprintf("add,pw=all @any/big <%d-%d>", client, n))
				c.do(client%nodes, fmt.Sprintf("put small%d %d", client, n))
			}
		})
	}
	work.Wait()
	for i := range nodes {
		c.stop(i)
	}
	for i := range nodes {
		c.start(i, process.Group{})
	}
	if got := strings.Count(c.do(0, "get,pr=all @any/big"), "<"); got != clients*rounds {
		t.Errorf("the set has %d of %d elements", got, clients*rounds)
	}
}
