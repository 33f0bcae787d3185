package recorddb_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"althing/process"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// hanging is a large database on a disk that does not answer for cold keys until it is let go.
type hanging struct {
	node.Records
	asked chan<- struct{}
	letGo <-chan struct{}
}

func (hanging) Quick() bool { return false }

func (h hanging) Read(key string) ([]byte, error) {
	if strings.Contains(key, "cold") {
		select {
		case h.asked <- struct{}{}:
		default:
		}
		<-h.letGo
	}
	return h.Records.Read(key)
}

// Requests for a key in memory wait for no read of the disk, however many of those there are.
func TestColdReadsHoldUpNoHotOnes(t *testing.T) {
	const coldKeys = 500 // more than all readers take
	asked, letGo := make(chan struct{}, 1), make(chan struct{})
	c := newWrapped(t, 3, func(db *recorddb.DB) node.Records { return hanging{db, asked, letGo} })
	var cold sync.WaitGroup
	defer cold.Wait()
	defer close(letGo)
	c.do(0, "get,r=all hot")
	c.do(0, "put hot 1")
	for i := range 3 {
		c.do(i, "get,r=all hot") // all nodes are connected now, and have the key in memory
	}
	for k := range coldKeys {
		cold.Go(func() { // it may run out of time
			_, _ = c.nodes[k%3].Leaderless(2).Do(t.Context(), process.Command, fmt.Append(nil, "get cold", k))
		})
	}
	<-asked
	for i := range 300 {
		if got := c.do(i%3, "get,r=all hot"); got != `"1"` {
			t.Fatalf("the hot key is %s", got)
		}
	}
}
