package dashboard

import (
	"testing"

	"althing/server/zones"
)

func TestZonesComeFromTheNewestMember(t *testing.T) {
	all := []Answer{{}, {Report: &Report{Applied: 9}}, {Report: &Report{Applied: 3}}}
	if z := zonesOf(all); z != nil {
		t.Errorf("without labels: %+v", z)
	}
	all[1].Zones = &zones.Report{Zones: []zones.Loss{{Zone: "a", Broken: 3, Examples: []string{"range 3"}},
		{Zone: "b", Survived: true}}}
	z := zonesOf(all)
	if z == nil || z.Summary != "The placement survives the loss of zone b, but not of a." ||
		z.Rows[0].Text != "there is no quorum for range 3 and 2 more" || z.Rows[1].Text != "" {
		t.Errorf("%+v", z)
	}
}
