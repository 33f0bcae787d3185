package kv

import (
	"encoding/binary"
	"math"
)

// MaxRevision is the highest revision that a store can be raised or restored to. It leaves half of all numbers for
// later writes.
const MaxRevision = math.MaxInt64 / 2

// Raise moves the store to a revision that no write has made, and compacts it there. Clients that come from another
// cluster then never see a revision twice, and their watches end with ErrCompacted instead of waiting. It changes
// nothing if the store has already reached the revision.
type Raise struct{ Revision int64 }

func (c *Raise) append(b []byte) []byte { return binary.AppendVarint(append(b, tagRaise), c.Revision) }

// apply keeps the invariant of the event log: above the compaction, every revision has a change.
func (c *Raise) apply(m *meta) {
	if c.Revision > m.rev {
		m.rev, m.compacted = c.Revision, c.Revision
	}
}

// raises reports whether a command is a Raise, in a user's name or not.
func raises(c Command) bool {
	if as, named := c.(*As); named {
		c = as.Command
	}
	_, ok := c.(*Raise)
	return ok
}
