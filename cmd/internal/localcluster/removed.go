package localcluster

import (
	"fmt"
	"strings"

	"althing/server/member"
)

// saysRemoved reports whether the last line of a member's process is member.ErrRemoved.
func saysRemoved(line string) bool {
	return strings.HasPrefix(line, "althing: "+member.ErrRemoved.Error())
}

// removed reports whether the i-th member has been removed from the cluster.
func (c *Cluster) removed(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Members[i].Removed
}

// markRemoved records that the i-th member has exited because it was removed. The others go on.
func (c *Cluster) markRemoved(i int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Members[i].Removed = true
	fmt.Fprintf(c.Out, "Member %s was removed from the cluster, and is not started again.\n", c.Members[i].Name)
	return c.Save(c.Dir)
}
