package doctor

import (
	"cmp"
	"slices"
	"strings"
)

// checkClusterVersion finds a Byzantine fault-tolerant cluster that still applies the rules of an earlier release.
func checkClusterVersion(c *Cluster) []Finding {
	answering := c.answering()
	if len(answering) == 0 {
		return nil
	}
	// Members of earlier releases have neither metric, and one that lags does not know all votes.
	rank := func(m *Member) (has int) {
		m.each("althing_cluster_version", func(map[string]string, float64) { has = 1 })
		return has
	}
	m := slices.MaxFunc(answering, func(a, b *Member) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Applied, b.Applied))
	})
	var missing []string
	m.each("althing_cluster_version_missing_votes", func(labels map[string]string, _ float64) {
		name := labels["server_id"]
		if i := slices.IndexFunc(answering, func(o *Member) bool { return o.ID == name }); i >= 0 {
			name = answering[i].Name
		}
		missing = append(missing, name)
	})
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return []Finding{finds(Warning, "cluster-version",
		"Members vote once all of them run this release. Upgrade and start every member. Remove or replace one that "+
			"stays down, or that is the only one not to vote.",
		"the cluster version is still %.0f, so one Byzantine member can change users and lock out proxies: the votes "+
			"of %s are missing", m.value("althing_cluster_version"), strings.Join(missing, ", "))}
}
