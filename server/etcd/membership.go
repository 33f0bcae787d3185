package etcd

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/process"
	"althing/quorum"
	"althing/server/kv"
	"althing/server/node"
)

// A membership carries out the membership changes that the leader plans, one at a time. Only the leader knows which
// members are healthy, and each change is checked against the state after the previous one.
type membership struct {
	*replica
	trust  Trust
	leader *leaderMonitor

	changing sync.Mutex
}

// A changePlan edits the group of a roster, and returns the matching change of the member records.
type changePlan func(*roster) (kv.MemberChange, error)

// change plans a change against the current roster, and proposes it. While the protocol is busy with another change,
// it plans again.
func (m *membership) change(ctx context.Context, epoch uint64, plan changePlan) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	for {
		// The plan must see every change that was acknowledged.
		if err := m.trust.ConfirmEpoch(ctx, epoch); err != nil {
			return err
		}
		ro := m.roster()
		c, err := plan(ro)
		if err != nil {
			return err
		}
		v, err := m.Group.DoChange(ctx, ro.index, kv.EncodeMembers(ro.group, c))
		if err == nil {
			if r, ok := v.(*kv.Result); ok {
				err = r.Err
			}
			return clientError(ctx, err)
		}
		var refused *node.RefusedError
		if !errors.As(err, &refused) || refused.Why != process.Changing || !pause(ctx, forwardPause) {
			return clientError(ctx, err)
		}
	}
}

// roster returns the current members and group.
func (m *membership) roster() *roster {
	state := m.Store.State()
	st, _ := m.Group.Status()
	ro := &roster{
		members: m.Store.Members(), group: state.Group.Clone(), last: m.Store.LastReplica(),
		progress: m.Group.Progress(), healthyWithin: m.Election, commit: st.Commit, index: state.Index,
	}
	voters := len(ro.group.Voters)
	ro.stable = m.CalmBeforeChange == 0 || voters == 1 ||
		m.leader.stableFor() >= m.CalmBeforeChange && ro.healthyVoters() >= quorum.Majority(voters+1)
	return ro
}

// A roster is the leader's view of the members. Plans edit its group into the desired one.
type roster struct {
	members       []kv.Member // sorted by Replica
	group         process.Group
	index         uint64     // of the state that group is from
	last          process.ID // the highest replica ID ever used
	progress      []process.Progress
	healthyWithin time.Duration // how recently a healthy member was heard from
	commit        uint64        // index of the last committed entry
	stable        bool          // Limits.CalmBeforeChange allows a change
}

func (ro *roster) find(id uint64) *kv.Member {
	for i := range ro.members {
		if ro.members[i].ID == id {
			return &ro.members[i]
		}
	}
	return nil
}

// hasURL reports whether any member except one has one of urls.
func (ro *roster) hasURL(urls []string, except uint64) bool {
	taken := func(u string) bool { return slices.Contains(urls, u) }
	return slices.ContainsFunc(ro.members, func(m kv.Member) bool {
		return m.ID != except && slices.ContainsFunc(m.PeerURLs, taken)
	})
}

// voters counts the voters of the group, and those of them that have started.
func (ro *roster) voters() (all, started int) {
	for i := range ro.members {
		if m := &ro.members[i]; ro.group.Votes(process.ID(m.Replica)) {
			all++
			if m.Name != "" {
				started++
			}
		}
	}
	return all, started
}

// isHealthy reports whether the leader has heard from a replica recently. The leader's clock is not available here, but
// it must just have heard from some replica, or it would no longer lead.
func (ro *roster) isHealthy(id process.ID) bool {
	var now time.Duration
	for _, p := range ro.progress {
		now = max(now, p.Heard)
	}
	for _, p := range ro.progress {
		if p.ID == id {
			return p.Heard > 0 && now-p.Heard < ro.healthyWithin
		}
	}
	return true // It is the leader itself.
}

// healthyVoters counts the healthy voters, including the leader.
func (ro *roster) healthyVoters() (n int) {
	for _, id := range ro.group.Voters {
		if ro.isHealthy(id) {
			n++
		}
	}
	return n
}

// mayAdd returns an error if no member may be added now. Quorums are not at risk, because a new member is in none
// before it has started and caught up.
func (ro *roster) mayAdd(learner bool, most int) error {
	learners, waiting := 0, 0
	for i := range ro.members {
		switch m := &ro.members[i]; {
		case m.Learner:
			learners++
		case !ro.group.Votes(process.ID(m.Replica)):
			waiting++
		}
	}
	switch {
	case !ro.stable:
		return rpctypes.ErrGRPCUnhealthy
	case learner && learners >= most:
		return rpctypes.ErrGRPCTooManyLearners
	case !learner && waiting >= maxWaiting:
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	return nil
}

// mayRemove returns an error if the members without m would lack a healthy quorum.
func (ro *roster) mayRemove(m *kv.Member) error {
	if !ro.group.Votes(process.ID(m.Replica)) {
		return nil // It is in no quorum.
	}
	all, started := ro.voters()
	if m.Name != "" {
		started--
	}
	if left := quorum.Majority(all - 1); started < left {
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	if !ro.isHealthy(process.ID(m.Replica)) {
		return nil // No quorum depends on a member that is already down.
	}
	if !ro.stable || ro.healthyVoters()-1 < quorum.Majority(len(ro.group.Voters)-1) {
		return rpctypes.ErrGRPCUnhealthy
	}
	return nil
}

// mayPromote returns an error if m may not vote yet. The protocol checks that it has caught up, but it may have stopped
// since.
func (ro *roster) mayPromote(m *kv.Member) error {
	if !ro.isHealthy(process.ID(m.Replica)) {
		return rpctypes.ErrGRPCLearnerNotReady
	}
	return nil
}

// maxReplica is the highest replica ID.
const maxReplica = 1<<16 - 1

// add puts a new member into the group.
func (ro *roster) add(urls []string, learner bool) (*kv.Member, error) {
	if ro.last == maxReplica {
		return nil, rpctypes.ErrGRPCMemberExist // All 65,535 replica IDs have been used.
	}
	replica := ro.last + 1
	m := &kv.Member{Replica: uint16(replica), PeerURLs: urls, Learner: learner}
	for m.ID == 0 || ro.find(m.ID) != nil {
		// The low bits are the replica ID, which a joining member learns from the member list.
		m.ID = rand.Uint64()<<16 | uint64(replica)
	}
	// The new ID is the highest, so the list stays sorted. Even a voter starts as a learner: see step.
	ro.group.Learners = append(ro.group.Learners, replica)
	return m, nil
}

func (ro *roster) remove(id process.ID) {
	is := func(other process.ID) bool { return other == id }
	ro.group.Voters = slices.DeleteFunc(ro.group.Voters, is)
	ro.group.Learners = slices.DeleteFunc(ro.group.Learners, is)
}

func (ro *roster) promote(id process.ID) {
	ro.remove(id)
	ro.group.Voters = append(ro.group.Voters, id)
	slices.Sort(ro.group.Voters)
}
