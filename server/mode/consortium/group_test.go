package consortium

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
)

var testContext = governance.Context{Cluster: 7, Group: 2}

func testKey(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// A testGroup has the four founders of a store, which sign with real keys. Members that join never start.
type testGroup struct {
	t        *testing.T
	chain    []*governance.Document
	replicas map[process.ID]*pnyx.Replica
	rings    map[process.ID]*signing.Keyring
	inFlight []envelope
	// drop, if set, loses messages.
	drop func(to process.ID, m process.Msg) bool
}

type envelope struct {
	from, to process.ID
	msg      process.Msg
}

// newTestGroup founds a group whose members n1 to n4 have keys that are derived from a secret.
func newTestGroup(t *testing.T, secret string) *testGroup {
	g := &testGroup{t: t, replicas: make(map[process.ID]*pnyx.Replica), rings: make(map[process.ID]*signing.Keyring)}
	var founders governance.Members
	keys := make(map[process.ID]signing.Public)
	for id := process.ID(1); id <= 4; id++ {
		keys[id] = signing.Of(testKey(fmt.Sprint(secret, id)))
		founders = append(founders, governance.Member{Name: fmt.Sprint("n", id), Replica: id, ID: uint64(id),
			Key: keys[id]})
	}
	g.chain = []*governance.Document{governance.Founding(testContext.Cluster, founders, nil)}
	for id := range keys {
		ring, err := signing.NewKeyring(testKey(fmt.Sprint(secret, id)), keys, testContext.Cluster, "pnyx",
			testContext.Group)
		if err != nil {
			t.Fatal(err)
		}
		config := process.Config{Self: id, Heartbeat: time.Second}
		g.rings[id], g.replicas[id] = ring, pnyx.Reconfigurable(nil, governance.RulesOf).New(config).(*pnyx.Replica)
		g.step(id, process.Input{Kind: process.Start, State: &process.State{Group: process.Group{
			Voters: founders.Voters()}}})
	}
	return g
}

func (g *testGroup) step(id process.ID, in process.Input) {
	var out process.Output
	g.replicas[id].Step(in, &out)
	for _, e := range out.Effects {
		if e.Kind == process.Refuse {
			g.t.Fatalf("replica %d refuses: %s", id, e.Data)
		}
		if e.Kind != process.Send && e.Kind != process.SendNow || g.replicas[e.To] == nil {
			continue
		}
		if s, ok := e.Msg.(process.Signed); ok {
			e.Msg = s.Sign(g.rings[id])
		}
		g.inFlight = append(g.inFlight, envelope{id, e.To, e.Msg})
	}
}

func (g *testGroup) deliver() {
	for ; len(g.inFlight) > 0; g.inFlight = g.inFlight[1:] {
		if e := g.inFlight[0]; g.drop == nil || !g.drop(e.to, e.msg) {
			g.step(e.to, process.Input{Kind: process.Receive, From: e.from, Msg: e.msg})
		}
	}
}

// tick lets time pass until a condition holds.
func (g *testGroup) tick(until func() bool) {
	g.t.Helper()
	for ticks := 0; !until(); ticks++ {
		if ticks > 200 {
			g.t.Fatal("the group makes no progress")
		}
		for id := process.ID(1); id <= 4; id++ {
			g.step(id, process.Input{Kind: process.Timeout, Timer: 1})
		}
		g.deliver()
	}
}

func (g *testGroup) submit(id process.ID, q process.Request) {
	g.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
	g.deliver()
}

func (g *testGroup) write(operations string) {
	g.submit(1, process.Request{Kind: process.Command, Cmd: []byte("do " + operations)})
}

// enact has the first three replicas approve a document.
func (g *testGroup) enact(d *governance.Document) {
	g.t.Helper()
	for id := process.ID(1); id <= 3; id++ {
		g.submit(id, pnyx.Approve(d.Configuration()))
	}
	g.tick(func() bool { return g.replicas[1].Era().Number == d.Era && g.replicas[3].Era().Number == d.Era })
	if d.Era == 2 {
		g.chain = nil
	}
	g.chain = append(g.chain, d)
}

func (g *testGroup) plan(action governance.Action, name string) *governance.Document {
	g.t.Helper()
	url := fmt.Sprintf("http://%s@%s:1", signing.Of(testKey(fmt.Sprint(name, len(g.chain), action))), name)
	d, err := governance.Plan(g.chain, &governance.Change{Action: action, Name: name, PeerURLs: []string{url}})
	if err != nil {
		g.t.Fatal(err)
	}
	return d
}

func (g *testGroup) changes() (all [][]byte) {
	for _, d := range g.replicas[1].Changes() {
		b, _ := d.AppendBinary(nil)
		all = append(all, b)
	}
	return all
}
