package consortium

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/client"
	"althing/server/consortium/governance"
	"althing/server/evidence"
	"althing/server/member/core"
)

func publicOf(id process.ID) (signing.Public, bool) {
	return signing.Of(testKey(fmt.Sprint(id))), id <= 4
}

// notaryOf returns a notary that has the key of one member, and claims to be self.
func notaryOf(holder, self process.ID) *notary {
	return &notary{cluster: 7, self: self, key: testKey(fmt.Sprint(holder)), keyOf: publicOf}
}

// TestAnswersAreSigned: a member that connects under another's ID can neither answer nor ask in its place.
func TestAnswersAreSigned(t *testing.T) {
	echo := func(question []byte) []byte { return question }
	var earlier []byte
	ask := func(asker *notary, reply func(sealed []byte) []byte) bool {
		answer, err := asker.ask(2, []byte("q"), func(sealed []byte) ([]byte, error) { return reply(sealed), nil })
		return err == nil && string(answer) == "q"
	}
	by := func(n *notary) func([]byte) []byte { return func(b []byte) []byte { return n.answer(1, b, echo) } }
	honest, foreign := by(notaryOf(2, 2)), notaryOf(2, 2)
	foreign.cluster++
	if !ask(notaryOf(1, 1), func(b []byte) []byte { earlier = honest(b); return earlier }) {
		t.Fatal("an honest answer is refused")
	}
	for name, reply := range map[string]func([]byte) []byte{
		"of an impostor":     by(notaryOf(4, 2)),
		"of another member":  by(notaryOf(3, 3)),
		"of another cluster": by(foreign),
		"that is replayed":   func([]byte) []byte { return earlier },
		"that is reflected":  func(b []byte) []byte { return b },
		"that is cut off":    func(b []byte) []byte { return honest(b)[:9] },
		"to a cut question":  func(b []byte) []byte { return honest(b[:70]) },
	} {
		if ask(notaryOf(1, 1), reply) {
			t.Errorf("an answer %s is accepted", name)
		}
	}
	if ask(notaryOf(4, 1), honest) {
		t.Error("the question of an impostor is answered")
	}
}

// TestFoundersNames: only the member's own operator names the founders, and a restart without flags keeps that.
func TestFoundersNames(t *testing.T) {
	id := &core.Identity{Replica: 1, Name: "n1", Keys: make(map[process.ID]signing.Public)}
	for replica := process.ID(1); replica <= 2; replica++ {
		id.Keys[replica], _ = publicOf(replica)
	}
	m, v := &Mode{names: trustedNames(id, nil)}, &view{era: 1, voters: []process.ID{1, 2}}
	if err := m.requireDocument(v); !errors.Is(err, errUnnamed) {
		t.Errorf("without names: %v", err)
	}
	id.Consortium.Names = trustedNames(id, map[string]signing.Public{"n2": id.Keys[2], "stranger": {}})
	m.names = trustedNames(id, nil)
	if err := m.requireDocument(v); err != nil || !maps.Equal(m.names, map[process.ID]string{1: "n1", 2: "n2"}) {
		t.Errorf("after a restart: %v, %v", m.names, err)
	}
}

