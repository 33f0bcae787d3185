package althingtest

import (
	"context"
	"errors"
	"slices"
	"time"

	"althing"
)

const (
	pollPause = 10 * time.Millisecond
	// confirmTimeout bounds the read that confirms a member's quorum, so that another member can be tried. It grows
	// with the wait, in case the machine is merely slow.
	confirmTimeout = time.Second
)

// awaitServing returns a running member whose status is wanted, and which can serve a read.
func (c *Cluster[M]) awaitServing(otherwise string, wanted func(althing.Status) bool) string {
	c.t.Helper()
	for began := time.Now(); time.Since(began) < patience; time.Sleep(pollPause) {
		for _, name := range c.Names() {
			r := c.members[name].replica
			if r == nil || !r.Status().Quorum || !wanted(r.Status()) {
				continue
			}
			ctx, cancel := context.WithTimeout(c.t.Context(), confirmTimeout+time.Since(began))
			err := r.Read(ctx, func() {})
			if cancel(); err == nil && wanted(r.Status()) {
				return name
			}
		}
	}
	c.t.Fatalf("althingtest: %s after %v", otherwise, patience)
	return ""
}

// change makes a membership change at another member than the one it is about. It waits for members that have just
// been started.
func (c *Cluster[M]) change(about string, do func(*althing.Replica) error) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(pollPause) {
		at := c.awaitServing("no other member has a quorum", func(s althing.Status) bool { return s.Name != about })
		e, failed := errors.AsType[*althing.Error](do(c.members[at].replica))
		if !failed {
			return
		}
		if !e.Code.Retryable() || e.MaybeApplied || time.Now().After(deadline) {
			c.must(e)
		}
	}
}

type admission func(*althing.Replica, context.Context, althing.Member, ...althing.ChangeOption) error

func (c *Cluster[M]) admit(name string, how admission) {
	c.t.Helper()
	m := c.newMember(true)
	c.change(name, func(r *althing.Replica) error {
		added := althing.Member{Name: name, Address: addressOf(name), Key: publicOf(m.key)}
		return how(r, c.t.Context(), added, althing.SignedBy(c.operator))
	})
	c.members[name] = m
	c.Start(name)
	votes := func(m althing.MemberStatus) bool { return m.Name == name && m.Voter }
	c.awaitServing("member "+name+" has not caught up", func(s althing.Status) bool {
		return s.Name == name && slices.ContainsFunc(s.Members, votes)
	})
}
