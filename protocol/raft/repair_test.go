package raft

import (
	"reflect"
	"slices"
	"testing"

	"althing/process"
)

// corrupt restarts a server without the records that hold the given entries, and with the application's state app.
func (g *group) corrupt(id process.ID, app process.State, indexes ...uint64) {
	old := g.servers[id]
	records := slices.DeleteFunc(slices.Clone(old.records), func(m process.Msg) bool {
		e, ok := m.(*Entries)
		return ok && slices.Contains(indexes, e.Prev+1) // Each record has one entry.
	})
	g.salvage(id, app, process.Loss{ID: 7, Summary: old.Summary(), Records: records})
}

func (g *group) salvage(id process.ID, app process.State, l process.Loss) {
	cfg := g.cfg
	cfg.Self = id
	s := &server{Raft: New(cfg).(*Raft), app: app, timers: map[process.Timer]process.Span{}}
	s.Salvage(l)
	g.servers[id] = s
	g.step(id, process.Input{Kind: process.Start, State: &s.app})
}

// timeouts lets the election timer of each server fire n times, unless it leads.
func (g *group) timeouts(n int, ids ...process.ID) {
	for range n {
		for _, id := range ids {
			if g.servers[id].role != leader {
				g.fire(id, electionTimer)
				g.settle()
			}
		}
	}
}

func (g *group) heartbeats(id process.ID) {
	for range 3 {
		g.fire(id, heartbeatTimer)
		g.settle()
	}
}

// written returns a group of three whose leader, 1, has committed entries 1 to 6, and the founders' state.
func written(t *testing.T) (*group, process.State) {
	g := newGroup(t, process.Config{}, 1, 2, 3)
	founded := g.servers[1].app
	g.elect(1)
	for range 5 {
		g.submit(1, command("a"))
		g.settle()
	}
	return g, founded
}

func (g *group) requireIntact(last uint64, ids ...process.ID) {
	g.t.Helper()
	for _, id := range ids {
		if s := g.servers[id]; s.Damage() != nil || !s.log.Has(last, 1) && s.log.Base() <= last {
			g.t.Errorf("server %d lacks entry %d: its log is %s, its damage %+v", id, last, s.logOf(), s.Damage())
		}
	}
}

func TestRepairWithoutLeader(t *testing.T) {
	g, founded := written(t)
	g.corrupt(1, founded, 2, 5)
	g.corrupt(2, founded, 3, 5)
	g.corrupt(3, founded, 2, 4)
	g.crash(2) // The damage outlasts a restart.
	if d := g.servers[2].Damage(); d == nil || d.Index != 3 || d.Epoch != 1 || d.ID != 7 {
		t.Fatalf("the damage of server 2 is %+v", d)
	}
	g.timeouts(1, 1, 2, 3)
	g.requireIntact(6, 1, 2, 3)
	g.elect(2)
	if c := g.servers[3].commits; len(c) != 7 {
		t.Errorf("server 3 commits %v", c)
	}
}

func TestRepairByLeader(t *testing.T) {
	g, founded := written(t)
	g.corrupt(2, founded, 3)
	g.corrupt(3, process.State{}) // The leader has its log from the beginning, but that is of no use without a state.
	g.heartbeats(1)
	g.requireIntact(6, 2, 3)
	if got := g.servers[3].app; got.Index != 6 || len(g.servers[3].commits) != 0 {
		t.Errorf("server 3 has the state %+v after the commits %v", got, g.servers[3].commits)
	}
}

// The only intact store is older than the logs of the others, and each entry after it has one copy.
func TestRepairFromOneStore(t *testing.T) {
	g, founded := written(t)
	for id, index := range map[process.ID]uint64{2: 3, 3: 5} {
		g.step(id, process.Input{Kind: process.Compact, State: &process.State{Index: index}})
	}
	g.corrupt(1, founded, 4, 5, 6)
	g.corrupt(2, process.State{})
	g.corrupt(3, process.State{})
	g.timeouts(2, 3, 2, 1)
	g.requireIntact(6, 1, 2, 3)
}

// The only application state is on a server whose removal is not committed.
func TestRepairFromAServerThatIsBeingRemoved(t *testing.T) {
	g, _ := written(t)
	g.drop = cut(1)
	g.submit(1, members(process.Group{Voters: []process.ID{1, 2}}))
	g.settle()
	g.drop = nil
	g.corrupt(1, process.State{})
	g.corrupt(2, process.State{})
	g.timeouts(2, 1)
	g.requireIntact(7, 1)
}

