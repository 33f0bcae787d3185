package etcd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
)

const (
	// maxWaiting bounds the voters that were added and do not vote yet, because each is sent the whole log. It lets a
	// cluster of one grow to seven.
	maxWaiting = 6
	// maxLag is how many entries a member may lack when it is promoted. From then on, commits may have to wait for it.
	maxLag = 1000
	// promotionInterval is how often the leader checks. It is short, because an operator who adds a member and then
	// stops another relies on the new one's vote.
	promotionInterval = 100 * time.Millisecond
)

// A step is one difference between the group and the member records. A new voter
// joins the group as a learner; otherwise a member that never starts would count in
// every quorum. The leader makes it a voter when it has caught up. The remaining
// steps follow from the log alone, so the next leader continues with them.
type step struct {
	kind   stepKind
	member uint64
}

type stepKind uint8

const (
	noStep         stepKind = iota
	promoteReplica          // The record says voter, but the replica is a learner.
	markVoter               // The record says learner, but the replica votes.
	dropRecord              // The replica is not in the group.
)

// nextStep returns the first step that can be made now.
func (ro *roster) nextStep() step {
	for i := range ro.members {
		m := &ro.members[i]
		id := process.ID(m.Replica)
		switch votes := ro.group.Votes(id); {
		case !ro.group.Has(id):
			return step{dropRecord, m.ID}
		case m.Learner && votes:
			return step{markVoter, m.ID}
		case !m.Learner && !votes && ro.caughtUp(id):
			return step{promoteReplica, m.ID}
		}
	}
	return step{}
}

// plan is the changePlan of a step.
func (ro *roster) plan(s step) (c kv.MemberChange) {
	m := ro.find(s.member)
	switch s.kind {
	case promoteReplica:
		ro.promote(process.ID(m.Replica))
	case markVoter:
		m.Learner = false
		c.Upsert = m
	case dropRecord:
		c.Remove = m.ID
	}
	return c
}

// caughtUp reports whether a learner is healthy and has nearly all of the log.
func (ro *roster) caughtUp(id process.ID) bool {
	i := slices.IndexFunc(ro.progress, func(p process.Progress) bool { return p.ID == id })
	return i >= 0 && ro.isHealthy(id) && ro.progress[i].Match > 0 && ro.progress[i].Match+maxLag >= ro.commit
}

// A learnerPromoter changes the group until it matches the member records, while this member leads.
type learnerPromoter struct {
	*replica
	membership *membership
}

func (p *learnerPromoter) run() {
	var last step
	for pause(p.life, promotionInterval) {
		epoch, ok := p.leading()
		if !ok || p.Admits {
			last = step{}
			continue
		}
		next := p.membership.roster().nextStep()
		// The records and the group are not read atomically, so a record without a replica must be seen twice.
		if next.kind != noStep && (next.kind != dropRecord || next == last) {
			p.makeStep(epoch, next)
		}
		last = next
	}
}

func (p *learnerPromoter) makeStep(epoch uint64, next step) {
	ctx, cancel := context.WithTimeout(p.life, p.timeout())
	defer cancel()
	made := false
	err := p.membership.change(ctx, epoch, func(ro *roster) (kv.MemberChange, error) {
		if made = ro.nextStep() == next; !made {
			return kv.MemberChange{}, errOvertaken
		}
		return ro.plan(next), nil
	})
	switch {
	case err == nil:
		p.Log.Info([...]string{
			promoteReplica: "the member has caught up and is now a voter",
			markVoter:      "the member list now shows the member as a voter",
			dropRecord:     "removed the member from the member list, because it is not in the group",
		}[next.kind], "member", fmt.Sprintf("%x", next.member))
	case made && p.life.Err() == nil:
		p.Log.Warn("could not yet apply the member list to the group: retrying",
			"member", fmt.Sprintf("%x", next.member), "error", err, "pause", promotionInterval)
	}
}
