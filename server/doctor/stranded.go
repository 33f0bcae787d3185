package doctor

import (
	"fmt"
	"slices"
)

// changes says which changes of the configuration a member has applied. Both numbers only grow; 0 is unknown.
type changes struct {
	Era         uint64 `json:"era"`
	LastReplica uint64 `json:"lastReplica"`
}

// checkStranded finds a member of a Byzantine fault-tolerant cluster that has missed changes. It believes only f+1 of
// the members that it knows, so it never catches up once too many of those have left.
func checkStranded(c *Cluster, m *Member) []Finding {
	if !c.mode().HasByzantineQuorums() {
		return nil
	}
	era := c.witnessed(func(o *Member) uint64 { return o.changes.Era })
	last := c.witnessed(func(o *Member) uint64 { return o.changes.LastReplica })
	var text string
	switch own := m.changes; {
	case own.Era > 0 && own.Era < era:
		text = fmt.Sprintf("is in era %d, and the consortium in era %d", own.Era, era)
	case own.LastReplica > 0 && own.LastReplica < last:
		text = fmt.Sprintf("has missed the admission of %d of the members", last-own.LastReplica)
	default:
		return nil
	}
	return []Finding{m.finds(Warning, "stranded", "It cannot catch up if too few of the members that it knows remain. "+
		"If this lasts and `althing why "+m.URL+"` shows no progress, stop it and "+c.lostData(m)+".",
		"%s %s: it serves stale data, and counts as a failed member", m.Name, text)}
}

// witnessed returns the highest value that f+1 members have reached, so that no Byzantine member can inflate it.
func (c *Cluster) witnessed(value func(*Member) uint64) uint64 {
	var all []uint64
	for _, m := range c.answering() {
		all = append(all, value(m))
	}
	slices.Sort(all)
	if i := len(all) - 1 - c.spare(len(c.Members)); i >= 0 {
		return all[i]
	}
	return 0
}
