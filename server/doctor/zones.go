package doctor

import (
	"fmt"
	"slices"
	"strings"

	"althing/server/zones"
)

// enoughZones is the least number of zones with which a quorum can survive the loss of each. An operator who has fewer
// may have accepted that it does not.
const enoughZones = 3

// Zones returns which zone losses the cluster survives, according to the member that is furthest ahead; nil if no
// member has a zone.
func (c *Cluster) Zones() *zones.Report {
	var newest *Member
	for _, m := range c.answering() {
		if newest == nil || m.Applied > newest.Applied {
			newest = m
		}
	}
	if newest == nil {
		return nil
	}
	return newest.zones
}

// checkZones finds labels that are missing or have no effect, and zones without which something has no quorum.
func checkZones(c *Cluster) (all []Finding) {
	for _, m := range c.answering() {
		if m.labelsPending != "" {
			all = append(all, m.finds(Warning, "labels-pending", "Upgrade and start all members, or remove those that "+
				"stay down.", "--zone and --leader-priority of %s have no effect yet: %s", m.Name, m.labelsPending))
		}
	}
	r := c.Zones()
	if r == nil {
		return all
	}
	if len(r.Unlabelled) > 0 {
		all = append(all, finds(Warning, "zone-missing", "Restart them with --zone.", "some members have no zone, so "+
			"each is assumed to fail alone: %s", strings.Join(r.Unlabelled, ", ")))
	}
	for _, loss := range r.Fatal() {
		how, fix := Warning, c.spreadAdvice(r, &loss)
		if len(r.Zones) < enoughZones {
			how, fix = Advice, fmt.Sprintf("To survive the loss of any zone, run members in at least %d.", enoughZones)
		}
		all = append(all, finds(how, "zone-fatal", fix, "without zone %s (%s), %s", loss.Zone,
			strings.Join(loss.Members, ", "), loss.Consequence()))
	}
	return all
}

func (c *Cluster) spreadAdvice(r *zones.Report, loss *zones.Loss) string {
	log := slices.Contains(loss.Examples, zones.SingleGroup) || slices.Contains(loss.Examples, zones.MetaGroup)
	switch {
	case log && r.Quorum >= r.Voters:
		return fmt.Sprintf("That group needs all %d of its members, wherever they are. It takes more members, or "+
			"smaller quorums, to survive a failure.", r.Voters)
	case log:
		return fmt.Sprintf("All members vote in that group, so a zone may have at most %d of the %d. Add members in "+
			"other zones, or remove some in this one.", r.Voters-r.Quorum, r.Voters)
	case len(c.mode().Flags) > 0:
		return "`althing ranges --endpoints=" + c.target(nil).Endpoint + "` marks the ranges that need a zone. They " +
			"spread by themselves, unless they have fewer than 3 copies, were placed by hand, or the members of the " +
			"other zones are down or drained."
	}
	return "Give the zones about the same number of members, and wait until the data are rebalanced."
}
