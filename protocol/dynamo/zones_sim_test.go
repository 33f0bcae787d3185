package dynamo

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/process"
	"althing/sim"
	"althing/world"
)

// A relabeller is a node that changes labels at random, without regard to what else is under way.
type relabeller struct {
	*Replica
	changes *int
}

func (r relabeller) Step(in process.Input, out *process.Output) {
	members := r.group.Members
	if in.Kind == process.Timeout && len(members) > 0 && *r.changes > 0 && out.Choose(16) == 0 {
		*r.changes--
		l := r.zoning.Relabel(members[out.Choose(len(members))], []string{"a", "b", "c", ""}[out.Choose(4)])
		r.onRing(&Ring{Zoning: Zoning{Labels: []Label{l}}}, out)
	}
	r.Replica.Step(in, out)
}

type relabellerMonitor struct{ process.Monitor }

func (m relabellerMonitor) Stepped(id process.ID, p process.Process, in *process.Input, e []process.Effect) error {
	return m.Monitor.Stepped(id, p.(relabeller).Replica, in, e)
}

// TestLabelsInSimulation: labels change among all other faults, under the simulator's checkers and the monitor.
func TestLabelsInSimulation(t *testing.T) {
	const most = 12
	labels := 0
	for seed := range uint64(testsuite.Size(8, 300)) {
		p, changes := Protocol, most
		p.New = func(c process.Config) process.Process { return relabeller{newReplica(c, Partitions), &changes} }
		p.Monitor = func() process.Monitor { return relabellerMonitor{newMonitor(Partitions)} }
		r, err := sim.Run(p, sim.Options{Seed: seed, Nodes: 5 + int(seed%3), Faults: sim.All, Duration: 3 * time.Second,
			Whole: true})
		if err != nil || r.Violation != nil {
			t.Fatal(seed, r.Violation, err)
		}
		labels += most - changes
	}
	if labels == 0 {
		t.Error("no label was changed")
	}
}

// A zoneTrial writes keys and reads them with strict quorums, under random faults and changes of labels. A read must
// find a key that was acknowledged before it began: for local quorums, one that was in its zone. Each key is written
// once, and read mostly after a change of a label, because any other access would repair it.
type zoneTrial struct {
	chaos
	// overlapping has labels change at any time. Quorums then need not overlap, but no write may be lost.
	overlapping bool
	writes      map[uint64]trialKey
	reads       map[uint64]trialKey
	acked       []trialKey
	found       int
	labels      int
}

// A trialKey has a zone if its quorums are local.
type trialKey struct{ name, zone string }

func (k trialKey) quorum() string {
	if k.zone != "" {
		return "local_quorum"
	}
	return "quorum"
}

func (z *zoneTrial) submit(at process.ID, requests map[uint64]trialKey, format string, k trialKey) {
	z.seq++
	requests[z.seq] = k
	z.try(z.w.Submit(at, []process.Request{{Client: 1, Seq: z.seq, Cmd: fmt.Appendf(nil, format, k.quorum(), k.name)}}))
}

func (z *zoneTrial) write(at process.ID) {
	bucket := []string{"", "", "@2/", "@5/", "@z1/", "@z1/local", "@z1/local", "@z2/local"}[z.IntN(8)]
	k := trialKey{name: fmt.Sprint(bucket, "k", z.seq)}
	if strings.HasSuffix(bucket, "local") {
		k.zone = z.replica(at).zoning.Zone(at)
	}
	z.submit(at, z.writes, "put,w=1,pw=%s %s x", k)
}

// read reads one of the latest keys, in its zone if it has one.
func (z *zoneTrial) read() {
	if len(z.acked) == 0 {
		return
	}
	k := z.acked[len(z.acked)-1-z.IntN(min(len(z.acked), 16))]
	for range 8 {
		if at := z.node(); z.w.Up(at) && (k.zone == "" || k.zone == z.replica(at).zoning.Zone(at)) {
			z.submit(at, z.reads, "get,r=1,pr=%s %s", k)
			return
		}
	}
}

func (z *zoneTrial) check() {
	for _, a := range z.w.News.Answers {
		if a.Outcome == world.Refused || a.Outcome == world.Unsure {
			continue
		}
		if k, ok := z.writes[a.Req.Seq]; ok {
			z.acked = append(z.acked, k)
		}
		if k, ok := z.reads[a.Req.Seq]; ok && !z.overlapping {
			if z.found++; !strings.HasSuffix(string(a.Result), ` "x"`) {
				z.t.Fatalf("a read at node %d misses %v", a.Node, k)
			}
		}
	}
	z.w.News.Reset()
}

// round changes a label between writes and reads, and then lets the rebalance finish.
func (z *zoneTrial) round() {
	relabel := func(at process.ID) { // The first three nodes stay, so that no zone loses all its members.
		z.labels++
		z.relabel(at, process.ID(4+z.IntN(z.w.Replicas()-3)), []string{"a", "b", "c", ""}[z.IntN(4)])
	}
	z.deaf = z.node()
	z.steps(500, z.write)
	at := z.node()
	z.try(z.w.Restart(at))
	relabel(at)
	z.steps(700, func(at process.ID) {
		switch n := z.IntN(8); {
		case n == 0 && z.overlapping:
			relabel(at)
		case n < 3:
			z.write(at)
		default:
			z.read()
		}
	})
	for id := process.ID(1); int(id) <= z.w.Replicas(); id++ {
		z.try(z.w.Restart(id))
	}
	z.try(z.w.Heal())
	if !z.overlapping {
		z.settle()
		z.read()
	}
}

func (z *zoneTrial) run() {
	for range 6 {
		z.round()
	}
	z.settle()
	z.heal()
	for _, k := range z.acked {
		z.want(1, "get,r=all "+k.name, `"x"`)
	}
}

func TestQuorumsOverlapWhileLabelsChange(t *testing.T) {
	found, labels := 0, 0
	for seed := range uint64(testsuite.Size(2, 60)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := zonedCluster(t, 1, "abcab--", threeAndThree, Placement{2, []ZoneCopies{{"a", 2}, {"c", 2}}})
			z := &zoneTrial{overlapping: seed%4 == 1, writes: map[uint64]trialKey{}, reads: map[uint64]trialKey{}}
			z.chaos = chaos{cluster: c, Rand: rand.New(rand.NewPCG(seed, 0)), afterStep: z.check}
			z.run()
			found, labels = found+z.found, labels+z.labels
		})
	}
	if t.Logf("%d reads were checked, and %d labels changed", found, labels); found == 0 || labels == 0 {
		t.Error("the trials are too tame")
	}
}
