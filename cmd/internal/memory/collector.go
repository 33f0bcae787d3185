// Package memory sets up the garbage collector of a server process, and finds the memory limit of its container.
package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"
)

const (
	// outsideHeap is what a process needs besides the memory of the Go runtime, mostly for the pages of the program.
	outsideHeap = 56 << 20
	// minHeadroom is the least growth between two collections, unless the heap is smaller than that. busyHeadroom is
	// the same for a process that allocates quickly.
	minHeadroom  = 8 << 20
	busyHeadroom = 32 << 20
	// perScannedByte keeps the cost of marking about as it is by default where the heap has many small objects. With
	// 4, marking took four times as much CPU time in a store of ten million keys.
	perScannedByte = 16
	// scannedPerSecond is how much the collector may scan for each second of the process's CPU time, which is about 3 %
	// of that. Where it scans less, more headroom would save little.
	scannedPerSecond = 16 << 20

	// A process is idle if it allocates less than idleBytes in idleInterval. It then returns its unused memory to the
	// operating system, if it has allocated burstBytes since it last did.
	idleInterval = 10 * time.Second
	idleBytes    = 4 << 20
	burstBytes   = 32 << 20
)

// Tune makes the collector keep the process below a limit; 0 is none. GOMEMLIMIT and GOGC take precedence.
//
// Most of a member's heap is caches and memtables. They have no pointers, so a collection does not scan them, but by
// default they double the heap all the same. Tune lets the heap grow with the part that is scanned instead, and with
// the rate of allocation.
func Tune(limit int64) {
	if limit > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(limit-limit/32-outsideHeap, limit/2))
	}
	if os.Getenv("GOGC") == "" {
		afterEachCollection(measure())
		go releaseAfterBursts()
	}
}

// A usage is the state of the heap at one time, in bytes.
type usage struct {
	cpu           time.Duration // of the process
	live, scanned uint64        // as of the last collection
	allocated     uint64        // since the start
}

func measure() usage {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}, {Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // Without it, the heap gets the most headroom.
	cpu := time.Duration(r.Utime.Nano() + r.Stime.Nano())
	return usage{cpu, s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64()}
}

func afterEachCollection(before usage) {
	now := measure()
	debug.SetGCPercent(growthPercent(before, now))
	runtime.AddCleanup(new(*byte), afterEachCollection, now) // A pointer is never batched with other objects.
}

// growthPercent returns the GOGC for the next collection, given the usage after the last two.
func growthPercent(before, now usage) int {
	perSecond := float64(now.allocated-before.allocated) / max(now.cpu-before.cpu, time.Millisecond).Seconds()
	wanted := uint64(perSecond * float64(now.scanned) / scannedPerSecond)
	headroom := min(max(wanted, minHeadroom, now.live/8), max(busyHeadroom, perScannedByte*now.scanned, now.live/4))
	return int(min(100, 100*headroom/max(now.live, 1)))
}

// releaseAfterBursts returns memory once a burst is over. The runtime alone would take minutes, because nothing
// triggers a collection in an idle process.
func releaseAfterBursts() {
	var last, released uint64
	for range time.Tick(idleInterval) {
		now := measure().allocated
		if now-last < idleBytes && now-released >= burstBytes {
			runtime.GC() // The buffers in a sync.Pool survive one collection.
			debug.FreeOSMemory()
			released = now
		}
		last = now
	}
}
