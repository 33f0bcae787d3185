package node

import (
	"context"
	"time"
)

// ScrubLog reads the WAL past the page cache, at about pace bytes per second, or at full speed if that is 0. The
// replicas have in memory all that they need of it, so the node repairs damage without its peers: it has them
// checkpoint, and deletes the damaged segments. That may end after ScrubLog has returned; see Hooks.LogRepaired.
func (n *Node) ScrubLog(ctx context.Context, pace int64) error {
	defer signal(n.scrubbed)
	return n.log.Scrub(ctx, pace)
}

func (n *Node) reportLogRepair(detail string) {
	if hook := n.o.Hooks.LogRepaired; hook != nil {
		hook(detail)
	} else {
		n.o.Log.Warn("repaired the write-ahead log: " + detail)
	}
}

// startLogRepair starts the goroutine that gets rid of damaged segments.
func (n *Node) startLogRepair() {
	// A repair that needs the peers is reported by the caller of DamagedAtOpen.
	report := true
	for _, d := range n.damagedAtOpen {
		report = report && d.ID == 0
	}
	n.done.Go(func() {
		for n.deleteCondemned(report) {
			report = true
			select {
			case <-n.scrubbed:
			case <-n.failed:
			case <-n.ctx.Done():
			}
		}
	})
}

// The pause between two requests for checkpoints grows, because a replica may have none until its peers return.
const (
	firstCheckpointPause = 20 * time.Millisecond
	lastCheckpointPause  = 2 * time.Second
)

// deleteCondemned asks for checkpoints until the WAL has no damaged segments. It returns false if the node has stopped.
func (n *Node) deleteCondemned(report bool) bool {
	cause := ""
	for pause := firstCheckpointPause; n.ctx.Err() == nil && n.Err() == nil; pause = min(2*pause, lastCheckpointPause) {
		d := n.log.Condemned()
		if d.Segments == 0 {
			if cause != "" && report {
				n.reportLogRepair(cause + "; checkpoints have replaced the segment")
			}
			return true
		}
		cause = d.Cause
		n.onCrowded(d.Groups)
		select {
		case <-time.After(pause):
		case <-n.failed:
		case <-n.ctx.Done():
		}
	}
	return false
}