// Server 2 has restored an uncommitted group of itself alone. That is no reason to give up on the next entry.
func TestUncommittedGroupOfOneIsNotAlone(t *testing.T) {
	g := newGroup(t, process.Config{}, 1, 2)
	founded := g.servers[2].app
	g.elect(1)
	g.drop = func(d delivery) bool { return d.from == 2 }
	g.submit(1, members(process.Group{Voters: []process.ID{2}}), command("a"))
	g.settle()
	g.corrupt(2, founded, 3)
	if d := g.servers[2].Damage(); d == nil || d.Index != 3 || d.Lost {
		t.Errorf("the damage is %+v", d)
	}
}

// A peer sends no entries to a server without a state. That answer, if it is late, does not say that the peer has none.
func TestLateAnswerToAServerWithoutState(t *testing.T) {
	g := newGroup(t, process.Config{}, 1, 2)
	founded := g.servers[1].app
	g.elect(1)
	g.corrupt(1, process.State{}, 1)
	g.corrupt(2, process.State{})
	var late []delivery
	g.drop = func(d delivery) bool {
		if d.to == 1 {
			late = append(late, d)
		}
		return d.to == 1
	}
	g.timeouts(1, 1)
	g.drop = nil
	g.deliver(delivery{2, 1, stateful{&RepairSnapshot{Term: 1}, &founded}})
	g.deliver(late[0])
	g.fire(1, electionTimer)
	if d := g.servers[1].Damage(); d == nil || d.State || d.Lost {
		t.Errorf("the damage is %+v", d)
	}
}

// The leader still counts server 2. If that discarded its entry, server 3 could later complete a majority that has only
// two copies. So the peers that lack it must first leave the leader's term.
func TestDiscardFencesTheLeader(t *testing.T) {
	g := newGroup(t, process.Config{}, 1, 2, 3, 4, 5)
	founded := g.servers[2].app
	g.elect(1)
	g.drop = func(d delivery) bool { return d.to > 2 }
	g.submit(1, command("a"))
	g.settle()
	g.drop = cut(1)
	g.corrupt(2, founded, 2)
	g.timeouts(1, 2)
	if g.servers[2].Discarded() != 2 {
		t.Fatalf("the damage is %+v", g.servers[2].Damage())
	}
	g.drop = cut(2)
	for range 3 {
		if g.servers[1].role == leader {
			g.fire(1, heartbeatTimer)
			g.settle()
		}
	}
	if g.servers[1].commitIndex > 1 {
		t.Error("the leader commits with the acknowledgement of a discarded entry")
	}
}

// Server 1 has lost a committed entry, and server 3 never had it. Server 2 had it, and must not deny that.
func TestPeerDoesNotDenyWhatItMayHaveHad(t *testing.T) {
	for name, lose := range map[string]func(g *group, founded process.State, older process.Msg){
		"compacted": func(g *group, _ process.State, _ process.Msg) {
			g.step(2, process.Input{Kind: process.Compact, State: &g.servers[2].app})
			g.corrupt(2, process.State{})
		},
		"unbounded": func(g *group, founded process.State, older process.Msg) {
			g.salvage(2, founded, process.Loss{ID: 7, Summary: older, Unbounded: true})
		},
	} {
		g, founded := written(t)
		older := g.servers[2].Summary()
		g.drop = cut(3)
		g.submit(1, command("b"), command("c"))
		g.settle()
		g.drop = nil
		lose(g, founded, older)
		g.corrupt(1, founded, 7)
		if g.timeouts(3, 1); g.servers[1].Discarded() != 0 {
			t.Errorf("%s: a committed entry is discarded", name)
		}
	}
}

// A lost record has replaced entry 2 of server 1, which can still read the old one.
func TestUnboundedLogDistrustsItsEntries(t *testing.T) {
	g := newGroup(t, process.Config{}, 1, 2, 3)
	founded := g.servers[1].app
	g.elect(1)
	g.drop = cut(1)
	g.submit(1, command("stale"))
	g.settle()
	g.elect(2)
	g.deliver(delivery{2, 1, &Heartbeat{Term: 2}})
	older, records := g.servers[1].Summary(), slices.Clone(g.servers[1].records)
	g.drop = nil
	g.heartbeats(2)
	g.salvage(1, founded, process.Loss{ID: 7, Summary: older, Records: records, Unbounded: true})
	g.heartbeats(2)
	if c := g.servers[1].commits; len(c) != 2 || c[1].Epoch != 2 {
		t.Errorf("server 1 commits %v", c)
	}
}

