package cluster

import (
	"errors"
	"testing"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
	"althing/server/ranges"
)

// In a cluster of six with three ranges, the sequencer is on members 1 to 3, the keys from "i" on members 3 to 5, and
// those from "r" on members 4 to 6. The first of each leads.
const (
	middleRange = ranges.SequencerGroup + 2
	lastRange   = ranges.SequencerGroup + 3
)

func sixMembers(t *testing.T) *world {
	w := newWorld(raft.Protocol, Shape{Seed: 1, Nodes: 6, Ranges: 3})
	w.bootstrap()
	n := &nemesis{w: w}
	n.propose(n.change(func(d *ranges.Directory) error {
		return errors.Join(d.Move(ranges.SequencerGroup, []process.ID{1, 2, 3}),
			d.Move(middleRange, []process.ID{3, 4, 5}), d.Move(lastRange, []process.ID{4, 5, 6}))
	}))
	w.pass(20 * w.electionTimeout())
	t.Cleanup(func() {
		if w.close(); w.err != nil {
			t.Error(w.err)
		}
	})
	return w
}

// begin begins an operation at a member. The result has neither reply nor error until it is answered.
func (w *world) begin(at process.ID, op kv.Op) *kv.Result {
	m, result := w.members[at-1], new(kv.Result)
	m.post(func() {
		do := m.node.Write
		if reads(op) {
			do = m.node.Read
		}
		do(op, func(r *kv.Result) { *result = *r })
	})
	return result
}

func (w *world) await(at process.ID, op kv.Op) *kv.Result {
	r := w.begin(at, op)
	w.until(100*w.electionTimeout(), func() bool { return r.Reply != nil || r.Err != nil })
	return r
}

// deceive cuts the leader of a group off from the other replicas, and stops its timers: it never learns of the next.
func (w *world) deceive(t *testing.T, group uint32, leader process.ID, others ...process.ID) {
	r := w.members[leader-1].replicas[group]
	if r.leader != leader {
		t.Fatalf("member %d leads group %d", r.leader, group)
	}
	w.noRelay = true // A relay would bring it the reports of the next leader.
	for i := range r.timers {
		r.timers[i]++
	}
	for _, id := range others {
		w.cutLink(leader, id)
	}
}

func valueOf(r *kv.Result) string {
	if reply, ok := r.Reply.(*kv.RangeReply); ok && len(reply.KVs) > 0 {
		return string(reply.KVs[0].Value)
	}
	return ""
}

func TestDeposedLeadersAnswerNothingOld(t *testing.T) {
	for _, c := range []struct {
		group                 uint32
		leader, second, third process.ID
	}{{ranges.SequencerGroup, 1, 2, 3}, {lastRange, 4, 5, 6}} {
		w, key := sixMembers(t), []byte("z")
		w.await(c.leader, &kv.Put{Key: key, Value: []byte("old")})
		w.deceive(t, c.group, c.leader, c.second, c.third)
		w.pass(5 * w.electionTimeout())
		if r := w.await(c.second, &kv.Put{Key: key, Value: []byte("new")}); r.Err != nil {
			t.Fatalf("group %d has no new leader: %v", c.group, r.Err)
		}
		if r := w.await(c.leader, &kv.Range{Key: key}); valueOf(r) != "new" && !errors.Is(r.Err, ranges.ErrTimeout) {
			t.Errorf("the deposed leader of group %d reads %q: %v", c.group, valueOf(r), r.Err)
		}
	}
}

// A member with a replica of the sequencer gets numbers although the leader hears from no follower's protocol.
func TestSenderAndSequencerAreAQuorum(t *testing.T) {
	w, key := sixMembers(t), []byte("z")
	w.await(4, &kv.Put{Key: key, Value: []byte("old")})
	w.pass(w.electionTimeout())
	for _, m := range w.members[:3] {
		m.replicas[ranges.SequencerGroup].closed = true // it has no more steps
	}
	if r := w.await(2, &kv.Range{Key: key}); valueOf(r) != "old" {
		t.Errorf("a member with a replica reads %q: %v", valueOf(r), r.Err)
	}
	if r := w.await(6, &kv.Range{Key: key}); !errors.Is(r.Err, ranges.ErrTimeout) {
		t.Errorf("a member without one reads %q: %v", valueOf(r), r.Err)
	}
}

