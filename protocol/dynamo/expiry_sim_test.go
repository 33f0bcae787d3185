package dynamo

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/process"
	"althing/world"
)

const (
	trialSkew  Instant = 40 // the most by which two clocks differ
	trialGrace         = 2 * trialSkew
	trialEnd   Instant = 1 << 40 // a deadline that is never reached
)

// The roles of keys in an expiryTrial. Each allows only the writes under which its guarantee is simple to state.
const (
	// leased keys get batches that add and extend, with strict quorums. A strict read has each acknowledged element
	// whose lease was renewed in time.
	leased = iota
	// sloppy keys get the same at single nodes. An element that was acknowledged with trialEnd is there in the end.
	sloppy
	// doomed keys get one deadline. Single nodes add to them before it, and delete them later. They never return.
	doomed
	// mixed keys get any change, and must converge.
	mixed
	roles
)

// An expiryTrial runs batches, deadlines and reclaims on sets, under random faults and with skewed clocks. Each batch
// adds two elements in two steps, and no answer may show one without the other.
type expiryTrial struct {
	chaos
	keys     []*expiringKey
	requests map[uint64]*trialRequest
	settled  Instant // when all nodes were last up without hints, as the host of a reclaim has to ensure
	counts   map[string]int
}

type expiringKey struct {
	name   string
	role   int
	latest Instant            // of all deadlines that were requested
	known  bool               // A doomed key's deadline was acknowledged.
	leases map[string]Instant // until when each acknowledged element must stay
}

type trialRequest struct {
	Command
	key      *expiringKey
	element  string
	deadline Instant
	before   []string // the elements that were acknowledged when it began
}

// fastest returns a time that no clock has passed.
func (e *expiryTrial) fastest() Instant { return Instant(e.w.Now().Milliseconds()) + trialSkew + 1 }

func (e *expiryTrial) submit(at process.ID, q *trialRequest) {
	q.Key = q.key.name
	if q.Now == 0 {
		q.Now = Instant(e.w.Clock(at).Milliseconds())
	}
	for element := range q.key.leases {
		q.before = append(q.before, element)
	}
	b, _ := q.AppendBinary(nil)
	e.seq++
	e.requests[e.seq] = q
	e.try(e.w.Submit(at, []process.Request{{Client: 1, Seq: e.seq, Cmd: b}}))
}

// add returns a request that adds a pair of elements, and moves the deadline forward unless that is 0.
func (e *expiryTrial) add(k *expiringKey, quorums string, deadline Instant) *trialRequest {
	q := &trialRequest{key: k, element: fmt.Sprint(e.seq), deadline: deadline}
	q.Command = Command{Verb: "change", Quorums: quorums, Batch: []Step{
		{Changes: []Change{{Do: Add, Value: []byte(q.element)}}},
		{Changes: []Change{{Do: Add, Value: []byte(q.element + "'")}}, Back: true}}}
	if deadline != 0 {
		k.latest = max(k.latest, deadline)
		q.Batch = append(q.Batch, Step{Changes: []Change{ExpireAt(deadline, IfNone), ExpireAt(deadline, IfLater)}})
	}
	return q
}

