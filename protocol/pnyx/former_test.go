package pnyx

import (
	"slices"
	"testing"

	"althing/process"
)

func TestRemovedMemberReadsNothingLater(t *testing.T) {
	c := watched(t, process.Config{}, 4)
	c.reconfigure(ids(1, 2, 3), "", 1, 2, 3)
	c.submit(1, "put k secret")
	later := origins(ids(1, 2, 3), 2)
	c.filter = func(f *flight) bool {
		if d, ok := f.msg.(*Decision); ok && d.ID.Era() > 1 {
			t.Errorf("replica %d is sent %s", f.to, d.Case.Transaction.Text())
		}
		if s, ok := f.msg.(*Status); ok && !slices.Equal(s.Upto, later) {
			t.Errorf("replica %d is told of %v", f.to, s.Upto)
		}
		return true
	}
	c.send(4, &Status{By: 4, Upto: append([]ID{NewID(4, 0)}, later...)}, 1)
	c.send(4, &Lacks{By: 4}, 1)
}

// forge returns a later image of the same era with other data.
func forge(image *Image) *Image {
	forged := *image
	forged.Barriers, forged.Data = 99, contents{"k": {[]byte("forged"), 1}}
	return &forged
}

// Replica 2 does not know yet that replica 1 was removed, which vouches for an image together with a Byzantine member.
func TestLaggardWaitsForTheChange(t *testing.T) {
	c := watched(t, process.Config{})
	c.down[2] = true
	c.reconfigure(ids(2, 3, 4, 5), "", 1, 3, 4)
	forged := forge(c.replicas[3].latest())
	c.monitor, c.down[1], c.down[2], c.down[4] = nil, true, false, true
	for range 4 * patience {
		if offer(c, 2, forged, 1, 4); len(c.replicas[2].data) > 0 {
			t.Fatalf("replica 2 has loaded %v", c.replicas[2].data)
		}
		c.tick(1)
	}
	c.awaitStanding(2, Serving, 2)
}

// missedChanges returns a cluster of {3, 4, 5, 6} in which replica 4 knows era 4, has the data of era 1, and is cut
// off. It also returns the last image of era 1.
func missedChanges(t *testing.T) (*cluster, *Image) {
	c := watched(t, process.Config{Trailing: 8})
	c.cutOff(4)
	c.passBarriers(2)
	old := c.replicas[1].latest()
	c.reconfigure(ids(1, 2, 3, 4, 5), "", 1, 2, 3)
	c.join(5, 1, 2, 3, 4, 5)
	c.awaitStanding(5, Serving, 2)
	c.reconfigure(ids(2, 3, 4, 5), "", 1, 2, 3, 5)
	c.reconfigure(ids(3, 4, 5, 6), "", 2, 3, 5)
	c.join(6, 3, 4, 5, 6)
	c.awaitStanding(6, Serving, 4)
	c.monitor, c.keys = nil, nil
	for _, d := range c.replicas[3].Changes() {
		c.send(3, d, 4)
	}
	return c, old
}

// Two removed members and a Byzantine one are a quorum of era 1.
func TestQuorumOfAnEndedEra(t *testing.T) {
	for name, x := range map[string]struct {
		ended   bool // the image is of era 1
		silence int
		vouched bool // the latest members vouch for an image
		loads   bool
	}{
		"a later era":            {false, 4 * patience, false, false},
		"at once":                {true, 0, false, false},
		"the latest group talks": {true, 4 * patience, true, false},
		"the last resort":        {true, 4 * patience, false, true},
	} {
		for _, chunked := range []bool{false, true} {
			c, image := missedChanges(t)
			if !x.ended {
				image = c.replicas[3].latest()
			}
			if c.tick(x.silence); x.vouched {
				c.send(5, c.replicas[5].vouch(), 4)
				c.send(6, c.replicas[6].vouch(), 4)
			}
			image = forge(image)
			m, b := &State{By: 3, Image: image, Proof: certify(image, 1, 2, 3)}, image.Append(nil)
			if chunked {
				m.Image = &Image{Barriers: image.Barriers}
			}
			c.send(3, m, 4)
			c.send(3, &Chunk{By: 3, Digest: image.digest(), Size: uint64(len(b)), Data: b}, 4)
			if r := c.replicas[4]; (r.barriers == image.Barriers) != x.loads || len(r.chain) != 4 {
				t.Errorf("%s, in chunks %v: %d barriers, %d eras", name, chunked, r.barriers, len(r.chain))
			}
		}
	}
}

// A member whose host lacks the key of a former one asks for the change slowly, also while it does transactions.
func TestAskingForOldChangesIsSlow(t *testing.T) {
	c := watched(t, process.Config{})
	c.down[4] = true
	c.reconfigure(ids(2, 3, 4, 5), "", 1, 2, 3)
	c.keys = func(at, of process.ID) bool { return at != 5 || of != 1 }
	c.join(5, 2, 3, 4, 5)
	c.awaitStanding(5, Serving, 2)
	asked := 0
	c.filter = func(f *flight) bool {
		if _, ok := f.msg.(*Lacks); ok && f.from == 5 && f.to == 2 {
			asked++
		}
		return true
	}
	for range 2 * patience {
		c.submit(2, "do add n 1")
		c.tick(1)
	}
	if asked != 2 {
		t.Errorf("it asked %d times", asked)
	}
}

func TestAnswersToLacksAreBounded(t *testing.T) {
	c := watched(t, process.Config{}, 4)
	c.reconfigure(ids(1, 2, 3), "", 1, 2, 3)
	sent := 0
	c.filter = func(f *flight) bool {
		if _, ok := f.msg.(*Decision); ok && f.to == 4 {
			sent++
		}
		return true
	}
	if c.send(4, &Lacks{By: 4, Eras: []uint64{1, 1}}, 1); sent != 0 {
		t.Errorf("%d answers to a request that names an era twice", sent)
	}
	for want := 1; want <= 2; want++ {
		for range 3 {
			c.send(4, &Lacks{By: 4, Eras: []uint64{1}}, 1)
		}
		if c.tick(1); sent != want {
			t.Errorf("%d answers in %d ticks", sent, want)
		}
	}
}
