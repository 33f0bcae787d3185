package doctor

import (
	"strings"

	"althing/quorum"
	"althing/server/capability"
)

// Habits are the ways in which a protocol differs from one with a stable leader and majority quorums. A symptom of a
// fault in the latter may be normal operation in the former.
type Habits struct {
	Rotates bool // The leader rotates.
	Mines   bool // There is no leader, and any two members make progress.
}

var habits = map[string]Habits{
	"hotstuff":   {Rotates: true},
	"tendermint": {Rotates: true},
	"pnyx":       {Rotates: true},
	"nakamoto":   {Mines: true},
}

// HabitsOf returns those of a protocol.
func HabitsOf(protocol string) Habits { return habits[protocol] }

// mode returns the cluster's row of the capability matrix.
func (c *Cluster) mode() capability.Mode {
	if c.isOpen() {
		return capability.OpenNetwork()
	}
	sharded := false
	for _, m := range c.answering() {
		sharded = sharded || m.value("althing_ranges") > 0
	}
	return capability.Of(c.protocol(), sharded)
}

// target describes a member for advice, with the URL of another one that answers. Nil is the cluster.
func (c *Cluster) target(m *Member) (t capability.Target) {
	if m != nil && !strings.Contains(m.Name, "://") { // A URL stands for a name that nobody knows.
		t.Member = m.Name
	}
	for _, o := range c.answering() {
		if o != m {
			t.Endpoint = o.URL
			break
		}
	}
	return t
}

// lostData says what to do about a member whose data are lost.
func (c *Cluster) lostData(m *Member) string {
	if len(c.Members) == 1 {
		return c.mode().LostAll()
	}
	return c.mode().LostData(c.target(m))
}

// Needed returns how many voters must be up for writes, if their protocol tolerates f faults. A Byzantine quorum can be
// less than all but f: six members tolerate one Byzantine fault, but continue after two crashes.
func Needed(protocol string, voters, f int) int {
	if capability.Of(protocol, false).HasByzantineQuorums() {
		if q, err := quorum.ByzantineSize(voters, f); err == nil {
			return q
		}
	}
	return voters - f
}

// spare returns how many faults n members tolerate, of the kind for which their protocol is made.
func (c *Cluster) spare(n int) int {
	if HabitsOf(c.protocol()).Mines {
		return max(n-2, 0)
	}
	return c.Survives(c.protocol(), n)
}
