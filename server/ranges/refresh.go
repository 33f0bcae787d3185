package ranges

import (
	"bytes"
	"time"
)

// refreshInterval is how often a node polls its links and disks, and its replicas too while it is busy. An idle node
// polls its replicas only for each report, because that takes time in proportion to their number.
const refreshInterval = 100 * time.Millisecond

// Refresh rereads the member's state: the meta group, and the leaders of its replicas.
func (n *Node) Refresh() {
	n.markBusy()
	n.refresh()
}

// markBusy has the replicas polled at every interval for a while.
func (n *Node) markBusy() { n.busyUntil = n.now + 2*n.ElectionTimeout }

// nextPoll returns the next multiple of refreshInterval, so that a host can align it with its other timers.
func (n *Node) nextPoll() time.Duration { return (n.now + refreshInterval).Truncate(refreshInterval) }

// poll is the periodic work.
func (n *Node) poll() {
	n.pollAt = n.nextPoll()
	if n.now < n.busyUntil || n.now >= n.placement.reportAt {
		n.refresh()
	} else if n.updateHealth() {
		n.Refresh()
	}
}

func (n *Node) refresh() {
	n.refreshAt, n.pollAt = never, n.nextPoll()
	was := n.meta.Directory
	n.meta = n.host.Home()
	n.learn(n.meta.Compacted)
	busy := n.updateHealth() || n.placement.health != healthy || was != n.meta.Directory || len(n.meta.Ending) > 0
	for i := range n.meta.Directory.Groups {
		r := &n.meta.Directory.Groups[i]
		rep, ok := n.host.Replica(r.Group)
		if route := n.route(r.Group); rep.Leader != route.seen {
			route.seen, busy = rep.Leader, true
			n.setLeader(route, rep.Leader)
		}
		n.lead(r, rep, ok && rep.Leader == n.Self)
		busy = busy || r.Moving || r.SplitTo != 0 || ok && (len(rep.Prepared) > 0 || rep.Bytes < 0)
	}
	waiting := n.awaitingDirectory
	n.awaitingDirectory = nil
	for _, t := range waiting {
		if was == n.meta.Directory && t.at > n.now {
			n.awaitingDirectory = append(n.awaitingDirectory, t)
		} else {
			t.do()
		}
	}
	n.runPlacement()
	if busy {
		n.markBusy()
	}
}

// isNews reports whether a report tells the placement driver anything that the last one of its group has not.
func (n *Node) isNews(r *Report, last *receivedReport) bool {
	return last.until <= n.now || r.Leader != last.Leader || r.LeaderEpoch != last.LeaderEpoch ||
		r.Epoch != last.Epoch || r.Settled != last.Settled || r.Compacted != last.Compacted || r.Bytes != last.Bytes ||
		r.Indivisible != last.Indivisible || !bytes.Equal(r.Middle, last.Middle) || !bytes.Equal(r.Busy, last.Busy)
}
