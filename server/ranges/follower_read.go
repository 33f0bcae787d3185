package ranges

import (
	"errors"
	"time"

	"althing/server/kv"
)

const (
	// minFollowerQueries to one range at one moment share a question to its leader, and are then answered by this
	// member's replica. Fewer go to the leader themselves: a replica that is behind would cost them another round trip.
	minFollowerQueries = 8
	// maxFollowerLag is how many entries a replica may lack for queries to wait for it.
	maxFollowerLag = 256
)

// A closedTimestamp is a leader's guarantee that a replica which has applied index is closed up to through.
type closedTimestamp struct {
	through int64
	index   uint64
}

// A query is a read of one range by this gateway.
type query struct {
	*kv.Query
	until time.Duration
	done  func(*kv.Answer, error)
}

// query reads a range, at this member if its replica is known to be closed, and otherwise at the leader.
func (n *Node) query(group uint32, q query) {
	r := n.route(group)
	if len(r.queries) == 0 {
		n.queried = append(n.queried, r)
	}
	r.queries = append(r.queries, q)
}

// beginQueries begins the queries that wait. It reports whether there were any.
func (n *Node) beginQueries() bool {
	routes := n.queried
	n.queried = nil
	for _, r := range routes {
		qs := r.queries
		r.queries = nil
		rep, held := n.host.Replica(r.group)
		if held && rep.Index >= r.closed.index {
			qs = n.readLocally(r, qs, r.closed.through)
		}
		if held && len(qs) >= minFollowerQueries {
			n.closeAndReadLocally(r, qs)
		} else {
			n.askLeader(r, qs...)
		}
	}
	return len(routes) > 0
}

// readLocally serves the queries up to a revision from this member's replica, and returns the others.
func (n *Node) readLocally(r *route, qs []query, through int64) (later []query) {
	later = qs[:0]
	for _, q := range qs {
		if q.At > through {
			later = append(later, q)
		} else if a, ok := n.host.ReadCached(r.group, q.Query); ok {
			q.done(a, nil)
		} else {
			n.host.Query(r.group, q.Query, func(a *kv.Answer, err error) {
				if errors.Is(err, kv.ErrLocked) || errors.Is(err, kv.ErrClosed) { // only a leader waits for a lock
					n.askLeader(r, q)
				} else {
					q.done(a, err)
				}
			})
		}
	}
	return later
}

// askLeader sends queries to the leader, and keeps the closed timestamp that comes with each answer.
func (n *Node) askLeader(r *route, qs ...query) {
	for _, q := range qs {
		n.ask(request{kind: askQuery, group: r.group, query: q.Query}, q.until, func(result *kv.Result) {
			a, ok := result.Reply.(*kv.Answer)
			if result.Index > 0 && q.At > r.closed.through {
				r.closed = closedTimestamp{q.At, result.Index}
			}
			if !ok && result.Err == nil {
				result.Err = kv.ErrCommand
			}
			q.done(a, result.Err)
		})
	}
}

// closeAndReadLocally asks the leader to close the range for all queries, and serves them locally once this member's
// replica has caught up. They go to the leader if that fails or takes too long.
func (n *Node) closeAndReadLocally(r *route, qs []query) {
	nothing := &kv.Query{Kind: kv.QueryEvents, From: kv.NoLimit} // no lock and no disk holds it up
	for _, q := range qs {
		nothing.At = max(nothing.At, q.At)
	}
	giveUp := func() {
		n.askLeader(r, qs...)
		qs = nil
	}
	n.askLeader(r, query{nothing, n.now + n.ElectionTimeout, func(*kv.Answer, error) {
		c := r.closed
		finish := func(error) {
			if rep, _ := n.host.Replica(r.group); rep.Index >= c.index {
				qs = n.readLocally(r, qs, c.through)
			}
			giveUp()
		}
		rep, _ := n.host.Replica(r.group)
		if c.through < nothing.At || rep.Index >= c.index || rep.Index+maxFollowerLag < c.index {
			finish(nil)
			return
		}
		n.after(n.ElectionTimeout/4, giveUp)
		n.host.ReadIndex(r.group, finish)
	}})
}
