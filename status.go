package althing

import (
	"slices"
	"time"
)

// Status is a member's view of itself and its cluster.
type Status struct {
	Name     string
	Protocol Protocol
	Leadership
	// Committed and Applied are positions in the log, which also has entries of the replicas themselves.
	Committed, Applied uint64
	Members            []MemberStatus // in the order in which they were added

	// Quorum means that this member hears from a quorum. CatchingUp is set from a start or a loss of the quorum until
	// the member has applied everything that was committed.
	Quorum, CatchingUp bool
	// Diverged names the members whose last digest differed from this member's; see [Digester].
	Diverged []string

	// Keys counts the remembered idempotency keys, and KeyBytes their share of [Config.KeyCapacity].
	Keys     int
	KeyBytes uint64

	// Stalled means that a write or a call of Apply has been pending for seconds. Degraded means that this member is
	// much slower than the others, and avoids leading.
	Stalled, Degraded bool
	// Repairs counts the repairs of corrupted data since Open. Unrepaired says what the unfinished ones wait for.
	Repairs    uint64
	Unrepaired []string
}

// A MemberStatus is a member as another one sees it.
type MemberStatus struct {
	Member
	Voter     bool // false while a new member catches up
	Reachable bool
}

// Status returns this member's view. It asks no other member.
func (r *Replica) Status() Status {
	h := r.h
	now, disk := h.store.Summary(), h.stalls.Verdict()
	st, _ := h.Group.Status()
	s := Status{Name: h.config.Name, Protocol: h.config.Protocol, Committed: max(st.Commit, now.Index),
		Applied: now.Index, Quorum: h.isQuorum(h.voters(), h.reachable), CatchingUp: r.health.healing(),
		Diverged: r.digests.diverged(), Keys: now.Keys, KeyBytes: now.KeyBytes, Stalled: disk.Stalled,
		Degraded: disk.Degraded}
	s.Leadership, _ = r.leadership.current()
	s.Repairs, s.Unrepaired = r.repairs.status()
	for _, m := range now.Members {
		member := MemberStatus{Member{Name: m.Name, Address: m.Address}, now.Group.Votes(m.Replica),
			h.reachable(m.Replica)}
		if h.byzantine {
			member.Key = slices.Clone(m.Key[:])
		}
		s.Members = append(s.Members, member)
	}
	return s
}

// Metrics receives the measurements of a replica. Package althingprom exports them to Prometheus.
type Metrics interface {
	// Watch is called once by Open, with the replica's Status method.
	Watch(status func() Status)
	// Request is called concurrently, after each request. op is "do", "read", "read_stale", "members", "transfer" or
	// "backup". code is empty after a success.
	Request(op string, took time.Duration, code Code)
}
