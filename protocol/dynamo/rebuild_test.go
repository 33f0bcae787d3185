package dynamo

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/explore"
	"althing/explore/group"
	"althing/process"
	"althing/sim"
	"althing/world"
)

// damage restarts a node with a damaged disk. No tick passes, so it has not fetched anything yet.
func (c *cluster) damage(id process.ID, d world.Damage) {
	c.t.Helper()
	c.do(c.w.Crash(id, 0))
	c.do(c.w.Damage(id, d))
	c.do(c.w.Restart(id))
	c.still()
}

func (c *cluster) rebuildOf(id process.ID) Rebuild { return c.w.Store(id).(*Replica).Rebuild() }

// rebuilt heals the network, and expects every repair to be over.
func (c *cluster) rebuilt() {
	c.t.Helper()
	c.heal()
	for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
		if c.w.Up(id) && c.w.Store(id).(*Replica).rebuild.active {
			c.t.Errorf("node %d still rebuilds: %+v", id, c.rebuildOf(id))
		}
	}
}

// lossOf returns a damage that removes the first key, and not the second.
func lossOf(t *testing.T, lost, kept string) world.Damage {
	a, _ := parseKey(lost, Partitions)
	b, _ := parseKey(kept, Partitions)
	for bit := range 8 {
		if d := (world.Damage{Keys: 1 << bit}); d.Destroys(a.record()) && !d.Destroys(b.record()) {
			return d
		}
	}
	t.Fatalf("no damage tells %s from %s", lost, kept)
	return world.Damage{}
}

// Lost records must not pass for deleted ones, whatever is left of the log and the data.
func TestRebuild(t *testing.T) {
	for name, damage := range map[string]func(records int) world.Damage{
		"all data":      func(int) world.Damage { return world.Damage{State: true} },
		"some data":     func(int) world.Damage { return world.Damage{Keys: 0b1010} },
		"a log record":  func(n int) world.Damage { return world.Damage{First: n / 2, Count: 1} },
		"the whole log": func(n int) world.Damage { return world.Damage{Count: n} },
		"everything":    func(n int) world.Damage { return world.Damage{Count: n, State: true} },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			for i := range 20 {
				c.want(process.ID(1+i%3), fmt.Sprintf("put,w=all k%d v", i), "")
			}
			c.want(1, "del,w=all k0", "")
			c.want(1, "inc,w=all @counter/n 5", "")
			c.damage(1, damage(c.w.Damageable(1)))
			c.want(1, "inc,w=all @counter/n 2", "")
			c.rebuilt()
			if lost := c.rebuildOf(1).Unrecovered; lost != nil {
				t.Errorf("the partitions %v are reported as unrecovered", lost)
			}
			c.split(1)
			c.want(1, "get,r=1 k0", "")
			c.want(1, "get,r=1 @counter/n", `"7"`)
			for i := 1; i < 20; i++ {
				c.want(1, fmt.Sprint("get,r=1 k", i), `"v"`)
			}
		})
	}
}

// Each node loses another key, so no copy of the data is intact.
func TestRebuildOfAllNodes(t *testing.T) {
	c := newCluster(t, 3)
	for i := range 30 {
		c.want(1, fmt.Sprintf("put,w=all k%d v", i), "")
	}
	c.damage(1, world.Damage{Keys: 0b00111111})
	c.damage(2, world.Damage{Keys: 0b11110011, First: 5, Count: 1})
	c.damage(3, world.Damage{Keys: 0b11001100})
	c.rebuilt()
	for i := range 30 {
		c.want(1, fmt.Sprint("get k", i), `"v"`)
	}
}

// Nodes 1 and 2 acknowledge a write. Without node 2, nobody may say that the key does not exist.
func TestRebuildingNodeIsNoQuorum(t *testing.T) {
	c := newCluster(t, 3)
	c.want(1, "put,w=all intact v", "")
	c.split(3)
	c.want(1, "put k v", "")
	c.do(c.w.Crash(2, 0))
	c.do(c.w.Heal())
	c.damage(1, lossOf(t, "k", "intact"))
	c.tick(40)
	refused := "TooFew: " + errIncomplete
	for _, node := range []process.ID{1, 3} {
		c.want(node, "get k", refused)
		c.want(node, "get,pr=2 k", refused)
		c.want(node, "get,notfound_ok=false k", refused)
		c.want(node, "get intact", `"v"`)
	}
	if r := c.rebuildOf(1); !slices.Equal(r.Awaited, []process.ID{2}) || len(r.Damaged) != 1 {
		t.Errorf("the rebuild: %+v", r)
	}
	c.do(c.w.Crash(1, 0)) // The repair survives a crash.
	c.do(c.w.Restart(1))
	c.tick(40)
	c.want(3, "get k", refused)
	c.want(1, "put other v", "")
	c.do(c.w.Restart(2))
	c.rebuilt()
	c.split(2)
	c.want(3, "get k", `"v"`)
}

// A delete without a token removes what its node has, so a node that has lost the key must ask the others first.
func TestDeleteAtARebuildingNode(t *testing.T) {
	c := newCluster(t, 3)
	c.want(1, "put,w=all k v", "")
	c.damage(1, world.Damage{State: true})
	c.want(1, "del k", "")
	c.rebuilt()
	c.want(2, "get,r=all k", "")
}

// The log loses its last starts. A dot of theirs, issued again, would count as already seen.
func TestGapChangesTheIncarnation(t *testing.T) {
	c := newCluster(t, 3)
	intact := c.w.Damageable(1)
	c.do(c.w.Crash(1, 0))
	c.do(c.w.Restart(1))
	c.still()
	c.want(1, "put,w=all k first", "")
	c.damage(1, world.Damage{First: intact, Count: c.w.Damageable(1) - intact, State: true})
	c.want(1, "set,w=all k "+Unseen("k")+" second", "")
	c.rebuilt()
	if _, got := c.ask(2, "get k"); !strings.Contains(got, `"first"`) || !strings.Contains(got, `"second"`) {
		t.Errorf("the siblings are %s", got)
	}
}

