// Package memory sets up the garbage collector of a server process, and finds the memory limit of its container.
package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// outsideHeap is what a process needs besides the memory of the Go runtime, mostly for the pages of the program.
	outsideHeap = 56 << 20
	// minHeadroom is the least growth between two collections, unless the heap is smaller than that.
	minHeadroom = 32 << 20
	// perScannedByte keeps the cost of marking about as it is by default where the heap has many small objects. With
	// 4, marking took four times as much CPU time in a store of ten million keys.
	perScannedByte = 16
)

// Tune makes the collector keep the process below a limit; 0 is none. GOMEMLIMIT and GOGC take precedence.
//
// Most of a member's heap is caches and memtables. They have no pointers, so a collection does not scan them, but by
// default they double the heap all the same. Tune lets the heap grow with the part that is scanned instead.
func Tune(limit int64) {
	if limit > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(limit-limit/32-outsideHeap, limit/2))
	}
	if os.Getenv("GOGC") == "" {
		afterEachCollection([]metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}})
	}
}

func afterEachCollection(samples []metrics.Sample) {
	metrics.Read(samples)
	debug.SetGCPercent(growthPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64()))
	runtime.AddCleanup(new(*byte), afterEachCollection, samples) // A pointer is never batched with other objects.
}

// growthPercent returns the GOGC for a live heap of which some bytes are scanned.
func growthPercent(live, scanned uint64) int {
	headroom := max(minHeadroom, perScannedByte*scanned, live/4)
	return int(min(100, 100*headroom/max(live, 1)))
}
