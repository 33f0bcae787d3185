package ranges

import "time"

const (
	// maxBatchDelay bounds how long writes wait for their node's batches in flight. Between distant members, or next to
	// a range that cannot commit, batches start at this interval.
	maxBatchDelay = 30 * time.Millisecond
	// fewJobs in flight delay no others, because the node has spare capacity.
	fewJobs = 8
)

// A batchScheduler makes all leaders on a node start their write batches together. The batches then share one timestamp
// request, one WAL flush per member and one packet per peer, like the writes of a single group.
type batchScheduler struct {
	batches roundLimiter
	jobs    int // in them
}

// ready reports whether batches of writes may begin. Beside many jobs in progress, they may when twice as many wait.
func (w *batchScheduler) ready(n *Node) bool {
	waiting := 0
	for _, l := range n.leading {
		waiting += len(l.queue)
	}
	return waiting > 0 && n.timestamps.fetches.ready(n) &&
		(w.jobs <= fewJobs || waiting >= 2*w.jobs || w.batches.ready(n))
}

func (w *batchScheduler) begin(n *Node, b *batch) {
	b.scheduled = true
	w.batches.beginFor(n, maxBatchDelay)
	w.jobs += len(b.jobs)
}

// end is called once for each batch that is applied or given up.
func (w *batchScheduler) end(b *batch) {
	if b.scheduled {
		w.batches.end()
		w.jobs -= len(b.jobs)
	}
}
