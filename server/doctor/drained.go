package doctor

import (
	"cmp"
	"fmt"
)

// checkDrained reports a member of a leaderless store that has left the ring and is still in the cluster. It looks like
// a copy of the data, and is none.
func checkDrained(c *Cluster, m *Member) []Finding {
	if m.value("althing_objects_draining") == 0 {
		return nil
	}
	return []Finding{m.finds(Warning, "unfinished-removal",
		fmt.Sprintf("Finish the removal: run `althing member remove %s --endpoints=%s`. It cannot be undone, but the "+
			"machine can then join as a new member with an empty data directory.",
			m.Name, cmp.Or(c.target(m).Endpoint, m.URL)),
		"the removal of %s has begun and is not finished, so it no longer counts as a replica of any key", m.Name)}
}
