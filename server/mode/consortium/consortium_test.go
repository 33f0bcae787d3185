package consortium

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
	"althing/server/consortium/receipts"
)

// TestFrontierHasEndorsed: only the submitter has finished a transaction. The frontier of each other member must still
// hold up a read of its key, and no other read.
func TestFrontierHasEndorsed(t *testing.T) {
	g := newTestGroup(t, "")
	g.drop = func(to process.ID, m process.Msg) bool {
		_, lock := m.(*pnyx.Report)
		return lock && to != 1
	}
	g.write("add k 1")
	reader := g.replicas[4]
	if _, version := g.replicas[1].Value("k"); version != 1 {
		t.Fatal("the submitter has not finished")
	}
	if _, version := reader.Value("k"); version != 0 {
		t.Fatal("the reader is not behind")
	}
	f, err := parseFrontier(appendFrontier(nil, g.replicas[2]))
	if err != nil || f.reached(reader, "k") || f.reached(reader, "") || !f.reached(reader, "other") {
		t.Errorf("before the reader has finished: %+v, %v", f, err)
	}
	f.endorsed[0].digest = []byte("another transaction with that ID")
	if f.reached(reader, "other") {
		t.Error("the reader trusts its own copy of a transaction that differs")
	}
	g.drop = nil
	g.tick(func() bool { return f.reached(reader, "k") })
	if _, version := reader.Value("k"); version != 1 {
		t.Error("the reader has reached the frontier without the write")
	}
	if _, err := parseFrontier(make([]byte, maxFrontier+1)); err == nil {
		t.Error("an oversized frontier is accepted")
	}
}

func keysOf(group governance.Members) map[string]signing.Public {
	keys := make(map[string]signing.Public)
	for _, m := range group {
		keys[m.Name] = m.Key
	}
	return keys
}

