// Package simdisk is an in-memory disk that can lose power, fail, fill up, hang and corrupt files.
//
// It guarantees only what POSIX does. Data are durable once their file is synced, and names once their directory is. A
// power loss keeps any subset of the unsynced sectors, and any prefix of each directory's unsynced changes. As on
// Linux, a failed sync leaves its data readable in the cache, and no later sync writes them. Pebble's own in-memory
// file system has no capacity, tears only at 4 KiB, and copies a whole file at each sync.
package simdisk

import (
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"althing/sim/rng"
)

// sector is the unit that a disk writes atomically.
const sector = 512

// An Op is a kind of operation that can be made to fail.
type Op int

// The operations.
const (
	Write Op = iota
	Sync
	ops
)

// A Disk outlives the processes that use it.
type Disk struct {
	mu       sync.Mutex
	random   rng.Source
	root     *inode
	capacity int64
	used     int64 // by files that have a name
	filled   int64 // by other programs
	boots    int   // power losses so far

	latency  time.Duration // of a sync
	slowdown int
	hung     int
	resumed  sync.Cond
	failIn   [ops]int // the number of operations until one fails; 0: none will
	observe  func(event string)
}

// New returns an empty disk. A sync takes between half the latency and all of it. The disk calls observe when a fault
// takes effect.
func New(random rng.Source, capacity int64, latency time.Duration, observe func(event string)) *Disk {
	d := &Disk{random: random, root: newDir(), capacity: capacity, latency: latency, slowdown: 1, observe: observe}
	d.resumed.L = &d.mu
	return d
}

// FailAfter makes the nth next operation of a kind fail with EIO. An n of 0 cancels that.
func (d *Disk) FailAfter(op Op, n int) { d.change(func() { d.failIn[op] = n }) }

// SetSlowdown multiplies the latency by a factor.
func (d *Disk) SetSlowdown(factor int) { d.change(func() { d.slowdown = factor }) }

// Hang blocks all syncs until resume is called.
func (d *Disk) Hang() (resume func()) {
	d.change(func() { d.hung++ })
	return func() { d.change(func() { d.hung-- }) }
}

// Fill lets other programs use all space but some bytes, until release is called.
func (d *Disk) Fill(leave int64) (release func()) {
	var taken int64
	d.change(func() {
		taken = max(0, d.free()-leave)
		d.filled += taken
	})
	return func() { d.change(func() { d.filled -= taken }) }
}

// Free returns how many bytes can still be written.
func (d *Disk) Free() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.free()
}

func (d *Disk) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	d.resumed.Broadcast()
}

func (d *Disk) free() int64 { return max(0, d.capacity-d.used-d.filled) }

// injected returns the error of an operation that is to fail.
func (d *Disk) injected(op Op) error {
	if d.failIn[op] == 0 {
		return nil
	}
	if d.failIn[op]--; d.failIn[op] > 0 {
		return nil
	}
	d.observe([ops]string{"failed write", "failed sync"}[op])
	return syscall.EIO
}

// LosePower discards some of what is not durable. Every Mount must have been fenced.
func (d *Disk) LosePower() {
	d.mu.Lock()
	defer d.mu.Unlock()
	keepPercent := rng.Pick(&d.random, []int{0, 0, 50, 90})
	keep := func() bool { return d.random.Below(100) < keepPercent }
	d.used = 0
	d.boots++
	seen := make(map[*inode]bool)
	d.root.walk("", func(_ string, n *inode) {
		if !seen[n] {
			seen[n], n.links = true, 0
			if event := n.revert(keep); event != "" {
				d.observe(event)
			}
			d.used += int64(len(n.data))
		}
		n.links++
	})
}

// An inode is a file or a directory.
type inode struct {
	links int

	data    []byte
	entries map[string]*inode // nil for a file

	// versions has the durable version, followed by the one that each sync in progress will make durable.
	versions []*version
	// dropped has the durable content of each sector that a failed sync has marked as clean.
	dropped map[int][]byte
}

// A version is an earlier state of an inode, as what it takes to undo the changes since.
type version struct {
	size   int
	before map[int][]byte      // the content of each sector that has been overwritten
	undo   []map[string]*inode // for each change of a directory, the entries that it replaced; nil for a new name
}

func newFile() *inode { return &inode{versions: []*version{{}}} }

