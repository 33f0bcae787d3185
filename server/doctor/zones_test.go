package doctor

import (
	"fmt"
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
