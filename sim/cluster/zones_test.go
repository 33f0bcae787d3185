package cluster

import (
	"fmt"
	"slices"
	"testing"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
	"althing/server/ranges"
	"althing/server/zones"
	"althing/sim/fault"
)

func TestEachZoneCanBeLost(t *testing.T) {
	for _, c := range []struct {
		Shape
		fatal []int
	}{
		{Shape{Nodes: 5, Ranges: 5, Zones: 3, LeaderZone: 1}, nil},
		{Shape{Nodes: 7, Ranges: 4, Zones: 3, Copies: 5}, nil},
		{Shape{Nodes: 9, Ranges: 5, Zones: 3}, nil},
		{Shape{Nodes: 4, Ranges: 2, Zones: 3}, []int{1}}, // It has half of the meta group.
	} {
		t.Run(fmt.Sprint(c.Nodes, " members"), func(t *testing.T) {
			if fatal, err := LoseZones(raft.Protocol, c.Shape); err != nil || !slices.Equal(fatal, c.fatal) {
				t.Errorf("the fatal zones are %v, want %v: %v", fatal, c.fatal, err)
			}
		})
	}
}

func (w *world) changeDirectory(f func(*ranges.Directory)) {
	n := &nemesis{w: w}
	n.propose(n.change(func(d *ranges.Directory) error { f(d); return nil }))
	w.pass(w.electionTimeout())
}

// exposed names a group whose voters, old or new, have no majority without some zone.
func (w *world) exposed() string {
	for _, m := range w.members {
		for _, r := range m.sorted() {
			g := r.store.State().Group
			for _, voters := range [][]process.ID{g.Voters, g.Outgoing} {
				nodes := (&ranges.Range{Replicas: voters}).Nodes()
				if zone := w.zones.Fatal(nodes); zone != "" && r.group != kv.MetaGroup {
					return fmt.Sprintf("group %d has the voters %v, and needs zone %s", r.group, voters, zone)
				}
			}
		}
	}
	return ""
}

// A move within a zone that added the new voter first would leave that zone with two voters of four for a moment.
func TestMovesNeverExposeAGroup(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 6, Ranges: 3, Zones: 3})
	w.awaitBalance()
	n := &nemesis{w: w}
	n.propose(n.change(func(d *ranges.Directory) error { d.Drain(1, true); return nil }))
	over := func() bool { return w.exposed() != "" || w.members[1].directory.Holds(1) == 0 }
	if !w.until(100*w.electionTimeout(), over) {
		t.Fatal("the member keeps its replicas")
	}
	if what := w.exposed(); what != "" {
		t.Error(what)
	}
}

func TestLabelsAddedOnlineAndZoneDrained(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 6, Ranges: 3})
	w.zones = zones.Map{1: "a", 2: "a", 3: "b", 4: "b", 5: "c", 6: "c"}
	w.pass(2 * w.electionTimeout())
	if w.awaitBalance(); w.exposed() != "" {
		t.Fatal("after the labels were added, " + w.exposed())
	}
	stopped := w.stopZone("c")
	if !w.takesWrites() {
		t.Fatal("no writes without a zone")
	}
	w.changeDirectory(func(d *ranges.Directory) { d.Drain(5, true); d.Drain(6, true) })
	w.awaitBalance()
	for _, r := range w.members[0].directory.Groups {
		if len(r.Replicas) != 3 || r.On(5)+r.On(6) != 0 {
			t.Fatalf("group %d is on %v while zone c is drained", r.Group, r.Nodes())
		}
	}
	for _, m := range stopped {
		m.start()
	}
	w.pass(3 * w.electionTimeout())
	w.changeDirectory(func(d *ranges.Directory) { d.Draining = nil })
	w.awaitBalance()
	if w.pass(w.electionTimeout()); w.exposed() != "" {
		t.Error("after the zone has returned, " + w.exposed())
	}
}

func TestLeadersFollowPriorities(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 3, Ranges: 4})
	w.priorities = zones.Priorities{1: 5, 3: zones.LastResort}
	expect := func(when string, leader process.ID) {
		t.Helper()
		w.pass(2 * recoveryTime * w.electionTimeout())
		if leaders := w.leadersSeenBy(3); slices.Min(leaders) != leader || slices.Max(leaders) != leader {
			t.Fatalf("%s, the leaders are %v, want member %d", when, leaders, leader)
		}
	}
	expect("at first", 1)
	w.members[0].fillDisk(false)
	expect("with a full disk", 2)
	w.members[0].freeDisk()
	expect("with space again", 1)
	w.members[0].crash()
	expect("after a crash", 2)
	for range 3 { // A member that keeps crashing gets nothing.
		w.members[0].start()
		w.pass(2 * w.electionTimeout())
		if slices.Contains(w.leadersSeenBy(3), 1) {
			t.Fatal("a member leads that has just started")
		}
		w.members[0].crash()
		w.pass(w.electionTimeout())
	}
	w.members[0].start()
	expect("after a restart", 1)
}

func TestZonesUnderFaults(t *testing.T) {
	o := Options{Shape: Shape{Seed: 1, Nodes: 5, Ranges: 2, Zones: 3, LeaderZone: 2}, Faults: fault.All, Clients: 2}
	if r, err := Run(raft.Protocol, o); err != nil || r.Writes == 0 {
		t.Errorf("%v: %v", &r, err)
	}
}