func (e *expiryTrial) act(at process.ID) {
	const strict = "r=2,w=2,pw=2"
	if len(e.keys) == 0 || e.IntN(20) == 0 {
		e.keys = append(e.keys, &expiringKey{name: fmt.Sprint("@any//", e.seq, ".", len(e.keys)),
			role: len(e.keys) % roles, leases: map[string]Instant{}})
	}
	recent := 6
	if e.IntN(4) == 0 { // Old keys are reclaimed, and written again.
		recent = 24
	}
	k, now := e.keys[len(e.keys)-1-e.IntN(min(len(e.keys), recent))], Instant(e.w.Clock(at).Milliseconds())
	deadline := now + Instant(1+e.IntN(4*int(trialSkew)))
	change := func(x Change) *trialRequest {
		return &trialRequest{key: k, Command: Command{Verb: "change", Quorums: "w=1", Changes: []Change{x}}}
	}
	switch n := e.IntN(10); {
	case n < 3 && recent == 6, n < 1:
		e.submit(at, &trialRequest{key: k, Command: Command{Verb: "get", Quorums: "r=2,pr=2"}})
	case n < 4, n < 7 && recent > 6:
		e.submit(at, &trialRequest{key: k, Command: Command{Verb: "reclaim", Now: max(1, e.settled-trialGrace)}})
	case k.role == leased:
		e.submit(at, e.add(k, strict, deadline))
	case k.role == sloppy && e.IntN(12) == 0:
		e.submit(at, e.add(k, "w=1", trialEnd))
	case k.role == sloppy || k.role == mixed && n < 6:
		e.submit(at, e.add(k, "w=1", deadline))
	case k.role == doomed && k.latest == 0:
		e.submit(at, e.add(k, strict, deadline+trialSkew))
	case k.role == doomed && e.fastest() < k.latest, k.role == mixed && n < 8:
		e.submit(at, e.add(k, "w=1", 0))
	case k.role == doomed && e.fastest() > k.latest+trialGrace, k.role == mixed && n < 9:
		e.submit(at, change(Change{Do: Reset}))
	case k.role == mixed:
		e.submit(at, change([]Change{{Do: Persist}, ExpireAt(deadline, 0)}[e.IntN(2)]))
	}
}

// fail ends the trial, and shows the versions of a key at each node.
func (e *expiryTrial) fail(k *expiringKey, format string, args ...any) {
	e.t.Helper()
	for id := process.ID(1); int(id) <= e.w.Replicas(); id++ {
		for _, x := range e.w.Records(id) {
			if recorded(x.Key) != k.name {
				continue
			}
			for _, v := range parseEntry(x.Value).Versions {
				m := join([]Version{v})
				own, _, _ := m.expiry()
				e.t.Logf("node %d: %v at %v has %q, %+v", id, v.Dot, v.At, slices.Collect(m.Set(fieldSet).All()), own)
			}
		}
	}
	e.t.Fatalf(format, args...)
}

// elements returns those of an answer, after checking that batches are atomic.
func (e *expiryTrial) elements(q *trialRequest, a *Answer) (all []string) {
	for _, f := range a.Fields {
		for _, v := range f.Values {
			all = append(all, string(v))
		}
	}
	for _, element := range all {
		first := strings.TrimSuffix(element, "'")
		if !slices.Contains(all, first) || !slices.Contains(all, first+"'") {
			e.t.Fatalf("%s shows half of a batch: %q", q.Key, all)
		}
	}
	if a.Deadline.passed(q.Now) {
		e.t.Fatalf("%s is shown at %d, after its deadline %d", q.Key, q.Now, a.Deadline)
	}
	return all
}

func (e *expiryTrial) checkRead(q *trialRequest, a *Answer) {
	k, all := q.key, e.elements(q, a)
	if k.role != mixed && k.latest.passed(q.Now) && (k.role != doomed || len(q.before) > 0 && k.known) {
		if e.counts["reads of expired keys"]++; len(all) > 0 {
			e.fail(k, "%s has %q at %d, after the last deadline %d", k.name, all, q.Now, k.latest)
		}
	}
	for _, element := range q.before {
		if k.role == leased && k.leases[element] > e.fastest() {
			if e.counts["leases"]++; !slices.Contains(all, element) {
				e.fail(k, "%s has lost %s at %d, before %d", k.name, element, q.Now, k.leases[element])
			}
		}
	}
}

func (e *expiryTrial) checkBatch(q *trialRequest, a *Answer) {
	k := q.key
	if !slices.Contains(e.elements(q, &a.Results[1].Answer), q.element) {
		e.t.Fatalf("a batch on %s does not see its own element", k.name)
	}
	if q.deadline == 0 {
		return
	}
	k.leases[q.element], k.known = q.deadline, true
	for _, element := range q.before {
		if k.role == leased && a.Results[2].Changed > 0 && k.leases[element] > e.fastest() {
			k.leases[element] = max(k.leases[element], q.deadline)
		}
	}
}

