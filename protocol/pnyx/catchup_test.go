package pnyx

import (
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/protocol/internal/signed"
)

// Replica 4 is lost, so the three others are needed for everything until the joiner has data larger than a frame.
func TestReplaceALostMember(t *testing.T) {
	for name, steps := range map[string][][]process.ID{
		"at once":      {ids(1, 2, 3, 5)},
		"remove first": {ids(1, 2, 3), ids(1, 2, 3, 5)},
		"add first":    {ids(1, 2, 3, 4, 5)},
	} {
		t.Run(name, func(t *testing.T) {
			c := watched(t, process.Config{Trailing: 8, FrameBytes: smallFrame})
			c.down[4] = true
			for i := range 40 {
				c.submit(1, "put k%d %s", i, strings.Repeat("v", 1000))
				c.tick(1)
			}
			for _, voters := range steps {
				c.reconfigure(voters, "", 1, 2, 3)
			}
			c.join(5, steps[len(steps)-1]...)
			if got := c.request(5, process.Request{Cmd: []byte("get k0")}); !strings.HasPrefix(got, "Behind") ||
				c.replicas[5].Reached(c.replicas[5].Frontier()) {
				t.Errorf("the joiner answers %q", got)
			}
			c.awaitStanding(5, Serving, uint64(1+len(steps)))
			c.restart(5)
			c.down[3] = len(steps[0]) < 5
			c.submit(5, "do add n 1")
			c.passBarriers(2)
			c.agree("n", "1")
			if got := c.followChanges(5); got.Era != c.replicas[1].era {
				t.Errorf("the changes of the joiner lead to %v", &got)
			}
		})
	}
}

// The host of the joiner never gets the key of replica 1, which has signed the change.
func TestJoinerWithoutTheKeyOfAFormerMember(t *testing.T) {
	c := watched(t, process.Config{})
	c.down[4] = true
	c.reconfigure(ids(2, 3, 4, 5), "", 1, 2, 3)
	c.keys = func(at, of process.ID) bool { return at != 5 || of != 1 }
	c.join(5, 2, 3, 4, 5)
	c.awaitStanding(5, Serving, 2)
	c.tick(2 * patience)
	if got := c.request(5, process.Request{Cmd: []byte("put k v")}); got != "1@k" || len(c.replicas[5].Changes()) > 0 {
		t.Errorf("%q, with %d changes", got, len(c.replicas[5].Changes()))
	}
	c.keys = nil
	c.await("it has the change", func() bool { return c.followChanges(5).Era == 2 })
}

// One named member and one that was removed are not f+1 of the named ones.
func TestJoinerBelievesOnlyNamedMembers(t *testing.T) {
	c := watched(t, process.Config{}, 4)
	c.reconfigure(ids(2, 3, 4, 5), "", 1, 2, 3)
	c.join(5, 2, 3, 4, 5)
	forged := *c.replicas[2].latest()
	forged.Data = contents{"k": {[]byte("forged"), 1}}
	offer(c, 5, &forged, 1, 4)
	if r := c.replicas[5]; r.Standing() != Joining {
		t.Fatalf("the joiner has loaded %v", r.data)
	}
	c.awaitStanding(5, Serving, 2)
}

// offer lets some replicas vouch for an image, and the last of them send it.
func offer(c *cluster, to process.ID, image *Image, by ...process.ID) {
	b, source := image.Append(nil), by[len(by)-1]
	for _, id := range by {
		c.send(id, &signed.Vote{Phase: signed.Stable, By: id, N: image.Barriers, Digest: image.digest()}, to)
	}
	c.send(source, &State{By: source, Image: &Image{Barriers: image.Barriers},
		Proof: checkpoint(image.Barriers, image.digest())}, to)
	c.send(source, &Chunk{By: source, Digest: image.digest(), Size: uint64(len(b)), Data: b}, to)
}

// A member that was removed may do anything from then on, in addition to f of the members.
func TestRemovedMemberHasNoVote(t *testing.T) {
	c := watched(t, process.Config{}, 4)
	c.reconfigure(ids(2, 3, 4, 5), "", 1, 2, 3)
	forged := *c.replicas[2].latest()
	forged.Barriers, forged.Data = 9, contents{"k": {[]byte("forged"), 1}}
	c.monitor, c.down[1] = nil, true
	offer(c, 2, &forged, 1, 4)
	c.tick(patience)
	if offer(c, 2, &forged, 1, 4); len(c.replicas[2].data) > 0 {
		t.Errorf("replica 2 has loaded %v", c.replicas[2].data)
	}
}

// A late replica takes a change from anybody who has the signatures of a quorum, and from nobody else.
func TestChangeWithoutAQuorumIsNotLearned(t *testing.T) {
	c := watched(t, process.Config{})
	c.down[4] = true
	c.reconfigure(ids(1, 2, 3), "", 1, 2, 3)
	d := *c.replicas[1].Changes()[0]
	few := *d.Proof
	few.Votes, d.Proof, d.By, c.down[4] = few.Votes[:2], &few, 1, false
	c.filter = func(*flight) bool { return false }
	if c.send(1, &d, 4); c.replicas[4].Configuration().Era != 1 {
		t.Error("two votes are taken for a quorum")
	}
}

// cutOff loses all messages from and to a replica.
func (c *cluster) cutOff(id process.ID) {
	c.filter = func(f *flight) bool { return (f.from == id) == (f.to == id) }
}

