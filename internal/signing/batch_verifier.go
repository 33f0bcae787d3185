package signing

import (
	"runtime"
	"sync"
)

// A verifyQueue collects claims that arrive one per client call, so that those waiting at the same time are verified as
// one batch.
type verifyQueue struct {
	mu        sync.Mutex
	waiting   []*queuedClaim
	verifiers int // goroutines that take from waiting
}

type queuedClaim struct {
	Claim
	cluster uint64
	holds   chan bool // takes one
}

// maxSingles bounds the claims that are verified together. More would gain little, and one forged claim has all of
// them verified again.
const maxSingles = 128

// verifyWithOthers reports whether a claim is true. Half of the processors verify at most: while they are busy, the
// others bring the claims for the next batch.
func (c *Clients) verifyWithOthers(cluster uint64, claim Claim) bool {
	s, own := &c.singles, &queuedClaim{claim, cluster, make(chan bool, 1)}
	s.mu.Lock()
	s.waiting = append(s.waiting, own)
	if s.verifiers < max(1, runtime.GOMAXPROCS(0)/2) {
		s.verifiers++
		go c.verifySingles()
	}
	s.mu.Unlock()
	return <-own.holds
}

// verifySingles ends when no claim waits.
func (c *Clients) verifySingles() {
	var claims []Claim
	for {
		runtime.Gosched() // calls that have arrived add their claims first
		batch := c.singles.take()
		if batch == nil {
			return
		}
		claims = claims[:0]
		for _, one := range batch {
			claims = append(claims, one.Claim)
		}
		all := c.verify(batch[0].cluster, claims)
		for i, one := range batch {
			one.holds <- all || len(batch) > 1 && c.verify(one.cluster, claims[i:i+1])
		}
	}
}

// take returns the oldest claims, all for one cluster. If there are none, it counts the caller as ended.
func (s *verifyQueue) take() []*queuedClaim {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) == 0 {
		s.waiting = nil
		s.verifiers--
		return nil
	}
	n := 1
	for n < min(len(s.waiting), maxSingles) && s.waiting[n].cluster == s.waiting[0].cluster {
		n++
	}
	batch := s.waiting[:n:n]
	s.waiting = s.waiting[n:]
	return batch
}
