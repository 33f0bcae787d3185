// Package parallel runs independent jobs on all cores.
package parallel

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// InOrder runs the jobs 0 to n-1, and calls take with each result in that order. It continues as long as take returns
// true, and returns the number of calls.
func InOrder[T any](n int, job func(i int) T, take func(T) bool) int {
	workers := min(runtime.GOMAXPROCS(0), max(n, 1))
	results := make([]chan T, workers) // worker i has jobs i, i+workers, …
	var stop atomic.Bool
	var group sync.WaitGroup
	for i := range workers {
		results[i] = make(chan T, 16) // a worker may be this far ahead of the slowest
		group.Go(func() {
			defer close(results[i])
			for k := i; k < n && !stop.Load(); k += workers {
				results[i] <- job(k)
			}
		})
	}
	taken := 0
	for more := true; more && taken < n; taken++ {
		more = take(<-results[taken%workers])
	}
	stop.Store(true)
	for _, c := range results {
		for range c { // a worker may wait to deliver a result
		}
	}
	group.Wait()
	return taken
}