func TestDamagedServerKeepsItsVoteAndDoesNotCampaign(t *testing.T) {
	g, founded := written(t)
	g.corrupt(2, founded, 3)
	g.deliver(delivery{1, 2, &TimeoutNow{Term: 1}})
	if s := g.servers[2]; s.role != follower || s.Promise() != [2]uint64{1, 1} {
		t.Errorf("server 2 is %v, and its term and vote are %v", s.role, s.Promise())
	}
}

// Server 2 loses an entry that it has acknowledged. It must not elect server 3, which never had it.
func TestDamagedServerWaitsForTheLastCopy(t *testing.T) {
	g, founded := written(t)
	g.drop = cut(3)
	g.submit(1, command("b"))
	g.settle()
	g.drop = cut(1)
	g.corrupt(2, founded, 7)
	g.timeouts(3, 3, 2)
	want := &process.Damage{ID: 7, Index: 7, Epoch: 1, Absent: []process.ID{1}, Discardable: true}
	if got := g.servers[2].Damage(); !reflect.DeepEqual(got, want) || g.servers[3].role == leader {
		t.Fatalf("the damage is %+v, and server 3 is %v", got, g.servers[3].role)
	}
	g.drop = nil
	g.crash(1)
	g.timeouts(1, 2)
	g.requireIntact(7, 2)
}

func TestEveryCopyLost(t *testing.T) {
	g, founded := written(t)
	g.drop = cut(3)
	g.submit(1, command("b"))
	g.settle()
	g.drop = nil
	g.corrupt(1, founded, 7)
	g.corrupt(2, founded, 7)
	g.timeouts(4, 1, 2, 3)
	for _, id := range []process.ID{1, 2} {
		s := g.servers[id]
		if d := s.Damage(); d == nil || !d.Lost || d.Index != 7 || g.servers[3].role == leader {
			t.Fatalf("the damage of server %d is %+v", id, d)
		}
	}
	s := g.servers[1]
	if s.Discard(&s.out); s.Damage() != nil || s.Discarded() != 7 {
		t.Fatalf("after Discard the damage is %+v", s.Damage())
	}
	g.elect(1)
}

// The old leader's last entry reached nobody. It is discarded only in a new term, and only on a majority's word.
func TestUncommittedEntryIsDiscarded(t *testing.T) {
	g, founded := written(t)
	g.drop = cut(1)
	g.submit(1, command("b"))
	g.settle()
	g.corrupt(1, founded, 7)
	g.drop = cut(3)
	g.timeouts(2, 1)
	if g.servers[1].Damage() == nil {
		t.Fatal("one answer is taken as proof")
	}
	g.drop = nil
	g.timeouts(1, 1)
	if s := g.servers[1]; s.Damage() != nil || s.Discarded() != 7 || g.servers[3].currentTerm != 2 {
		t.Errorf("the damage is %+v, the log %s, the term of server 3 is %d", s.Damage(), s.logOf(),
			g.servers[3].currentTerm)
	}
}

func TestUnboundedLoss(t *testing.T) {
	g, founded := written(t)
	older := g.servers[2].Summary()
	g.drop = cut(3)
	g.submit(1, command("b"))
	g.settle()
	g.drop = cut(1)
	g.salvage(2, founded, process.Loss{ID: 7, Summary: older, Unbounded: true})
	g.crash(2)
	g.timeouts(3, 3, 2)
	if d := g.servers[2].Damage(); d == nil || !d.Unbounded || d.Lost || g.servers[3].role == leader {
		t.Fatalf("the damage is %+v, and server 3 is %v", d, g.servers[3].role)
	}
	g.drop = nil
	g.heartbeats(1)
	g.requireIntact(7, 2)
}

func TestRepairMessagesRoundTrip(t *testing.T) {
	g, founded := written(t)
	g.corrupt(2, founded, 3)
	s := g.servers[2]
	reply := &RepairReply{Term: 1, Loss: 2, Prev: 2, Epoch: 4, Committed: 5, End: 6, Offer: true,
		Entries: g.servers[1].log.Slice(2, 4)}
	for _, m := range []process.Msg{s.Summary(), s.records[0], s.query(), reply, &RepairSnapshot{Term: 3}} {
		b, _ := m.AppendBinary(nil)
		got, err := Decode(b)
		if err != nil {
			t.Fatalf("%s: %v", m.Kind(), err)
		}
		if again, _ := got.AppendBinary(nil); got.Kind() != m.Kind() || !slices.Equal(again, b) {
			t.Errorf("%+v is read as %+v", m, got)
		}
		for n := range b {
			if _, err := Decode(b[:n]); err == nil {
				t.Errorf("%d of the %d bytes of a %s are accepted", n, len(b), m.Kind())
			}
		}
	}
}