func newDir() *inode { return &inode{entries: make(map[string]*inode), versions: []*version{{}}} }

// walk visits a directory before it reads its entries.
func (n *inode) walk(path string, visit func(string, *inode)) {
	visit(path, n)
	for _, name := range slices.Sorted(maps.Keys(n.entries)) {
		n.entries[name].walk(path+"/"+name, visit)
	}
}

func (n *inode) write(b []byte, at int) {
	for _, v := range n.versions {
		for s := at / sector; s*sector < min(at+len(b), v.size); s++ {
			if v.before == nil {
				v.before = make(map[int][]byte)
			}
			if v.before[s] == nil {
				v.before[s] = slices.Clone(n.data[s*sector : min((s+1)*sector, v.size)])
			}
		}
	}
	for s := at / sector; s*sector < at+len(b) && len(n.dropped) > 0; s++ {
		delete(n.dropped, s)
	}
	n.data = append(n.data, make([]byte, max(0, at+len(b)-len(n.data)))...)
	copy(n.data[at:], b)
}

// beginSync returns the function that ends a sync. It covers no change that is made in between.
func (n *inode) beginSync() (end func(succeeded bool)) {
	v := &version{size: len(n.data), before: maps.Clone(n.dropped)}
	n.versions = append(n.versions, v)
	return func(succeeded bool) {
		switch i := slices.Index(n.versions, v); {
		case i < 0: // A later sync has overtaken this one.
		case succeeded:
			n.versions = n.versions[i:]
		default:
			n.versions = slices.Delete(n.versions, i, i+1)
			n.dropDirtySectors()
		}
	}
}

func (n *inode) dropDirtySectors() {
	durable := n.versions[0]
	n.dropped = make(map[int][]byte)
	for s := 0; s*sector < len(n.data); s++ {
		from, to := s*sector, min((s+1)*sector, len(n.data))
		was, overwritten := durable.before[s]
		if !overwritten {
			was = n.data[min(from, durable.size):min(to, durable.size)]
		}
		if overwritten || to > durable.size {
			n.dropped[s] = make([]byte, to-from)
			copy(n.dropped[s], was)
		}
	}
}

// revert undoes the unsynced changes that keep rejects, and describes the damage.
func (n *inode) revert(keep func() bool) (event string) {
	durable := n.versions[0]
	defer func() { n.versions, n.dropped = []*version{{size: len(n.data)}}, nil }()
	survive := 0
	for survive < len(durable.undo) && keep() {
		survive++
	}
	for _, replaced := range slices.Backward(durable.undo[survive:]) {
		event = "unsynced name lost"
		n.setEntries(replaced)
	}
	kept, lost := false, false
	for _, s := range slices.Sorted(maps.Keys(durable.before)) {
		if keep() {
			kept = true
		} else {
			lost = true
			copy(n.data[s*sector:], durable.before[s])
		}
	}
	if len(n.data) > durable.size && !keep() {
		n.data, lost = n.data[:durable.size], true
	}
	for at := durable.size; at < len(n.data); at += sector - at%sector {
		if keep() {
			kept = true
		} else {
			lost = true
			clear(n.data[at:min(len(n.data), at+sector-at%sector)])
		}
	}
	switch {
	case kept && lost:
		return "torn write"
	case lost:
		return "unsynced data lost"
	}
	return event
}

// setEntries sets names, or removes those whose inode is nil. It returns the change that undoes this one.
func (n *inode) setEntries(change map[string]*inode) (replaced map[string]*inode) {
	replaced = make(map[string]*inode)
	for name, to := range change {
		if replaced[name], n.entries[name] = n.entries[name], to; to == nil {
			delete(n.entries, name)
		}
	}
	return replaced
}

// update changes entries of a directory atomically, and accounts for the space of files that lose their last name.
func (d *Disk) update(dir *inode, change map[string]*inode) {
	replaced := dir.setEntries(change)
	for _, v := range dir.versions {
		v.undo = append(v.undo, replaced)
	}
	for name, n := range change {
		d.link(n, 1)
		d.link(replaced[name], -1)
	}
}

func (d *Disk) link(n *inode, delta int) {
	if n == nil {
		return
	}
	if n.links == 0 || n.links+delta == 0 {
		d.used += int64(delta * len(n.data))
	}
	n.links += delta
}
