package ranges

import "time"

// maxRoundDelay bounds how long a request waits for the previous round. Nearby members answer sooner, so rounds run
// back to back and are widely shared. Between distant members, nothing waits for two round trips.
const maxRoundDelay = 10 * time.Millisecond

// A roundLimiter paces an operation that serves all its waiters at once: a timestamp request, a leadership confirmation
// or a set of write batches.
type roundLimiter struct {
	open  int
	next  time.Duration // from then on another may begin although some are open
	woken bool          // the node has a timer for then
}

// ready reports whether a round may begin. If not, the node is flushed again when one may.
func (r *roundLimiter) ready(n *Node) bool {
	if r.open == 0 || n.now >= r.next {
		return true
	}
	if !r.woken {
		r.woken = true
		n.after(r.next-n.now, func() { r.woken = false })
	}
	return false
}

func (r *roundLimiter) begin(n *Node) { r.beginFor(n, maxRoundDelay) }

// beginFor begins a round that the next one waits for at most so long.
func (r *roundLimiter) beginFor(n *Node, d time.Duration) { r.open, r.next = r.open+1, n.now+d }

func (r *roundLimiter) end() { r.open-- }
