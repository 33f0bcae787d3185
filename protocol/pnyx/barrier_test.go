package pnyx

import (
	"fmt"
	"slices"
	"testing"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

// A gap in a submitter's numbers keeps its later transactions beyond every barrier's Upto. Each image must name them,
// or a replica that loads one is sent their decisions and does them again.
func TestImageNamesTransactionsAfterAGap(t *testing.T) {
	for _, n := range []int{4, 5, 7} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			c, last := newCluster(t, n, process.Config{Trailing: 4}), process.ID(n)
			c.down[last], c.replicas[2].number = true, 1
			c.submit(2, "do add n 100")
			c.passBarriers(3)
			if image := c.replicas[1].stable.Image; len(image.Beyond) == 0 || image.Beyond[0] != NewID(2, 2) {
				t.Errorf("the image names %v", image.Beyond)
			}
			c.down[last] = false
			c.tick(20)
			c.agree("n", "100")
			c.restart(last)
			c.passBarriers(1)
			c.agree("n", "100")
			if r := c.replicas[last]; r.mark != nil {
				t.Errorf("the image of replica %d differs from the quorum's", last)
			}
		})
	}
}

// A Byzantine submitter's barrier claims that nothing is finished. The image must still cover what is forgotten.
func TestImageCoversEarlierBarriers(t *testing.T) {
	c := newCluster(t, 4, process.Config{Trailing: 4})
	c.down[4] = true
	c.submit(1, "do add n 100")
	old := c.replicas[1].decided[NewID(1, 1)]
	c.passBarriers(1)
	c.submit(1, "put a x")
	c.submit(1, "put b x")
	c.send(3, &Transaction{ID: NewID(3, c.replicas[3].number+1), Upto: []ID{1, 2, 3, 4}}, 1, 2, 3)
	if image := c.replicas[1].stable.Image; image.Barriers != 2 || !covered(old.ID, image.Upto) {
		t.Fatalf("the image after barrier %d covers %v", image.Barriers, image.Upto)
	}
	c.down[4] = false
	c.tick(20)
	c.send(1, old, 4)
	c.agree("n", "100")
}

// Release 0.2 certifies images that omit what was done before the previous barrier, earlier barriers among them.
func TestIncompleteImageOfAnOlderRelease(t *testing.T) {
	c := newCluster(t, 4, process.Config{Trailing: 4})
	c.down[4], c.replicas[2].number = true, 1
	c.submit(2, "do add n 100")
	c.passBarriers(3)
	image := *c.replicas[1].stable.Image
	if len(image.Beyond) < 2 {
		t.Fatalf("expected a transaction and a barrier after the gap: %v", image.Beyond)
	}
	image.Beyond = nil
	c.down[4] = false
	c.send(1, &State{By: 1, Image: &image, Proof: certify(&image, 1, 2, 3)}, 4)
	c.tick(20)
	c.agree("n", "100")
	c.restart(4)
	c.submit(4, "do add n 1")
	c.passBarriers(1)
	c.agree("n", "101")
}

// certify returns the Checkpoint votes of some replicas for an image.
func certify(image *Image, by ...process.ID) *signed.Certificate {
	c := &signed.Certificate{Phase: signed.Stable, N: image.Barriers, Digest: image.digest()}
	for _, id := range by {
		v := simsig.Sign(&signed.Vote{Phase: c.Phase, By: id, N: c.N, Digest: c.Digest}, id).(*signed.Vote)
		c.Votes = append(c.Votes, signed.Voter{By: id, Sig: v.Sig})
	}
	return c
}

// The signature of a vote covers its View, but a certificate has one View for all of its votes.
func TestCheckpointVoteWithAView(t *testing.T) {
	for _, n := range []int{4, 5, 7} {
		c := newCluster(t, n, process.Config{Trailing: 4})
		c.filter = func(f *flight) bool {
			if v, ok := f.msg.(*signed.Vote); ok && f.from == 2 && v.Phase == signed.Stable {
				odd := *v
				odd.View, f.msg = 1, &odd
			}
			return true
		}
		c.passBarriers(2)
		for _, id := range c.group {
			if s := c.replicas[id].stable; s == nil || !simsig.Holds(simsig.Sign(s, id), id) {
				t.Errorf("replica %d of %d has no checkpoint certificate that verifies", id, n)
			}
		}
	}
}

// A Byzantine endorsement depends on a transaction whose outcome replicas 1 and 2 remember, and replica 4 does not.
// If only the first two accepted the certificate, the transaction could be neither kept nor dropped.
func TestCertificateThatNamesAForgottenTransaction(t *testing.T) {
	c := newCluster(t, 4, process.Config{Trailing: 4})
	c.down[4] = true
	c.passBarriers(1)
	c.down[4] = false
	c.tick(2)
	old, id := NewID(1, 1), NewID(3, c.replicas[3].number+1)
	if c.replicas[1].outcome(old) != done || c.replicas[4].outcome(old) != forgotten {
		t.Fatal("the replicas remember the same")
	}
	c.down[3] = true
	x := &Transaction{ID: id, Ops: []Op{{Set, "k", []byte("one")}}}
	c.send(3, x, 1, 2)
	c.send(3, &Transaction{ID: id, Ops: []Op{{Set, "k", []byte("other")}}}, 4)
	c.send(3, &Endorsement{By: 3, ID: id, Digest: x.Digest(), Deps: IDs{old}}, 1, 2)
	c.submit(1, "put k honest")
	c.tick(8 * patience)
	c.agree("k", "honest")
}

// Replicas stop endorsing when a barrier is overdue, but the transactions in flight are still done. Then more precede
// the barrier than an endorsement can name. A change has to wait for that barrier.
func TestBarrierAfterMoreTransactionsThanAnEndorsementNames(t *testing.T) {
	c := newCluster(t, 4, process.Config{})
	for i := range maxDeps - 8 {
		c.submit(process.ID(1+i%4), "put k%d v", i)
	}
	c.step(1, process.Input{Kind: process.Submit,
		Reqs: slices.Repeat([]process.Request{{Cmd: []byte("do add n 1")}}, 16)})
	if c.deliver(); len(c.replicas[1].since) <= maxDeps {
		t.Fatalf("only %d transactions are done", len(c.replicas[1].since))
	}
	c.approve(Configuration{Era: 2, Voters: c.group}, 1, 2, 3)
	c.submit(1, "do add n 1")
	c.tick(3)
	if c.agree("n", "17"); c.replicas[1].era != 2 {
		t.Errorf("era %d", c.replicas[1].era)
	}
}
