package node

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"althing/process"
)

const modelCommitTime = 2 * time.Millisecond

// batchModel runs a batcher for ten seconds. arrivals are the times of the first requests. If closedLoop is set, the
// commit of each request brings another one. It returns the means of the batch size and of the delay.
func batchModel(t *testing.T, arrivals []time.Duration, closedLoop bool) (size float64, delay time.Duration) {
	var b proposalBatcher
	var status process.Status
	var held, commits []time.Duration
	batches := 0
	for now := time.Duration(0); now < 10*time.Second; now += 50 * time.Microsecond {
		for ; len(commits) > 0 && commits[0] <= now; commits = commits[1:] {
			status.Commit++
		}
		for ; len(arrivals) > 0 && arrivals[0] <= now; arrivals = arrivals[1:] {
			b.add(make([]process.Request, 1), now)
			held = append(held, now)
		}
		if b.due(now) {
			batches++
			status.Last += uint64(len(b.take(now)))
			for _, since := range held {
				if delay += now - since; now-since > 2*modelCommitTime {
					t.Fatalf("a request was held for %v", now-since)
				}
				if commits = append(commits, now+modelCommitTime); closedLoop {
					arrivals = append(arrivals, now+modelCommitTime+200*time.Microsecond)
				}
			}
			held = nil
		}
		b.observe(status, now)
	}
	return float64(status.Last) / float64(batches), delay / time.Duration(status.Last)
}

func TestBatchesFollowTheRate(t *testing.T) {
	for _, c := range []struct {
		perSecond, minSize float64
		maxDelay           time.Duration
	}{{20, 1, modelCommitTime / 10}, {1000, 2.5, modelCommitTime}, {5000, 5, modelCommitTime / 2}} {
		random := rand.New(rand.NewPCG(1, 2))
		var arrivals []time.Duration
		for at := 0.0; at < 10; at += random.ExpFloat64() / c.perSecond {
			arrivals = append(arrivals, time.Duration(at*float64(time.Second)))
		}
		if size, delay := batchModel(t, arrivals, false); size < c.minSize || delay > c.maxDelay {
			t.Errorf("%+v: batches of %.2f, delayed by %v", c, size, delay)
		}
	}
}

func TestClientsThatWaitAreHardlyDelayed(t *testing.T) {
	for _, clients := range []int{1, 2, 3, 5, 7, 9, 12, 20} {
		random := rand.New(rand.NewPCG(1, 2))
		arrivals := make([]time.Duration, clients)
		for i := range arrivals {
			arrivals[i] = time.Duration(random.Int64N(int64(modelCommitTime)))
		}
		slices.Sort(arrivals)
		if _, delay := batchModel(t, arrivals, true); delay > modelCommitTime/20 {
			t.Errorf("%d clients: delayed by %v", clients, delay)
		}
	}
}

// A deadline that nothing clears would keep the event loop spinning.
func TestEmptySubmitSetsNoDeadline(t *testing.T) {
	var b proposalBatcher
	if b.add(nil, time.Second); b.deadline != 0 {
		t.Errorf("the deadline is %v", b.deadline)
	}
}
