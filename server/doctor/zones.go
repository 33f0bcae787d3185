package doctor

import (
	"cmp"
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
func (c *Cluster) Zones() *zones.Report { return c.newest().zones }

// newest returns the member that is furthest ahead, or an empty one if none answers.
func (c *Cluster) newest() *Member {
	var newest *Member
	for _, m := range c.answering() {
		if newest == nil || m.Applied > newest.Applied {
			newest = m
		}
	}
	return cmp.Or(newest, new(Member))
}

// checkZones finds labels that are missing or have no effect, zones that lack members, and zones without which
// something has no quorum.
func checkZones(c *Cluster) (all []Finding) {
	for _, m := range c.answering() {
		if m.labelsPending == "" {
			continue
		}
		verb := "have"
		if len(m.pendingFlags) == 1 {
			verb = "has"
		}
		all = append(all, m.finds(Warning, "labels-pending", "Start all members with this release, or remove those "+
			"that stay down.", "%s of %s %s no effect yet: %s",
			cmp.Or(strings.Join(m.pendingFlags, " and "), "the labels"), m.Name, verb, m.labelsPending))
	}
	for _, text := range c.newest().zoneShortages {
		all = append(all, finds(Warning, "zone-shortage", "Start members with that --zone, or copy the keys to a "+
			"bucket with another zone_n_val.", "the %s", text))
	}
	if r := c.Zones(); r != nil {
		all = append(all, c.checkSurvival(r)...)
	}
	return all
}

func (c *Cluster) checkSurvival(r *zones.Report) (all []Finding) {
	var unlabelled, unstarted []string
	for _, name := range r.Unlabelled {
		if slices.ContainsFunc(c.Members, func(m *Member) bool { return m.Name == name && m.URL == "" }) {
			unstarted = append(unstarted, name)
		} else {
			unlabelled = append(unlabelled, name)
		}
	}
	if len(unlabelled) > 0 {
		all = append(all, finds(Warning, "zone-missing", "Restart them with --zone.", "some members have no zone, so "+
			"each is assumed to fail alone: %s", strings.Join(unlabelled, ", ")))
	}
	for _, name := range unstarted {
		all = append(all, finds(Warning, "zone-missing", "Start it with --zone.", "member %s has never started, so "+
			"its zone is not known yet", name))
	}
	for _, loss := range r.Fatal() {
		how, fix := Warning, c.spreadAdvice(r, &loss)
		if len(r.Zones) < enoughZones {
			how, fix = Advice, fmt.Sprintf("To survive the loss of any zone, run members in at least %d.", enoughZones)
		}
		if len(unstarted) > 0 {
			fix = "Start member " + strings.Join(unstarted, " and ") + " with its --zone, and check again."
		}
		text := loss.Consequence()
		if c.mode().Leaderless() && slices.ContainsFunc(loss.Examples, func(set string) bool { return !isLog(set) }) {
			text += "; for buckets with n_val, this is about majority quorums such as pr=quorum and pw=quorum"
		}
		all = append(all, finds(how, "zone-fatal", fix, "without zone %s (%s), %s", loss.Zone,
			strings.Join(loss.Members, ", "), text))
	}
	return all
}

func isLog(set string) bool { return set == zones.SingleGroup || set == zones.MetaGroup }

func (c *Cluster) spreadAdvice(r *zones.Report, loss *zones.Loss) string {
	log, sharded := slices.ContainsFunc(loss.Examples, isLog), len(c.mode().Flags) > 0
	endpoint := c.target(nil).Endpoint
	switch {
	case log && r.Quorum >= r.Voters:
		return fmt.Sprintf("That group needs all %d of its members, wherever they are. It takes more members, or "+
			"smaller quorums, to survive a failure.", r.Voters)
	case log:
		return fmt.Sprintf("All members vote in that group, so a zone may have at most %d of the %d. Add members in "+
			"other zones, or remove some in this one.", r.Voters-r.Quorum, r.Voters)
	case loss.Copies > 0:
		how := "copy the keys to a bucket with such an n_val."
		if sharded {
			how = "`althing ranges set --copies 3 --endpoints=" + endpoint + "`, or `althing ranges move` for a " +
				"range that was placed by hand."
		}
		return fmt.Sprintf("With a replication factor of %d, some zone has at least half of the copies, wherever "+
			"they are. Use an odd number, 3 or more: %s", loss.Copies, how)
	case sharded:
		return "`althing ranges --endpoints=" + endpoint + "` marks the ranges that need a zone. They spread by " +
			"themselves, unless they were placed by hand, or the members of the other zones are down or drained."
	}
	return "Let `althing ring " + endpoint + " --wait` return: it says what the labels wait for. A bucket with " +
		"zone_n_val needs replicas in a second zone."
}
