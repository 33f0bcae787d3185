package ranges

import "time"

const (
	// waveEvery is how long writes wait at most for the batches that are under way at their node. Between distant
	// members, or beside a range that cannot commit, waves follow each other at this distance.
	waveEvery = 30 * time.Millisecond
	// fewJobs under way hold up no others: the node has time to spare.
	fewJobs = 8
)

// waves has all leaders of a node begin their batches of writes together. These then share one fetch, one flush of each
// log and one packet to each member, as the writes of a single group do.
type waves struct {
	batches rounds
	jobs    int // in them
}

// ready reports whether batches of writes may begin. Beside many jobs under way, they may when twice as many wait.
func (w *waves) ready(n *Node) bool {
	waiting := 0
	for _, l := range n.leading {
		waiting += len(l.queue)
	}
	return waiting > 0 && n.order.fetches.ready(n) && (w.jobs <= fewJobs || waiting >= 2*w.jobs || w.batches.ready(n))
}

func (w *waves) begin(n *Node, b *batch) {
	b.inWave = true
	w.batches.beginFor(n, waveEvery)
	w.jobs += len(b.jobs)
}

// end is called once for each batch that is applied or given up.
func (w *waves) end(b *batch) {
	if b.inWave {
		w.batches.end()
		w.jobs -= len(b.jobs)
	}
}
