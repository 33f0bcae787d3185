package stall

import (
	"sync"
	"time"
)

// A Reading describes one kind of operation since the previous reading.
type Reading struct {
	Count     int           // operations that have completed
	Min, Mean time.Duration // of their durations
	Pending   time.Duration // the age of the oldest operation in progress
}

// A Part is a kind of operation that a member measures.
type Part int

// The parts of a Sample.
const (
	WAL       Part = iota // a batch of the write-ahead log
	Directory             // the periodic sync of a file beside the store, which also runs without load
	Apply                 // a batch of entries of any group; only Reading.Pending is set
	parts
)

func (p Part) String() string {
	return [...]string{"a write to the WAL", "a write to the data directory", "applying entries to the store"}[p]
}

// A Sample has a reading of each Part.
type Sample [parts]Reading

// A Meter collects the durations of completed operations. It is safe for concurrent use.
type Meter struct {
	mu         sync.Mutex
	count      int
	least, sum time.Duration
}

// Observe records one operation.
func (m *Meter) Observe(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.count == 0 || took < m.least {
		m.least = took
	}
	m.count++
	m.sum += took
}

// Read returns the operations since the last call.
func (m *Meter) Read(pending time.Duration) Reading {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := Reading{Count: m.count, Min: m.least, Mean: m.sum / time.Duration(max(m.count, 1)), Pending: pending}
	m.count, m.least, m.sum = 0, 0, 0
	return r
}