func historyOf(t *testing.T, changes [][]byte) *governance.History {
	h, err := governance.ParseHistory(testContext, changes)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// TestHistoryLinksAllEras: the keys of each era lead to the members of each other, but earlier ones are not current.
func TestHistoryLinksAllEras(t *testing.T) {
	g := newTestGroup(t, "")
	groups := []governance.Members{nil, g.chain[0].Members}
	g.enact(g.plan(governance.Replace, "n4"))
	g.enact(g.plan(governance.Add, "n5"))
	groups = append(groups, g.chain[0].Members, g.chain[1].Members)
	h := historyOf(t, g.changes())
	for known := uint64(1); known <= 3; known++ {
		for era := uint64(1); era <= 3; era++ {
			if group, err := h.Trust(era, keysOf(groups[known]), false); err != nil || !group.Are(keysOf(groups[era])) {
				t.Errorf("era %d with the keys of era %d: %v", era, known, err)
			}
			if _, err := h.Trust(era, keysOf(groups[known]), true); errors.Is(err, governance.ErrSuperseded) !=
				(era < known) {
				t.Errorf("era %d as current, with the keys of era %d: %v", era, known, err)
			}
		}
	}
	if _, err := h.Trust(1, keysOf(groups[1][:3]), false); !errors.Is(err, governance.ErrUnknownKeys) {
		t.Errorf("with some of the keys: %v", err)
	}
	if _, err := governance.ParseHistory(testContext, g.changes()[1:]); err == nil {
		t.Error("a history with a gap is accepted")
	}
}

// TestHistoryOfOtherKeys: another group cannot attach itself to the trusted keys, by naming them in either direction.
func TestHistoryOfOtherKeys(t *testing.T) {
	genuine := newTestGroup(t, "")
	trusted := genuine.chain[0].Members
	for era, claim := range map[uint64]func(*governance.Document){
		1: func(d *governance.Document) { d.Members = trusted },
		2: func(d *governance.Document) { d.Previous = trusted },
	} {
		g := newTestGroup(t, "other")
		own := g.chain[0].Members
		d := &governance.Document{Cluster: testContext.Cluster, Era: 2, Previous: own, Members: own}
		claim(d)
		g.enact(d)
		if _, err := historyOf(t, g.changes()).Trust(era, keysOf(trusted), false); err == nil {
			t.Errorf("the other group is trusted as era %d", era)
		}
	}
	// Nor can it put its own change in the place of an earlier one.
	other := newTestGroup(t, "other")
	first := genuine.plan(governance.Replace, "n4")
	genuine.enact(first)
	genuine.enact(genuine.plan(governance.Add, "n5"))
	forged := *first
	forged.Previous = other.chain[0].Members
	other.enact(&forged)
	if _, err := governance.ParseHistory(testContext, append(other.changes(), genuine.changes()[1])); err == nil {
		t.Error("a history with an exchanged link is accepted")
	}
}

// TestLogFollows: the log takes the steps that the store has passed, in their order, and no others.
func TestLogFollows(t *testing.T) {
	g := newTestGroup(t, "")
	g.chain = []*governance.Document{g.plan(governance.Add, "n5")}
	g.chain = append(g.chain, g.plan(governance.Remove, "n5"))
	g.chain = append(g.chain, g.plan(governance.Replace, "n1"))
	v := &view{era: 4, passed: 4, chain: g.chain}
	voters, last := []process.ID{1, 2, 3, 4}, process.ID(4)
	for _, d := range g.chain {
		if cmd := v.nextLogChange(voters, last); cmd == nil || !bytes.Equal(cmd, logChange(d)) {
			t.Fatalf("a log with %v does not change to era %d", voters, d.Era)
		}
		voters, last = d.Members.Voters(), d.LastReplica
	}
	if v.nextLogChange(voters, last) != nil {
		t.Error("a settled log changes")
	}
	m := new(Mode)
	m.view.Store(&view{era: 4, passed: 3, chain: g.chain})
	cmd := logChange(g.chain[0])
	if !m.prescribed(cmd) || m.prescribed(logChange(g.chain[2])) || m.prescribed(append(cmd, 0)) || m.prescribed(nil) {
		t.Error("the log must accept exactly the changes that the store has passed")
	}
}

// TestVerdict: one peer can neither make a transaction void, nor hide that it was.
func TestVerdict(t *testing.T) {
	done, void := &testimony{&receipts.Record{}, true}, &testimony{&receipts.Record{Void: true}, true}
	for i, c := range []struct {
		all      []*testimony
		complete bool
		want     *receipts.Record
	}{
		{[]*testimony{done}, false, nil}, {[]*testimony{void}, true, nil},
		{[]*testimony{done, void}, true, nil}, {[]*testimony{done, void, void}, false, void.Record},
		{[]*testimony{void, done, done}, false, done.Record}, {[]*testimony{{done.Record, false}}, false, done.Record},
	} {
		if got := verdict(c.all, 2, c.complete); got != c.want {
			t.Errorf("case %d: %+v", i, got)
		}
	}
	if got := verdict([]*testimony{done}, 2, true); got == nil || !got.Unconfirmed || done.Unconfirmed {
		t.Errorf("the only record that is left: %+v", got)
	}
}

// TestSavedRules: restored members keep their numbers by name, and neither an old flag nor a backup overrides the
// other.
func TestSavedRules(t *testing.T) {
	s := savedRules{Policies: []byte("now"), Numbers: map[string]process.ID{"b": 5, "c": 2}, LastNumber: 6,
		Variant: PoliciesVariant([]byte("first")) + " data 00"}
	for given, want := range map[string]bool{"": true, "now": true, "first": false, "new": false} {
		if use, err := s.apply([]byte(given)); use != want || (err != nil) != (given == "first") {
			t.Errorf("with the file %q: %v, %v", given, use, err)
		}
	}
	numbers := func(names ...string) (all []process.ID) {
		for _, m := range s.founders(names) {
			all = append(all, m.Number)
		}
		return all
	}
	if some, none := numbers("a", "b", "c"), numbers("x", "y"); !slices.Equal(some, []process.ID{7, 5, 2}) ||
		!slices.Equal(none, []process.ID{1, 2}) {
		t.Errorf("the numbers are %v and %v", some, none)
	}
}
