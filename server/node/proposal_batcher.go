package node

import (
	"time"

	"althing/process"
)

const (
	// fullBatch and fullBatchBytes are the sizes from which a larger batch saves little.
	fullBatch      = 8
	fullBatchBytes = 64 << 10
	// maxBatchDelay bounds the delay of a command where commits are slow.
	maxBatchDelay = 5 * time.Millisecond
	// maxBatchPause bounds how long a batcher keeps its target after waiting in vain. Clients that wait for their
	// replies before they send more lose at most one delay in this time.
	maxBatchPause = 500 * time.Millisecond
)

// A proposalBatcher holds back a leader's commands for a moment, so that several share one WAL sync and one round of
// messages. Below saturation, these would otherwise be paid for every request, and be most of its cost.
//
// The delay is at most twice the time that a commit takes, and the batcher waits only for as many commands as have
// recently arrived within it. So a low rate of requests is not delayed, and a single client hardly ever.
type proposalBatcher struct {
	held     []process.Request
	bytes    int
	deadline time.Duration // when held must be submitted; 0: nothing is held
	takenAt  time.Duration // of the last batch

	extra   int           // how many commands to wait for after the first
	raised  bool          // extra has just grown
	pause   time.Duration // doubles with each wait in vain, until a raise succeeds
	raiseAt time.Duration // extra does not grow before then

	gap        time.Duration // between two commands; a moving average
	commitTime time.Duration // likewise
	timedIndex uint64        // the last entry of the batch whose commit is being timed; 0: none
	timedAt    time.Duration
}

func (b *proposalBatcher) add(reqs []process.Request, now time.Duration) {
	if len(b.held) == 0 && len(reqs) > 0 {
		b.deadline = now + 2*b.commitTime
	}
	b.held = append(b.held, reqs...)
	for i := range reqs {
		b.bytes += len(reqs[i].Cmd)
	}
}

// due reports whether the batch is to be submitted now, and if so adapts the size of the next one.
func (b *proposalBatcher) due(now time.Duration) bool {
	switch n := len(b.held); {
	case n == 0:
		return false
	case n > b.extra || b.bytes >= fullBatchBytes:
		if b.raised {
			b.pause = 0
		}
		if b.raised = now+b.gap < b.deadline && now >= b.raiseAt && b.extra < fullBatch-1; b.raised {
			b.extra++
		}
		return true
	case now >= b.deadline:
		b.pause = min(max(2*b.pause, b.commitTime), maxBatchPause)
		b.extra, b.raised, b.raiseAt = n-1, false, now+b.pause
		return true
	}
	return false
}

// take returns the batch, which must not be empty. The caller keeps it.
func (b *proposalBatcher) take(now time.Duration) []process.Request {
	held := b.held
	b.gap += (min((now-b.takenAt)/time.Duration(len(held)), maxBatchPause) - b.gap) / 8
	b.held, b.bytes, b.deadline, b.takenAt = nil, 0, 0, now
	return held
}

// observe times the commit of one entry after the other, given the status of the process after each turn.
func (b *proposalBatcher) observe(s process.Status, now time.Duration) {
	if b.timedIndex != 0 && s.Commit >= min(b.timedIndex, s.Last) {
		b.commitTime += (min(now-b.timedAt, maxBatchDelay/2) - b.commitTime) / 8
		b.timedIndex = 0
	}
	if b.timedIndex == 0 && b.takenAt == now && s.Last > s.Commit {
		b.timedIndex, b.timedAt = s.Last, now
	}
}

// holdForBatch reports whether the batcher has taken reqs. If not, it has submitted all that must precede them.
func (g *Group) holdForBatch(reqs []process.Request) bool {
	commands, reads := true, true
	for i := range reqs {
		commands, reads = commands && reqs[i].Kind == process.Command, reads && reqs[i].Kind == process.Read
	}
	// Ranges and signing members have batching of their own.
	if commands && g.req.epoch != 0 && !g.dynamic && g.signer == nil {
		g.req.batch.add(reqs, g.now)
		return true
	}
	if !reads {
		g.submitBatch()
	}
	return false
}

// submitDueBatch ends the requests of a turn.
func (g *Group) submitDueBatch() {
	if g.req.batch.due(g.now) {
		g.submitBatch()
	}
	g.req.batch.observe(g.proc.Status(), g.now)
}

func (g *Group) submitBatch() {
	if b := &g.req.batch; len(b.held) > 0 {
		g.step(process.Input{Kind: process.Submit, Reqs: b.take(g.now)})
	}
}
