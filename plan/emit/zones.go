package emit

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"althing/plan"
	"althing/server/capability"
	"althing/server/zones"
)

// leaderPriority is that of the members in the leader's region. It leaves room for others between it and the default.
const leaderPriority = 10

// A site is the members of one region, or all members of a plan without several regions. In Kubernetes it is a
// StatefulSet, because its pods share their flags and their node affinity.
type site struct {
	Name    string // of the StatefulSet
	Region  string // as the plan names it; empty for the only site
	Zone    string
	Leads   bool
	Members int
}

// Flags returns the flags that label the members of a site.
func (s *site) Flags() (all []string) {
	if s.Zone != "" {
		all = append(all, "--zone="+s.Zone)
	}
	if s.Leads {
		all = append(all, fmt.Sprint("--leader-priority=", leaderPriority))
	}
	return all
}

// availabilityZone matches the zones of AWS, Google Cloud and Azure, such as us-east-1a, us-east4-a and eastus-1.
var availabilityZone = regexp.MustCompile(`^(.*\d-?[a-z]|[a-z0-9]+-[1-3])$`)

// Topology returns the label of Kubernetes nodes that has the site's name.
func (s *site) Topology() string {
	if availabilityZone.MatchString(s.Zone) {
		return "topology.kubernetes.io/zone"
	}
	return "topology.kubernetes.io/region"
}

// sitesOf returns the sites of n members. Member i is in site i modulo their number, as in plan.Plan.Region.
func sitesOf(p *plan.Plan, n int) []*site {
	if p.Placement == nil || min(n, len(p.Placement.Replicas)) < 2 {
		return []*site{{Name: "althing", Members: n}}
	}
	transfers := capability.Of(p.Row, false).TransfersLeadership()
	all := make([]*site, 0, min(n, len(p.Placement.Replicas)))
	for i := range cap(all) {
		s := &site{Name: fmt.Sprint("althing-r", i+1), Region: p.Region(i), Zone: zoneName(p.Region(i))}
		for s.Zone == "" || slices.ContainsFunc(all, func(o *site) bool { return o.Zone == s.Zone }) {
			s.Zone = zoneName(fmt.Sprintf("r%d-%s", i+1, s.Zone))
		}
		s.Leads, s.Members = transfers && s.Region == p.Placement.Leader, (n-i+cap(all)-1)/cap(all)
		all = append(all, s)
	}
	return all
}

var notInZoneNames = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

// zoneName turns the name of a region, which may be that of a city, into a valid one for a zone, or into "".
func zoneName(region string) string {
	name := notInZoneNames.ReplaceAllString(region, "-")
	return strings.Trim(name[:min(len(name), zones.MaxName)], "._-")
}
