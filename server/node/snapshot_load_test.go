package node_test

import (
	"errors"
	"fmt"
	"testing"

	"althing/process"
	"althing/server/node"
)

type failingLoad struct{ process.Machine }

func (failingLoad) Load() error { return errors.New("the disk has failed") }

// The log must not move on to a snapshot that the machine could not load.
func TestFailedLoadKeepsLog(t *testing.T) {
	fails := true
	c := newCluster(t, 3, func(o *node.Options) {
		if o.CompactEvery, o.Config.Trailing = 10, 1; o.Self == 3 && fails {
			o.Groups[1] = failingLoad{o.Groups[1]}
		}
	})
	c.close(3)
	for i := range 50 {
		c.do(1, fmt.Sprintf("[%d]", i))
	}
	founders := process.Group{Voters: []process.ID{1, 2, 3}}
	c.open(3, founders)
	<-c.nodes[3].Failed()
	c.close(3)
	fails = false
	c.open(3, founders)
	if damage := c.nodes[3].DamagedAtOpen(); len(damage) > 0 {
		t.Errorf("the log is ahead of the state: %+v", damage)
	}
	c.barrier(3)
}