// TestFirstChangeWithLostMembers: f members that are down do not block it, but one of an earlier release does.
func TestFirstChangeWithLostMembers(t *testing.T) {
	var seven governance.Members
	for id := process.ID(1); id <= 7; id++ {
		seven = append(seven, governance.Member{Name: fmt.Sprint("n", id), Replica: id})
	}
	next := &governance.Document{Previous: seven, Members: append(seven[:6:6], governance.Member{Replica: 8})}
	for want, versions := range map[string]map[process.ID]int{
		"<nil>":                      {6: -1, 7: -1, 8: -1},
		"n5 has not been reached":    {5: -1, 6: -1, 7: -1, 8: -1},
		"n6 runs an earlier release": {6: wireVersion - 1},
	} {
		err := checkReleases(next, 1, func(id process.ID) int {
			if v, ok := versions[id]; ok {
				return v
			}
			return wireVersion
		})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

// TestKnownVoters: a joiner that restarts without data does not trust removed members, whose keys it keeps.
func TestKnownVoters(t *testing.T) {
	id := &core.Identity{Replica: 5, Keys: map[process.ID]signing.Public{1: {}, 2: {}, 3: {}, 4: {}, 5: {}, 6: {}},
		Consortium: core.Consortium{JoinedWith: []process.ID{1, 2, 3, 5}}}
	for _, c := range [][2][]process.ID{{nil, {1, 2, 3, 5}}, {{1, 2, 3, 4}, {1, 2, 3, 5}},
		{{1, 2, 5, 6}, {1, 2, 5, 6}}} {
		if got := knownVoters(id, c[0]); !slices.Equal(got, c[1]) {
			t.Errorf("with %v in the log: %v", c[0], got)
		}
	}
}

func TestRemovedMemberGetsNoLaterReceipts(t *testing.T) {
	d, m := newTestGroup(t, "").plan(governance.Replace, "n4"), new(Mode)
	m.view.Store(&view{era: 2, voters: d.Members.Voters(), chain: []*governance.Document{d}})
	if !m.mayRead(4, 1) || m.mayRead(4, 2) || m.mayRead(4, 3) || !m.mayRead(5, 1) || m.mayRead(9, 1) {
		t.Error("only current members and those of its era may read a transaction")
	}
}

// decide returns the decision of the nth transaction of replica 1.
func (g *testGroup) decide(n uint64) *pnyx.Decision {
	g.write("add k 1")
	d, err := governance.DecodeDecision(g.replicas[1].Account(pnyx.NewID(1, n)).Receipt)
	if err != nil {
		g.t.Fatal(err)
	}
	return d
}

// prove verifies the receipt of a decision of the founders.
func (g *testGroup) prove(d *pnyx.Decision, founders, trusted governance.Members) api.Proven {
	r := api.Receipt{Format: api.Format, Cluster: core.Hex(testContext.Cluster), Group: testContext.Group,
		Transaction: d.ID.String(), Changes: g.changes()}
	r.Proof, _ = d.AppendBinary(nil)
	for _, m := range founders {
		r.Members = append(r.Members, evidence.Member{Name: m.Name, Replica: m.Replica, Key: m.Key})
	}
	text, _ := json.Marshal(r)
	p, err := client.VerifyReceipt(text, keysOf(trusted))
	if err != nil {
		g.t.Fatal(err)
	}
	return p
}

// TestSplicedEndorsements: those of another transaction, or one that is repeated, do not count in a receipt.
func TestSplicedEndorsements(t *testing.T) {
	g := newTestGroup(t, "")
	d, other, founders := g.decide(1), g.decide(2), g.chain[0].Members
	own := d.Case.Endorsements[0]
	d.Case.Endorsements = append([]*pnyx.Endorsement{own}, other.Case.Endorsements[1:]...)
	if p := g.prove(d, founders, founders); len(p.Endorsed) != 1 {
		t.Errorf("endorsed by %v", p.Endorsed)
	}
	twin := *own
	twin.By, twin.Digest = 4, other.Case.Transaction.Digest()
	d.Case.Endorsements = []*pnyx.Endorsement{own, own, &twin}
	if endorsed, _ := d.Signers(); len(endorsed) != 1 {
		t.Errorf("with a repetition and another digest: endorsed by %v", endorsed)
	}
}

// TestProofPredatesKeys: the verifier learns which signers today's keys do not cover.
func TestProofPredatesKeys(t *testing.T) {
	g := newTestGroup(t, "")
	d, founders := g.decide(1), g.chain[0].Members
	_, signers := d.Signers()
	last := founders.Replica(slices.Max(signers)).Name
	g.enact(g.plan(governance.Replace, last))
	if p := g.prove(d, founders, founders); p.Predates || strings.Contains(p.String(), "predates") {
		t.Errorf("with the keys of its own era: %s", &p)
	}
	p := g.prove(d, founders, g.chain[0].Members)
	if !slices.Equal(p.Departed, []string{last}) || !strings.Contains(p.String(), "predates the given keys, and 1 of") {
		t.Errorf("with later keys: %s", &p)
	}
}
