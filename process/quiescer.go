package process

import "time"

// A Quiescer is a Process whose host may suspend its timers while its group is idle, and watch the liveness of the
// other hosts instead. A suspended timer is only a late one, so this cannot affect safety.
type Quiescer interface {
	Process

	// Idle reports whether nothing but heartbeats is left to exchange. If so, it appends the replicas that this one
	// exchanges them with: the followers of a leader, or the leader of a follower.
	Idle(b []ID) (peers []ID, idle bool)

	// Resume stands for the heartbeats that were left out: a peer that Idle has named was still idle and reachable at
	// the given time. The host calls it before the first Step after a suspension, once for each peer, and runs the
	// effects in out. The times are monotonic, like Input.Now. Resume must not confirm a read or extend a lease.
	Resume(peer ID, heard time.Duration, out *Output)
}
