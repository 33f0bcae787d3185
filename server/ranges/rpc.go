package ranges

import (
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
)

// A call is a request of this node. It is sent until the leader of its group answers, or its time is over.
type call struct {
	request
	until time.Duration
	done  func(*kv.Result)

	to    process.ID
	due   time.Duration // when it is sent again
	tries int           // since it last waited
	hops  int           // refusals since it last waited
}

// urgent reports whether a call is open, and is not a long poll that has been sent.
func (c *call) urgent() bool { return c != nil && (c.kind != askPassed || c.to == 0) }

// A callWindow holds the open calls of one kind to one group, by sequence number.
type callWindow struct {
	done  uint64  // all up to this one are over
	calls []*call // from done+1 on; nil: over
}

// next returns the number of the next call.
func (l *callWindow) next() uint64 { return l.done + uint64(len(l.calls)) + 1 }

// A route is the way to the leader of a group.
type route struct {
	group  uint32
	target process.ID // the likely leader
	seen   process.ID // the leader that the replica here knows; 0: none
	// nextTransferAt is the earliest time of the next transfer; see Node.transferLeadership.
	nextTransferAt time.Duration
	// Writes are numbered by themselves, so that the session of this node has no gaps.
	writes, others callWindow

	queries []query         // wait for Flush
	closed  closedTimestamp // the highest that a leader has told
}

const (
	// retryInterval is how often open calls are looked at. A refused call waits as long.
	retryInterval = 20 * time.Millisecond
	// maxHops bounds the members that a call is sent on to without a pause.
	maxHops = 2
)

func (n *Node) knownRoute(group uint32) *route {
	if i := int64(group) - SequencerGroup; i >= 0 && i < int64(len(n.routes)) {
		return n.routes[i]
	}
	return nil
}

// route returns the route to a group. Groups are numbered without gaps, and none ever ends.
func (n *Node) route(group uint32) *route {
	for n.knownRoute(group) == nil {
		n.routes = append(n.routes, &route{group: SequencerGroup + uint32(len(n.routes))})
		n.leaders = append(n.leaders, nil)
	}
	return n.knownRoute(group)
}

func (r *route) window(k kind) *callWindow {
	if k == askWrite {
		return &r.writes
	}
	return &r.others
}

// firstID is added to the numbers of calls, so that a reply to an earlier incarnation is none to this one.
func (n *Node) firstID() uint64 { return n.Incarnation >> 16 }

// ask makes a call. Without an answer in time, the result has ErrTimeout.
func (n *Node) ask(r request, until time.Duration, done func(*kv.Result)) {
	route := n.route(r.group)
	l := route.window(r.kind)
	r.id = n.firstID() + l.next()
	c := &call{request: r, until: until, done: done}
	l.calls = append(l.calls, c)
	if !n.reaches(route.target) {
		route.target = n.candidate(r.group, route.target)
	}
	n.send(c, route.target)
	n.scheduleRetry()
}

// step calls with a command that needs no number.
func (n *Node) step(group uint32, c kv.Command, until time.Duration, done func(*kv.Result)) {
	n.ask(request{kind: askStep, group: group, command: kv.Encode(c)}, until, done)
}

func (n *Node) send(c *call, to process.ID) {
	if c.to = to; to == 0 {
		c.due = n.now
		return
	}
	c.due = n.now + n.ElectionTimeout<<min(c.tries/2, 2) // every other try only asks who leads
	c.tries++
	p := n.packet(to)
	p.requests = append(p.requests, c.request)
	p.bytes += len(c.command)
}

// candidate returns a member with a replica of a group that can be reached, the next after one that did not answer;
// 0 if there is none.
func (n *Node) candidate(group uint32, after process.ID) process.ID {
	r := n.meta.Directory.Group(group)
	if r == nil {
		return 0
	}
	if after == 0 && n.reaches(r.Leader) {
		return r.Leader
	}
	ids := slices.Concat(r.Replicas, r.Leaving)
	at := slices.Index(ids, r.On(after))
	for i := range ids {
		if node := NodeOf(ids[(at+1+i)%len(ids)]); n.reaches(node) {
			return node
		}
	}
	return 0
}

// setLeader records the leader of a group, and redirects the calls that went elsewhere.
func (n *Node) setLeader(r *route, leader process.ID) {
	if leader == 0 || leader == r.target {
		return
	}
	r.target = leader
	for _, c := range slices.Concat(r.writes.calls, r.others.calls) {
		if c != nil && c.to != leader {
			n.send(c, leader)
		}
	}
}

func (n *Node) onReply(from process.ID, r *reply) {
	route := n.knownRoute(r.group)
	if route == nil {
		return
	}
	l := route.window(r.kind)
	i := r.id - n.firstID() - l.done - 1
	if i >= uint64(len(l.calls)) || l.calls[i] == nil || l.calls[i].kind != r.kind {
		return
	}
	c := l.calls[i]
	switch {
	case !r.refused:
		l.end(int(i))
		n.setLeader(route, from)
		c.done(&r.result)
	case from != c.to: // it was sent elsewhere since
	case n.reaches(r.leader) && c.hops < maxHops:
		if c.hops++; route.target == from {
			route.target = r.leader
		}
		n.send(c, r.leader)
	default:
		c.due, c.tries, c.hops = n.now, 0, 0
		n.scheduleRetry()
	}
}

func (l *callWindow) end(i int) {
	l.calls[i] = nil
	for len(l.calls) > 0 && l.calls[0] == nil {
		l.calls, l.done = l.calls[1:], l.done+1
	}
}

func (n *Node) scheduleRetry() {
	if !n.retryScheduled {
		n.retryScheduled = true
		n.after(retryInterval, func() { n.retryScheduled = false; n.retryCalls() })
	}
}

// scheduleLazyRetry is scheduleRetry for long polls. An idle node always has one open, and should not wake up for it.
func (n *Node) scheduleLazyRetry() {
	if !n.lazyRetryScheduled {
		n.lazyRetryScheduled = true
		n.after(n.nextPoll()-n.now, func() { n.lazyRetryScheduled = false; n.retryCalls() })
	}
}

// retryCalls fails the calls that have timed out, and tries another member for those that are due.
func (n *Node) retryCalls() {
	var over []*call
	for _, r := range n.routes {
		for _, l := range [...]*callWindow{&r.writes, &r.others} {
			checked, reached := process.ID(0), false
			for i, c := range l.calls {
				if c == nil {
					continue
				}
				if c.to != checked {
					checked, reached = c.to, n.reaches(c.to)
				}
				switch {
				case c.until <= n.now:
					over, l.calls[i] = append(over, c), nil
				case c.due <= n.now || !reached:
					n.send(c, n.candidate(r.group, c.to))
				}
			}
			if len(l.calls) > 0 && l.calls[0] == nil {
				l.end(0)
			}
			if slices.ContainsFunc(l.calls, (*call).urgent) {
				n.scheduleRetry()
			} else if len(l.calls) > 0 {
				n.scheduleLazyRetry()
			}
		}
	}
	for _, c := range over {
		c.done(&kv.Result{Err: ErrTimeout})
	}
}
