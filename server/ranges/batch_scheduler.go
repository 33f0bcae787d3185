package ranges

import "time"

const (
	// maxBatchDelay is how long writes wait at most for the batches that are under way at their node. Between distant
	// members, or beside a range that cannot commit, waves follow each other at this distance.
	maxBatchDelay = 30 * time.Millisecond
	// fewJobs under way hold up no others: the node has time to spare.
	fewJobs = 8
)

// batchScheduler has all leaders of a node begin their batches of writes together. These then share one fetch, one flush of each
// log and one packet to each member, as the writes of a single group do.
type batchScheduler struct {
	batches roundLimiter
	jobs    int // in them
}

// ready reports whether batches of writes may begin. Beside many jobs under way, they may when twice as many wait.
func (w *batchScheduler) ready(n *Node) bool {
	waiting := 0
	for _, l := range n.leading {
		waiting += len(l.queue)
	}
	return waiting > 0 && n.timestamps.fetches.ready(n) && (w.jobs <= fewJobs || waiting >= 2*w.jobs || w.batches.ready(n))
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
