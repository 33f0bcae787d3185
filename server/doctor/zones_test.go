package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/server/zones"
)

func TestZones(t *testing.T) {
	for _, c := range []struct {
		zones []string
		want  string // severity, check and a part of the text or the fix
		part  string
	}{
		{[]string{"", "", ""}, "", ""},
		{[]string{"a", "a", "b", "b", "c"}, "", ""},
		{[]string{"a", "b", ""}, "warning zone-missing", "alone: n3"},
		{[]string{"a", "a", "b"}, "advice zone-fatal", "at least 3"},
		{[]string{"a", "a", "a", "b", "c"}, "warning zone-fatal", "(n1, n2, n3), there is no quorum for the meta"},
	} {
		cluster := of(t, make([]string, len(c.zones))...)
		meta := zones.Set{Name: zones.MetaGroup, Quorum: len(c.zones)/2 + 1}
		var members []zones.Member
		for i, zone := range c.zones {
			members = append(members, zones.Member{ID: process.ID(i + 1), Name: cluster.Members[i].Name, Zone: zone})
			meta.Replicas = append(meta.Replicas, process.ID(i+1))
		}
		cluster.Members[1].zones, cluster.Members[1].Applied = zones.Survey(members, []zones.Set{meta}), 1
		got, text := "", ""
		for _, f := range Examine(cluster) {
			got, text = got+fmt.Sprint(f.Severity, " ", f.Check), f.Text+f.Fix
		}
		if got != c.want || !strings.Contains(text, c.part) {
			t.Errorf("%q: %s: %s", c.zones, got, text)
		}
	}
}

// The tolerance of the served protocol says nothing about its log: Dynamo's is Raft, and Paxos may have other quorums.
func TestZoneAdviceFollowsTheQuorumOfTheLog(t *testing.T) {
	for quorum, want := range map[int]string{3: "at most 2 of the 5", 4: "at most 1 of the 5", 5: "needs all 5"} {
		cluster := of(t, make([]string, 5)...)
		cluster.Survives = func(_ string, n int) int { return n - 1 }
		log := zones.Set{Name: zones.MetaGroup, Quorum: quorum}
		var members []zones.Member
		for i, zone := range "aaabc" {
			members = append(members, zones.Member{ID: process.ID(i + 1), Zone: string(zone)})
			log.Replicas = append(log.Replicas, process.ID(i+1))
		}
		cluster.Members[0].zones = zones.Survey(members, []zones.Set{log})
		if all := checkZones(cluster); len(all) == 0 || !strings.Contains(all[0].Fix, want) {
			t.Errorf("with a quorum of %d: %+v", quorum, all)
		}
	}
}

// Six Byzantine fault-tolerant members have a quorum of four, so they continue while a zone of two is down.
func TestByzantineQuorumIsLessThanAllButF(t *testing.T) {
	for down, want := range []string{"size", "member-down", "no-spare-member", "majority-lost"} {
		cluster := of(t, append(make([]string, 6-down), slices.Repeat([]string{"down"}, down)...)...)
		cluster.Survives = func(_ string, n int) int { return (n - 1) / 3 }
		for _, m := range cluster.Members {
			m.Protocol = "pbft"
		}
		if all := checkSize(cluster); !slices.ContainsFunc(all, func(f Finding) bool { return f.Check == want }) ||
			down == 1 && slices.ContainsFunc(all, func(f Finding) bool { return f.Severity == Critical }) {
			t.Errorf("%d members are down: %+v", down, all)
		}
	}
}

func TestZoneAdviceCanBeFollowed(t *testing.T) {
	const sharded = "althing_ranges 2\n"
	for _, x := range []struct {
		protocol, metrics, zones string
		replicas                 []process.ID
		want, not                string
	}{
		{"dynamo", "", "aabbcc", []process.ID{1, 3}, "factor of 2", "--wait"},
		{"dynamo", "", "aabbcc", []process.ID{1, 2, 3, 5}, "factor of 4", "--copies"},
		{"dynamo", "", "aabbcc", []process.ID{1, 2, 3}, "--wait", "factor"},
		{"dynamo", "", "aabbcc", []process.ID{1, 2, 3}, "majority quorums", "factor"},
		{"raft", sharded, "aabbcc", []process.ID{1, 2, 3, 5}, "--copies 3", "by themselves"},
		{"raft", sharded, "aabbcc", []process.ID{1, 2, 3}, "by themselves", "majority quorums"},
		{"raft", sharded, "aabb-", []process.ID{1, 2, 3}, "Start member n5", "Restart"},
	} {
		cluster := of(t, slices.Repeat([]string{x.metrics}, len(x.zones))...)
		var members []zones.Member
		for i, m := range cluster.Members {
			zone := strings.Trim(x.zones[i:i+1], "-")
			if m.Protocol = x.protocol; zone == "" {
				m.URL, m.Error = "", "it has never started"
			}
			members = append(members, zones.Member{ID: process.ID(i + 1), Name: m.Name, Zone: zone})
		}
		set := zones.Set{Name: "data", Replicas: x.replicas, Quorum: len(x.replicas)/2 + 1}
		cluster.Members[0].zones = zones.Survey(members, []zones.Set{set})
		if got := fmt.Sprint(checkZones(cluster)); !strings.Contains(got, x.want) || strings.Contains(got, x.not) {
			t.Errorf("%+v: %s", x, got)
		}
	}
}

// A cluster that was restored without labels has no report on zones, but its buckets still declare them.
func TestShortagesAndPendingLabels(t *testing.T) {
	cluster := of(t, "", "", "")
	m := cluster.Members[0]
	m.zoneShortages, m.labelsPending, m.pendingFlags = []string{"bucket b lacks copies"}, "why", []string{"--zone"}
	all := checkZones(cluster)
	if len(all) != 2 || all[0].Text != "--zone of n1 has no effect yet: why" || all[1].Check != "zone-shortage" ||
		all[1].Severity != Warning {
		t.Errorf("got %+v", all)
	}
}