// A comparison brings a key, whose save is then lost. The record of the comparison must not claim it.
func TestGapBeforeAComparison(t *testing.T) {
	c := newCluster(t, 3)
	token := c.want(2, "put,w=all k old", "")
	c.want(2, "del,w=all k "+token, "")
	c.split(1)
	c.want(2, "put k replaced", "")
	c.want(2, "put k v", "")
	c.tick(callTicks)
	first := c.w.Damageable(1)
	c.heal()
	c.damage(1, world.Damage{First: first, Count: 1, State: true})
	c.rebuilt()
	c.want(2, "get,r=all k", `"v"`)
}

// Node 2 learns what node 1 has seen, which then loses the key. If the comparison went on, node 2 would claim the
// write without its value, and erase the copy of node 3.
func TestDamageDuringAComparison(t *testing.T) {
	t.Run("node 2 goes on", func(t *testing.T) { damageDuringAComparison(t, 2) })
	t.Run("node 1 announces its rebuild first", func(t *testing.T) { damageDuringAComparison(t, 1, 2) })
}

func damageDuringAComparison(t *testing.T, ticks ...process.ID) {
	c := newCluster(t, 3)
	c.split(2)
	c.want(1, "put k v", "")
	c.tick(callTicks)
	c.do(c.w.Heal())
	c.do(c.w.Cut(1, 3))
	c.do(c.w.Cut(2, 3))
	c.do(c.w.Cut(3, 1))
	c.do(c.w.Cut(3, 2))
	k, _ := parseKey("k", Partitions)
	two := c.w.Store(2).(*Replica)
	two.session = session{id: two.id(), place: k.place, with: 1}
	var out process.Output
	c.w.Store(1).(*Replica).onCompare(2, &Compare{two.session.id, k.place, two.holding(k.place).groups()}, &out)
	c.damage(1, world.Damage{State: true})
	differ := out.Effects[0].Msg.(*Differ)
	two.session.seen, two.session.todo, two.session.waits = differ.Seen, []uint64{uint64(k.leaf)}, true
	for _, id := range ticks {
		c.do(c.w.Timeout(id, tick))
		c.still()
	}
	c.rebuilt()
	c.want(2, "get,r=all k", `"v"`)
}

// With one copy there is nothing to rebuild from. The node keeps what is readable, and reports the rest.
func TestRebuildWithOneCopy(t *testing.T) {
	c := newCluster(t, 3)
	lost, kept := keyAt(t, "@1/a", 3, 1), keyAt(t, "@1/c", 3, 1)
	c.want(1, "put "+lost+" v", "")
	c.want(1, "put "+kept+" v", "")
	c.damage(1, lossOf(t, lost, kept))
	k, _ := parseKey(lost, Partitions)
	if got := c.rebuildOf(1).Unrecovered; !slices.Equal(got, []int{k.place.partition()}) {
		t.Errorf("the unrecovered partitions are %v", got)
	}
	c.rebuilt()
	c.want(2, "get "+kept, `"v"`)
}

// The rebuild outlasts a restart and a second audit, and still reports the write that had no other copy.
func TestLossIsReportedAfterARestart(t *testing.T) {
	c := newCluster(t, 3)
	c.split(1)
	c.want(1, "put,w=1 k v", "")
	c.damage(1, world.Damage{State: true})
	c.do(c.w.Crash(1, 0))
	c.do(c.w.Restart(1))
	c.still()
	c.damage(1, world.Damage{State: true})
	c.rebuilt()
	k, _ := parseKey("k", Partitions)
	if got := c.rebuildOf(1).Unrecovered; !slices.Equal(got, []int{k.place.partition()}) {
		t.Errorf("the unrecovered partitions are %v", got)
	}
	c.do(c.w.Crash(1, 0))
	c.do(c.w.Restart(1))
	if got := c.rebuildOf(1).Unrecovered; got != nil {
		t.Errorf("the partitions %v are reported again", got)
	}
}

// A fallback that loses its log still hands off the hints that are in its data.
func TestHintsSurviveAGap(t *testing.T) {
	c := newCluster(t, 4)
	k := keyAt(t, "", 4, 1, 2, 3)
	c.split(4)
	c.want(4, "put,w=1 "+k+" v", "")
	c.damage(4, world.Damage{Count: c.w.Damageable(4)})
	c.rebuilt()
	c.want(1, "get,pr=all "+k, `"v"`)
}

func TestRebuildInSimulation(t *testing.T) {
	damages := 0
	for seed := range uint64(30) {
		r, err := sim.Run(Protocol, sim.Options{Seed: seed, Faults: sim.Corrupt | sim.Partition | sim.Crash,
			Duration: 3 * time.Second})
		if err != nil || r.Violation != nil {
			t.Fatal(seed, r.Violation, err)
		}
		damages += r.Faults["damage"]
	}
	if damages == 0 {
		t.Error("no disk was damaged")
	}
}

func TestRebuildInExplorer(t *testing.T) {
	g, err := group.New(Protocol, group.Bounds{Replicas: 2, Requests: 2, Crashes: 1, Corruptions: 1})
	if err != nil {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), g, explore.Options{MaxStates: 300_000})
	if err != nil || r.Stopped != "" || r.Broken() != nil {
		t.Errorf("%v, %q, %+v, %v", &r, r.Stopped, r.Broken(), err)
	}
}