// A member whose replica of the meta group is behind knows a lease that has ended, and that the range has forgotten.
func TestOldProofAttachesNoKey(t *testing.T) {
	w, leased := sixMembers(t), &kv.Put{Key: []byte("z"), Value: []byte("leased"), Lease: 7}
	atHome := func(c kv.Command) {
		(&nemesis{w: w}).propose(w.members[0], c)
		w.pass(5 * w.electionTimeout())
	}
	atHome(&kv.LeaseGrant{ID: 7, TTL: 100})
	if r := w.await(1, leased); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.pass(w.electionTimeout())
	w.members[5].replicas[kv.MetaGroup].closed = true // it has no more steps
	if r := w.await(6, leased); r.Err != nil {
		t.Fatalf("a proof that is still good: %v", r.Err)
	}
	atHome(&kv.LeaseRevoke{IDs: []int64{7}})
	last := w.await(1, &kv.Put{Key: []byte("y")}).Revision
	atHome(&kv.Trim{Revision: last})
	if p := w.members[3].replicas[lastRange].store.RangeState(); p.Forgotten != last {
		t.Fatalf("the range has forgotten up to %d, want %d", p.Forgotten, last)
	}
	if w.await(6, leased); valueOf(w.await(1, &kv.Range{Key: leased.Key})) != "" {
		t.Error("a key is attached to a lease that has ended")
	}
}

// readMany asks a member for so many gets simultaneously that they share a question to the leader.
func (w *world) readMany(t *testing.T, at process.ID, key []byte, want string) {
	t.Helper()
	var all []*kv.Result
	for range 20 {
		all = append(all, w.begin(at, &kv.Range{Key: key}))
	}
	for _, r := range all {
		if w.until(100*w.electionTimeout(), func() bool { return r.Reply != nil || r.Err != nil }); valueOf(r) != want {
			t.Fatalf("member %d reads %q, want %q: %v", at, valueOf(r), want, r.Err)
		}
	}
}

func TestFollowerAnswersReads(t *testing.T) {
	w, key := sixMembers(t), []byte("z")
	w.await(4, &kv.Put{Key: key, Value: []byte("old")})
	w.readMany(t, 6, key, "old")
	w.cut[[2]process.ID{6, 4}], w.cut[[2]process.ID{6, 5}] = true, true // no leader can be asked
	w.readMany(t, 6, key, "old")
}

// The reads wait a while for a replica that lacks one entry, and not for one that lacks many.
func TestFollowerThatIsBehindAnswersNothingOld(t *testing.T) {
	for _, lacks := range []int{1, 300} {
		w, key := sixMembers(t), []byte("z")
		w.await(4, &kv.Put{Key: key, Value: []byte("old")})
		w.readMany(t, 6, key, "old")
		w.members[5].replicas[lastRange].closed = true // it has no more steps
		for range lacks {
			w.await(4, &kv.Put{Key: key, Value: []byte("new")})
		}
		w.readMany(t, 6, key, "new")
		w.readMany(t, 6, key, "new")
	}
}

// A transaction is done in all ranges if its gateway dies after the decision, and in none if before.
func TestGatewayDies(t *testing.T) {
	for want, decided := range map[string]bool{"both": true, "": false} {
		w, keys := sixMembers(t), [][]byte{[]byte("k"), []byte("z")}
		w.begin(2, putBoth("both"))
		ripe := func() bool { return w.hasPrepared(4, lastRange) && w.hasPrepared(3, middleRange) != decided }
		if !w.until(w.electionTimeout(), ripe) {
			t.Fatal("the transaction is not prepared")
		}
		w.members[1].crash()
		for _, key := range keys {
			if r := w.await(1, &kv.Range{Key: key}); r.Err != nil || valueOf(r) != want {
				t.Errorf("%s is %q, want %q: %v", key, valueOf(r), want, r.Err)
			}
		}
	}
}
