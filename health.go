package althing

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"althing/process"
)

// health tracks whether this member can serve requests, and why not.
type health struct {
	*host
	// ready means that a request has somewhere to go. Requests wait for it, so that most failures during an outage are
	// certain to have had no effect.
	ready       atomic.Bool
	readyChange signal
	// outages counts the checks that found no quorum. The member has caught up once a read barrier that started after
	// the last of them has succeeded; caughtUp is then outages plus 1.
	outages, caughtUp atomic.Uint64
	probing           atomic.Bool
}

func (m *health) healing() bool { return m.caughtUp.Load() != m.outages.Load()+1 }

func (m *health) run(ctx context.Context) {
	ticks, stop := m.config.env.Clock.Tick(m.config.heartbeat() / 2)
	defer stop()
	for {
		changed := m.changed.next()
		m.check()
		select {
		case <-ticks:
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (m *health) check() {
	st, _ := m.Group.Status()
	s, voters := m.store.Summary(), m.voters()
	// A Byzantine fault-tolerant group needs a removed member until the next group has begun.
	if s.Removed(m.ID) && !m.byzantine || st.Role == process.Removed {
		m.life.Fail(ErrRemoved)
	}
	ready := st.Leader != 0
	if m.byzantine { // Its requests go to all members, whoever leads.
		ready = m.isQuorum(voters, func(id process.ID) bool { return id == m.ID || m.Node.Connected(id) })
	}
	if m.ready.Swap(ready) != ready {
		m.readyChange.fire()
	}
	if !m.isQuorum(voters, m.reachable) && (m.byzantine || !m.reachable(st.Leader) || st.Leader == m.ID) {
		m.outages.Add(1)
	} else if ready && m.healing() && !m.probing.Swap(true) {
		outages := m.outages.Load()
		m.Group.ReadIndex(func(err error) {
			if err == nil {
				m.caughtUp.Store(outages + 1)
			}
			m.probing.Store(false)
		})
	}
}

// explain returns the error of a request that has not completed in time. otherwise is its code in a healthy cluster.
func (m *health) explain(cause error, otherwise Code) *Error {
	if err := m.life.Err(); err != nil {
		return permanent(err)
	}
	e := &Error{Code: otherwise, Cause: cause}
	switch st, _ := m.Group.Status(); {
	case errors.Is(cause, context.Canceled) && m.ready.Load():
	case !m.isQuorum(m.voters(), m.reachable):
		e.Code, e.Cause = ErrQuorumUnreachable, m.withRejection(cause)
	case st.Leader == 0 && m.store.Summary().Index > 0:
		e.Code = ErrLeaderNotFound
	case m.healing():
		e.Code = ErrPartitionHealing
	}
	return e
}

// withRejection adds the reason of one peer that runs but does not accept this member, since waiting will not help.
func (m *health) withRejection(cause error) error {
	for _, p := range m.Node.Peers() {
		if p.Rejection != "" && !p.Connected {
			return fmt.Errorf("%w; the connection to member %s fails: %s. All founders need the same Peers, Cluster, "+
				"Protocol, TLS authority and backup, and a later member needs Join. Except for TLS, these count only "+
				"at the first start: to correct a member that has never taken part, delete its directory", cause,
				m.nameOf(p.ID), p.Rejection)
		}
	}
	return cause
}