func (e *expiryTrial) check() {
	answers := slices.Clone(e.w.News.Answers)
	e.w.News.Reset()
	for _, x := range answers {
		var a Answer
		switch q := e.requests[x.Req.Seq]; {
		case x.Leader != 0 && e.w.Up(x.Leader):
			e.try(e.w.Submit(x.Leader, []process.Request{x.Req}))
		case x.Outcome != world.Done:
		case a.UnmarshalBinary(x.Result) != nil:
			e.t.Fatalf("the answer %q", x.Result)
		case q.Verb == "get":
			e.checkRead(q, &a)
		case q.Verb == "reclaim":
			e.counts["reclaims"] += a.Changed
		case q.Batch != nil:
			e.checkBatch(q, &a)
		}
	}
}

// recover ends all faults, and lets the nodes hand off their hints.
func (e *expiryTrial) recover(ticks int) {
	for id := process.ID(1); int(id) <= e.w.Replicas(); id++ {
		e.try(e.w.Restart(id))
	}
	e.try(e.w.Heal())
	e.tick(ticks)
	e.check()
	for id := process.ID(1); int(id) <= e.w.Replicas(); id++ {
		if e.replica(id).Report().Hints > 0 {
			return
		}
	}
	e.settled = Instant(e.w.Now().Milliseconds())
}

// converge lets anti-entropy run until the nodes agree.
func (e *expiryTrial) converge() {
	for round := 0; !e.w.Converged(e.w.Members().Voters); round++ {
		if e.tick(10); round == 100 {
			e.t.Fatal("the nodes have not converged")
		}
	}
}

// finish checks what is left after all deadlines but trialEnd, and that nothing else takes space.
func (e *expiryTrial) finish() {
	e.recover(callTicks)
	e.converge()
	var kept []string
	for _, k := range e.keys {
		parsed, _ := parseKey(k.name, Partitions)
		owner := e.replica(1).ring.owners(parsed.place)[0]
		q := &trialRequest{Command: Command{Verb: "get", Key: k.name, Quorums: "r=all"}}
		before, _ := e.call(owner, q.Command)
		if _, why := e.call(owner, Command{Verb: "reclaim", Key: k.name}); why != "" {
			e.t.Fatal(why)
		}
		after, _ := e.call(owner, q.Command)
		all := e.elements(q, &after)
		if !slices.Equal(all, e.elements(q, &before)) {
			e.t.Fatalf("a reclaim has changed %s to %q", k.name, all)
		}
		for element, until := range k.leases {
			if until == trialEnd && !slices.Contains(all, element) {
				e.fail(k, "%s has lost %s, which was extended", k.name, element)
			}
		}
		if len(all) > 0 && k.role != mixed && k.latest != trialEnd && (k.role != doomed || k.known) {
			e.fail(k, "%s has %q after its last deadline", k.name, all)
		} else if len(all) > 0 {
			kept = append(kept, k.name)
		}
	}
	e.converge()
	for id := process.ID(1); int(id) <= e.w.Replicas(); id++ {
		for _, x := range e.w.Records(id) {
			if name := recorded(x.Key); len(parseEntry(x.Value).Versions) > 0 && !slices.Contains(kept, name) {
				e.t.Fatalf("node %d still has %s", id, name)
			}
		}
	}
}

func TestExpiryAndBatchesInSimulation(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(testsuite.Size(3, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			e := &expiryTrial{requests: map[uint64]*trialRequest{}, counts: counts}
			e.chaos = chaos{cluster: newCluster(t, 3+2*int(seed%2)), Rand: rand.New(rand.NewPCG(seed, 0)),
				afterStep: e.check}
			for id := process.ID(1); int(id) <= e.w.Replicas(); id++ {
				e.do(e.w.Crash(id, e.w.Unsynced(id)))
				e.do(e.w.SetClock(id, 0, time.Duration(e.IntN(int(trialSkew)))*time.Millisecond))
			}
			for range 10 {
				e.recover(1 + 3*e.IntN(2))
				e.deaf = e.node()
				e.steps(3000, e.act)
			}
			e.finish()
		})
	}
	if t.Log(counts); counts["leases"] == 0 || counts["reclaims"] == 0 || counts["reads of expired keys"] == 0 {
		t.Error("the trials are too tame")
	}
}
