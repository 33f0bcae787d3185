package main

import (
	"flag"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"althing"
	"althing/history"
)

var killsFlag = flag.Int("kills", 0, "the least number of SIGKILLs in TestKills; 30 by default, or 11 with -short")

const (
	faultKinds = 6
	// opsPerFault complete after each fault, with all members up.
	opsPerFault = 100
	// opsToLag have enough writes to compact the log past a member that is down, so that it needs a snapshot.
	opsToLag = 250
)

// A nemesis injects faults while a workload runs.
type nemesis struct {
	*workload
	kills  int
	during map[string]int // kills by the operation of the machine that they interrupted
}

func TestKills(t *testing.T) {
	kills := *killsFlag
	if kills == 0 && testing.Short() {
		kills = 11
	} else if kills == 0 {
		kills = 30
	}
	n := &nemesis{workload: newWorkload(startCluster(t)), during: make(map[string]int)}
	stop := n.run()
	defer stop()
	for round, replaced := 0, false; n.kills < kills || round < faultKinds || !replaced; {
		leader, follower := n.roles()
		if !replaced && n.kills >= kills/2 {
			n.replace(follower)
			replaced = true
			t.Logf("replaced %s", follower.name)
		} else {
			fault := n.inject(round, leader, follower)
			round++
			t.Logf("%d of %d kills, %d operations: %s", n.kills, kills, n.completed(), fault)
		}
		n.roles()
		n.progress(opsPerFault)
	}
	stop()
	n.readAll()

	t.Logf("%d kills, interrupting %v; %d completed operations, %d with an unknown outcome",
		n.kills, n.during, n.answered, len(n.ops)-n.answered)
	if report := history.Check(n.ops, patience); report.Verdict != history.OK {
		for _, i := range report.Core {
			t.Log(n.ops[i].String())
		}
		t.Fatalf("key %s: %v %s", report.Key, report.Verdict, report.Reason)
	}
}

// inject injects a fault, restarts its victims, and describes it. The first rounds have each kind once.
func (n *nemesis) inject(round int, leader, follower *member) string {
	if round >= faultKinds {
		round = rand.IntN(faultKinds)
	}
	switch round {
	case 0:
		n.crash(follower)
		n.progress(opsToLag)
		n.start(follower, "restore")
		n.finish(follower)
		return "a follower, and again while it restores a snapshot"
	case 1:
		n.crash(follower)
		n.progress(opsToLag)
		leader.arm("snapshot")
		n.start(follower, "")
		n.finish(leader)
		return "a follower, and the leader while it takes a snapshot for it"
	case 2:
		n.crash(n.members...)
		for _, m := range n.members {
			n.start(m, "")
		}
		return "all members"
	case 3:
		victim := n.members[rand.IntN(len(n.members))]
		victim.arm("checkpoint")
		n.finish(victim)
		return "a member during a checkpoint"
	case 4:
		n.restart(leader)
		return "the leader"
	default:
		n.restart(follower)
		return "a follower"
	}
}

// crash kills members at the same time.
func (n *nemesis) crash(members ...*member) {
	for _, m := range members {
		m.signal()
	}
	for _, m := range members {
		<-m.exited
		if n.kills++; m.operation != "" {
			n.during[m.operation]++
		}
	}
}

// restart kills a member, and starts it once the others have shown that they work without it.
func (n *nemesis) restart(m *member) {
	n.crash(m)
	n.progress(2 * clients)
	n.start(m, "")
}

// finish waits for an armed member to be killed, and restarts it. The operation may never come, for example after a
// change of leader, so the member is killed in any case.
func (n *nemesis) finish(m *member) {
	deadline := time.Now().Add(5 * time.Second)
	n.await("the kill", func() bool { return m.gone() || time.Now().After(deadline) })
	n.crash(m)
	n.start(m, "")
}

// replace destroys a member with its data, and has a new one join in its place.
func (n *nemesis) replace(m *member) {
	n.crash(m)
	if err := os.RemoveAll(m.dir); err != nil {
		n.t.Fatal(err)
	}
	n.await("the replacement", func() bool {
		return n.members[rand.IntN(len(n.members))].call("POST /members/replace", "",
			althing.Member{Name: m.name, Address: m.peer}, new(struct{})) == nil
	})
	m.joined = true
	n.start(m, "")
}

// TestCheckFindsRepeatedWrite shows that the check can fail. A client misses the response to an append, and sends it
// again after the member has been killed. The history is linearizable only if the append has an idempotency key.
func TestCheckFindsRepeatedWrite(t *testing.T) {
	w := newWorkload(startCluster(t))
	for key, want := range map[string]history.Verdict{"key": history.OK, "": history.Illegal} {
		leader, follower := w.roles()
		op := w.must(leader, key, history.Op{Kind: history.Append, Key: "with " + key, Arg: "x"})
		leader.kill()
		op.Result = w.must(follower, key, op).Result
		w.ops = nil
		w.record(op)
		w.record(w.must(follower, "", history.Op{Kind: history.Get, Key: op.Key}))
		if got := history.Check(w.ops, patience).Verdict; got != want {
			t.Errorf("with key %q, the verdict is %v; want %v", key, got, want)
		}
		w.start(leader, "")
	}
}
