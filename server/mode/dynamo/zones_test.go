package dynamo

import (
	"fmt"
	"strings"
	"testing"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/kv"
	"althing/server/objects"
	"althing/server/zones"
)

// TestNextZoning changes the state of the second of two members, whose ring lacks both labels and a placement.
func TestNextZoning(t *testing.T) {
	holders, listed := []process.ID{1, 2}, []kv.Member{{Replica: 1, Zone: "a"}, {Replica: 2, Zone: "a"}}
	lacks := protocol.Zoning{
		Labels:     staleLabels(new(protocol.Zoning), holders, listed),
		Placements: []protocol.Placement{{Number: 1}},
	}
	for name, x := range map[string]struct {
		change        func(first, second *RingMember)
		labels, total int
		pending       string
	}{
		"empty":         {func(_, _ *RingMember) {}, 2, 3, "the zones of 2 of 2 members"},
		"with data":     {func(_, m *RingMember) { m.Parts = 1 }, 1, 1, "the zones of 2 of 2 members"},
		"with hints":    {func(_, m *RingMember) { m.Hints = 1 }, 1, 1, "the zones of 2 of 2 members"},
		"down":          {func(_, m *RingMember) { m.Reached = false }, 0, 0, "start or remove member n2"},
		"unpublished":   {func(_, m *RingMember) { m.ConfiguredZone = "b" }, 0, 0, "n2 has not published"},
		"bootstrapping": {func(_, m *RingMember) { m.Bootstrapping = true }, 0, 0, "the zones"},
		"handing off":   {func(_, m *RingMember) { m.Leaving = 1 }, 0, 0, "the zones"},
		"rebuilding":    {func(_, m *RingMember) { m.Rebuilding = true }, 0, 0, "the zones"},
		"other labels":  {func(_, m *RingMember) { m.Zoning = 7 }, 0, 0, "the zones"},
		"restored":      {func(a, b *RingMember) { a.Restored, b.Restored, b.Leaving = true, true, 9 }, 2, 3, "zones"},
		"restarted":     {func(a, b *RingMember) { a.Restored, b.Parts = true, 9 }, 1, 1, "the zones"},
	} {
		members := make([]RingMember, 2)
		for i, id := range holders {
			members[i] = RingMember{Name: fmt.Sprint("n", id), Reached: true, replica: id, listedZone: "a",
				Holding: objects.Holding{Version: 2, ConfiguredZone: "a"}}
		}
		x.change(&members[0], &members[1])
		if got := nextZoning(lacks, members, holders); len(got.Labels) != x.labels ||
			len(got.Labels)+len(got.Placements) != x.total {
			t.Errorf("%s: the ring takes %v", name, got)
		}
		if got := pendingZones(members, 1); !strings.Contains(got, x.pending) {
			t.Errorf("%s: %q is pending", name, got)
		}
	}
}

func TestSurvivedZones(t *testing.T) {
	placed := func(z objects.ZoneCopies, number int) objects.Properties {
		p := z.Placement(number)
		return objects.Properties{Bucket: protocol.Bucket{Copies: p.Copies(), Placement: number}, ZoneCopies: z}
	}
	for _, x := range []struct {
		zones        string
		bucket       objects.Properties
		fatal, short string
	}{
		{"aabbc", objects.Properties{}, "", ""},
		{"aabb", objects.Properties{}, "ab", ""},
		{"aaaab", objects.Properties{}, "a", ""},
		{"aabbc", objects.Properties{Bucket: protocol.Bucket{Copies: 1}}, "abc", ""},
		{"aabbc", placed("a=2,b=2", 1), "", ""},
		{"aabbc", placed("a=3", 1), "a", "zone a has 2 of the 3 members"},
	} {
		var ring protocol.Ring
		var members []zones.Member
		for i, zone := range x.zones {
			id := process.ID(i + 1)
			ring.Members, members = append(ring.Members, id), append(members, zones.Member{ID: id, Zone: string(zone)})
			ring.Zoning.Labels = append(ring.Zoning.Labels, ring.Zoning.Relabel(id, string(zone)))
		}
		if x.bucket.Placement != 0 {
			ring.Zoning.Placements = []protocol.Placement{x.bucket.ZoneCopies.Placement(1)}
		}
		fatal, buckets := "", map[string]objects.Properties{"default/b": x.bucket}
		for _, loss := range zones.Survey(members, replicaSets(&ring, buckets)).Fatal() {
			fatal += loss.Zone
		}
		short := strings.Join(shortages(&ring, buckets), "")
		if fatal != x.fatal || !strings.Contains(short, x.short) || x.short == "" && short != "" {
			t.Errorf("%s with %+v does not survive %q, and lacks %q", x.zones, x.bucket, fatal, short)
		}
	}
}

// TestJoinZoning: a restored ring takes its placements with the first new member, and not with a removal.
func TestJoinZoning(t *testing.T) {
	ring, agreed := &protocol.Ring{Members: []process.ID{1, 2}}, []protocol.Placement{{Number: 1}}
	listed := []kv.Member{{Replica: 1, Zone: "a"}, {Replica: 2, Zone: "a"}, {Replica: 3, Zone: "a"}}
	if z := joinZoning(ring, []process.ID{1, 2, 3}, listed, agreed); len(z.Labels) != 1 || len(z.Placements) != 1 {
		t.Errorf("with a new member: %+v", z)
	}
	if z := joinZoning(ring, []process.ID{1}, listed, agreed); len(z.Labels)+len(z.Placements) > 0 {
		t.Errorf("with a removal: %+v", z)
	}
}

func TestShortagesNameAllBucketsAndZones(t *testing.T) {
	ring := &protocol.Ring{Members: []process.ID{1}}
	ring.Zoning.Labels = []protocol.Label{ring.Zoning.Relabel(1, "c")}
	got := shortages(ring, map[string]objects.Properties{"plain": {}, "one": {ZoneCopies: "a=1,b=2"},
		"redis": {ZoneCopies: "a=1,b=2"}, "two": {ZoneCopies: "c=2"}, "whole": {ZoneCopies: "c=1"}})
	if len(got) != 2 || got[1] != "bucket two lacks copies: zone c has 1 of the 2 members that it needs in the ring" {
		t.Fatalf("got %q", got)
	}
	for _, part := range []string{"buckets one, redis lack", "zone a has 0", "zone b has 0", "a majority of all"} {
		if !strings.Contains(got[0], part) {
			t.Errorf("%q lacks %q", got[0], part)
		}
	}
}