func TestMemberMissesSeveralChanges(t *testing.T) {
	c := watched(t, process.Config{Trailing: 8})
	c.submit(4, "do add n 1")
	c.cutOff(4)
	c.answers = nil
	c.submit(4, "do add n 10")
	early := c.replicas[4].Frontier()
	c.reconfigure(ids(1, 2, 3, 4, 5), "", 1, 2, 3)
	c.join(5, 1, 2, 3, 4, 5)
	c.awaitStanding(5, Serving, 2)
	c.reconfigure(ids(1, 3, 4, 5), "", 1, 2, 3, 5)
	c.awaitStanding(2, Retired, 3)
	c.down[2] = true
	c.passBarriers(3)
	if c.replicas[4].Reached(c.replicas[1].Frontier()) || !c.replicas[5].Reached(early) {
		t.Error("the frontiers of two eras are in the wrong order")
	}
	c.filter, c.answers = nil, nil
	c.awaitStanding(4, Serving, 3)
	c.tick(patience)
	c.restart(4)
	if c.agree("n", "11"); !slices.Equal(c.answers, []string{"2@n 3.4.1"}) || c.followChanges(4).Era != 3 ||
		!c.replicas[4].Reached(c.replicas[1].Frontier()) {
		t.Errorf("answers %q, and %d changes", c.answers, len(c.replicas[4].Changes()))
	}
}

// deafen loses the messages to a replica, but not those from it.
func (c *cluster) deafen(id process.ID) {
	c.filter = func(f *flight) bool { return f.to != id || f.from == id }
}

// The transaction of replica 4 is done, and it does not hear of that before the change. It learns the outcome while the
// decisions are kept, and must not submit the transaction again after that.
func TestClientOfALateReplica(t *testing.T) {
	for _, x := range []struct {
		voters   []process.ID
		barriers uint64
		standing Standing
		era      uint64
		answer   string
	}{
		{ids(1, 2, 3, 4), 0, Serving, 2, "1@n 4.1"},
		{ids(1, 2, 3, 4), 3, Serving, 2, "Unsure"},
		{ids(1, 2, 3), 0, Retired, 2, "1@n 4.1"},
		{ids(1, 2, 3), 3, Retired, 1, "Unsure"},
	} {
		c := watched(t, process.Config{Trailing: 8})
		c.deafen(4)
		c.submit(4, "do add n 1")
		c.reconfigure(x.voters, "", 1, 2, 3)
		c.passBarriers(x.barriers)
		c.filter, c.answers = nil, nil
		c.awaitStanding(4, x.standing, x.era)
		c.tick(patience)
		if got, _ := c.replicas[1].Value("n"); string(got) != "1" || len(c.answers) != 1 ||
			!strings.HasPrefix(c.answers[0], x.answer) {
			t.Errorf("%+v: n = %s, answers %q", x, got, c.answers)
		}
		c.restart(4)
		c.awaitStanding(4, x.standing, x.era)
	}
}

// Only the member that is removed learns that the change is decided, so the others depend on it.
func TestRemovedMemberHelps(t *testing.T) {
	c := watched(t, process.Config{Trailing: 8})
	c.filter = func(f *flight) bool { return f.to == 4 || f.msg.Kind() != "Lock" }
	c.approve(Configuration{Era: 2, Voters: ids(1, 2, 3)}, 1, 2, 3)
	c.tick(1)
	c.restart(4)
	r := c.replicas[4]
	if got := c.request(4, process.Request{Cmd: []byte("get k")}); !strings.HasPrefix(got, "NotLeader") ||
		r.Standing() != Leaving || c.replicas[1].era != 1 || !strings.Contains(r.Explain(0), "helps until 2 of") {
		t.Fatalf("%q, %v: %s", got, r.Standing(), r.Explain(0))
	}
	c.awaitStanding(4, Retired, 2)
	c.filter = nil
	c.passBarriers(2)
	c.filter = func(f *flight) bool {
		if kind := f.msg.Kind(); f.to == 4 && kind != "Status" {
			t.Errorf("the removed member is sent a %s", kind)
		}
		return true
	}
	c.send(4, &Lacks{By: 4, Image: true}, 1)
	c.send(4, &Fetch{By: 4, Digest: c.replicas[1].vouch().Digest}, 1)
	c.send(4, &Status{By: 4, Upto: r.upto()}, 1)
}

// Each replica in turn crashes after each message of a replacement.
func TestCrashDuringAChange(t *testing.T) {
	for n, crashed := 0, true; crashed; n++ {
		c, victim := watched(t, process.Config{}), process.ID(1+n%5)
		c.submit(1, "do add n 1")
		c.join(5, 1, 2, 3, 4)
		c.approve(Configuration{Era: 2, Voters: ids(1, 2, 3, 5)}, 1, 2, 3)
		crashed = false
		for delivered, ticks := 0, 0; ticks < 3 && !crashed; ticks++ {
			for _, id := range c.group {
				c.step(id, process.Input{Kind: process.Timeout, Timer: tick})
			}
			for ; len(c.queue) > 0 && !crashed; delivered++ {
				f := c.queue[0]
				c.queue = c.queue[1:]
				if c.arrive(f); delivered == n/5 {
					crashed = true
					lost := func(f flight) bool { return f.from == victim || f.to == victim }
					c.queue = slices.DeleteFunc(c.queue, lost)
					c.restart(victim)
				}
			}
		}
		c.awaitStanding(5, Serving, 2)
		c.awaitStanding(4, Retired, 2)
		c.down[4] = true
		c.submit(5, "do add n 1")
		c.tick(patience)
		if c.agree("n", "2"); t.Failed() {
			t.Fatalf("replica %d crashed after message %d", victim, n/5)
		}
	}
}
