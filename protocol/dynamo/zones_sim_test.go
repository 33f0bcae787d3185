package dynamo

import (
	"errors"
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
	if members := r.group.Members; in.Kind == process.Timeout && len(members) > 0 && *r.changes > 0 && out.Choose(16) == 0 {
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

// A zoneTrial adds elements to sets and reads them with strict quorums, under random faults and changes of labels. Each
// read must have all that was acknowledged before it began: for local quorums, all that was in its zone.
type zoneTrial struct {
	*cluster
	*rand.Rand
	// overlapping has labels change at any time. Quorums then need not overlap, but no write may be lost.
	overlapping bool
	open        map[uint64]trialRequest
	acked       map[trialScope][]string
	reads       int // that had something to find
	labels      int
}

// A trialScope is a key, and the zone if its quorums are local.
type trialScope struct{ key, zone string }

type trialRequest struct {
	trialScope
	element string   // of a write
	want    []string // of a read
}

var trialKeys = []string{"@set/a", "@set/b", "@set2/c", "@set5/d", "@setz1/global", "@setz1/local", "@setz2/local"}

// try does what may not be possible now.
func (z *zoneTrial) try(err error) {
	z.t.Helper()
	if !errors.As(err, new(world.Cannot)) {
		z.do(err)
	}
}

func (z *zoneTrial) node() process.ID { return process.ID(1 + z.IntN(z.w.Replicas())) }

func (z *zoneTrial) request(at process.ID) {
	q, quorum := trialRequest{trialScope: trialScope{key: trialKeys[z.IntN(len(trialKeys))]}}, "quorum"
	if strings.HasSuffix(q.key, "local") {
		q.zone, quorum = z.replica(at).zoning.Zone(at), "local_quorum"
	}
	z.seq++
	cmd := fmt.Sprintf("get,r=1,pr=%s %s", quorum, q.key)
	if q.want = z.acked[q.trialScope]; z.IntN(3) == 0 {
		q.element = fmt.Sprint("e", z.seq)
		cmd = fmt.Sprintf("add,w=1,pw=%s %s %s", quorum, q.key, q.element)
	}
	z.open[z.seq] = q
	z.try(z.w.Submit(at, []process.Request{{Client: 1, Seq: z.seq, Cmd: []byte(cmd)}}))
}

func (z *zoneTrial) check() {
	for _, a := range z.w.News.Answers {
		q, ok := z.open[a.Req.Seq]
		switch {
		case !ok || a.Outcome == world.Refused || a.Outcome == world.Unsure:
		case q.element != "":
			z.acked[q.trialScope] = append(z.acked[q.trialScope], q.element)
		case !z.overlapping && len(q.want) > 0:
			z.reads++
			z.contains(string(a.Result), q.trialScope, q.want)
		}
	}
	z.w.News.Reset()
}

func (z *zoneTrial) contains(answer string, s trialScope, want []string) {
	for _, e := range want {
		if !strings.Contains(answer, `"`+e+`"`) {
			z.t.Fatalf("a read of %v lacks the acknowledged %s", s, e)
		}
	}
}

// step delivers or drops a random message, or causes a rarer event.
func (z *zoneTrial) step(faulty bool) {
	id, flights := z.node(), z.w.Flights()
	switch n := z.IntN(1000); {
	case len(flights) > 200: // The network is congested.
		z.try(z.w.Deliver(flights[z.IntN(len(flights))].ID))
	case !z.w.Up(id):
		if n < 30 {
			z.try(z.w.Restart(id))
		}
	case n < 2 && faulty:
		z.try(z.w.Crash(id, z.IntN(z.w.Unsynced(id)+1)))
	case n < 12 && faulty:
		z.try(z.w.Cut(id, z.node()))
	case n < 14:
		z.try(z.w.Heal())
	case n < 24:
		// The first three nodes stay, so that no zone loses all its members.
		if z.overlapping && n < 16 || z.settled() {
			z.labels++
			z.relabel(id, process.ID(4+z.IntN(z.w.Replicas()-3)), []string{"a", "b", "c", ""}[z.IntN(4)])
		}
	case n < 50:
		z.request(id)
	case n < 70 || len(flights) == 0 && n < 200:
		z.w.Advance(z.w.Now() + 10*time.Millisecond)
		z.try(z.w.Timeout(id, tick))
	case n < 300 || len(flights) == 0:
		z.try(z.w.Sync(id, z.w.Unsynced(id)))
	case n < 340 && faulty:
		z.try(z.w.Drop(flights[z.IntN(len(flights))].ID))
	default:
		z.try(z.w.Deliver(flights[z.IntN(len(flights))].ID))
	}
	z.check()
}

func TestQuorumsOverlapWhileLabelsChange(t *testing.T) {
	reads, labels := 0, 0
	for seed := range uint64(testsuite.Size(3, 120)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			z := &zoneTrial{Rand: rand.New(rand.NewPCG(seed, 0)), overlapping: seed%3 == 2,
				cluster: zonedCluster(t, 1, "abcab--", threeAndThree, Placement{2, []ZoneCopies{{"a", 2}, {"c", 2}}}),
				open:    map[uint64]trialRequest{}, acked: map[trialScope][]string{}}
			steps := 30_000
			if z.overlapping { // Its network is mostly congested, which makes steps slow.
				steps /= 4
			}
			for n := range steps {
				z.step(n/1500%2 == 1)
			}
			for id := process.ID(1); int(id) <= z.w.Replicas(); id++ {
				z.try(z.w.Restart(id))
			}
			z.try(z.w.Heal())
			z.settle()
			z.heal()
			for s, want := range z.acked {
				_, got := z.ask(1, "get,r=all "+s.key)
				z.contains(got, s, want)
			}
			reads, labels = reads+z.reads, labels+z.labels
		})
	}
	if t.Logf("%d reads were checked, and %d labels changed", reads, labels); reads == 0 || labels == 0 {
		t.Error("the trials are too tame")
	}
}
