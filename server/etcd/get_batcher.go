package etcd

import (
	"sync"
	"time"
)

// roundInterval is the longest that gets wait for the previous round to end. A round costs each member a wake-up and
// two system calls, however few gets it has. But between distant members, gets must not wait for two round trips.
const roundInterval = 2 * time.Millisecond

// A getBatcher groups the linearizable gets of the fast path into rounds. A round is one goroutine and one barrier,
// which starts after all its gets have arrived.
type getBatcher struct {
	*replica

	mu      sync.Mutex
	waiting []getCall
	rounds  int         // in progress
	timer   *time.Timer // starts another round for the gets that wait
}

func (q *getBatcher) add(g getCall) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch q.waiting = append(q.waiting, g); {
	case q.rounds == 0:
		q.rounds++
		go q.runRounds()
	case len(q.waiting) > 1: // The first one has set the timer.
	case q.timer == nil:
		q.timer = time.AfterFunc(roundInterval, q.addRound)
	default:
		q.timer.Reset(roundInterval)
	}
}

func (q *getBatcher) addRound() {
	q.mu.Lock()
	q.rounds++
	q.mu.Unlock()
	q.runRounds()
}

// runRounds runs rounds until no get waits.
func (q *getBatcher) runRounds() {
	var gets []getCall
	for {
		clear(gets)
		q.mu.Lock()
		if len(q.waiting) == 0 {
			q.rounds--
			q.mu.Unlock()
			return
		}
		if gets, q.waiting = q.waiting, gets[:0]; q.timer != nil {
			q.timer.Stop()
		}
		q.mu.Unlock()
		q.runRound(gets)
	}
}

// runRound answers gets after one barrier. If that is slow, each get waits by itself, within its own deadline.
func (q *getBatcher) runRound(gets []getCall) {
	short := &lazyDeadline{Context: q.life, at: time.Now().Add(q.Election / 2)}
	err := q.Group.SharedBarrier(short, len(gets))
	short.end()
	for _, g := range gets {
		if err != nil {
			g.fallBack(false)
		} else {
			g.answerFromMemory(q.Store)
		}
	}
}
