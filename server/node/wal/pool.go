package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Names of the files, each after a number of 16 hexadecimal digits.
const (
	logExt  = ".log"  // a segment; the number is the sequence number of its first batch
	freeExt = ".free" // a written file of a segment's size that waits for use
	tempExt = ".tmp"  // one that is being filled
)

func fileName(n uint64, ext string) string { return fmt.Sprintf("%016x%s", n, ext) }

// cutName reads what fileName wrote.
func cutName(name, ext string) (n uint64, ok bool) {
	digits, ok := strings.CutSuffix(name, ext)
	if !ok || len(digits) != 16 {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 16, 64)
	return n, err == nil && fileName(n, ext) == name
}

// A pool keeps preallocated files for new segments. All their blocks have been written, with zeros or with obsolete
// batches, so a write to them changes no metadata. That halves the time of a small batch. A large batch would pay with
// twice its bytes, so large batches go to sparse files.
type pool struct {
	fs       FS
	bytes    int64 // of a file
	maxFiles int   // files kept

	usedBytes atomic.Int64 // of the segment that is being written; see pause

	mu      sync.Mutex
	idle    sync.Cond // filling has become false
	filling bool      // a goroutine is making a file
	free    []string
	last    uint64 // number given to a file
}

// zeros is what files are filled with, so much at a time.
var zeros [1 << 20]byte

// folioBytes is the size of the writes that fill a file of the operating system. Linux caches a file in folios as large
// as the writes that created it, and each later write and sync visits all blocks of its folio.
const folioBytes = 16 << 10

// fill is f.WriteAt for a part of a new segment.
func fill(f File, b []byte, at int64) (written int, err error) {
	if _, cached := f.(file); !cached {
		return f.WriteAt(b, at)
	}
	for piece := range slices.Chunk(b, folioBytes) {
		n, err := f.WriteAt(piece, at+int64(written))
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// take returns a file of at least size bytes for small batches or for large ones.
func (p *pool) take(size int64, large bool) (string, error) {
	if size > p.bytes {
		return p.create(size, true)
	}
	p.usedBytes.Store(p.bytes)
	p.mu.Lock()
	for len(p.free) == 0 && p.filling && !large {
		p.idle.Wait()
	}
	var name string
	if n := len(p.free); n > 0 {
		name, p.free = p.free[n-1], p.free[:n-1]
	}
	p.mu.Unlock()
	if name == "" { // the first of all, or the one made ahead failed: now it matters why
		var err error
		if name, err = p.create(p.bytes, large); err != nil {
			return "", err
		}
	}
	if p.usedBytes.Store(0); !large {
		p.preallocate()
	}
	return name, nil
}

// takeOpen is like take, but also opens the file and returns its size. It passes over spare files that were deleted or
// truncated while they waited.
func (p *pool) takeOpen(size int64, large bool) (name string, f File, got int64, err error) {
	for range p.maxFiles + 2 { // The last try gets a new file.
		if name, err = p.take(size, large); err != nil {
			return "", nil, 0, err
		}
		if f, err = p.fs.Open(name); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			break
		}
		if got, err = f.Size(); err == nil && got >= size {
			return name, f, got, nil
		}
		if err = closeFile(f, err); err != nil {
			break
		}
		err = errors.Join(errors.New("the file is truncated"), p.fs.Remove(name))
	}
	return "", nil, 0, fmt.Errorf("open %s: %w", name, err)
}

// preallocate starts to create a file in the background if none is left.
func (p *pool) preallocate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.filling || len(p.free) > 0 {
		return
	}
	p.filling = true
	go func() {
		name, err := p.create(p.bytes, false)
		p.mu.Lock()
		defer p.mu.Unlock()
		if err == nil { // else take tries again when the file is needed
			p.free = append(p.free, name)
		}
		p.filling = false
		p.idle.Broadcast()
	}()
}

// wait returns when no goroutine of the pool is left.
func (p *pool) wait() {
	p.usedBytes.Store(p.bytes)
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.filling {
		p.idle.Wait()
	}
}

func (p *pool) number() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	return p.last
}

// create makes a file of zeros, written or with holes. It has the name of a free file
// only when all of it is durable.
func (p *pool) create(size int64, holes bool) (name string, err error) {
	n := p.number()
	temp, name := fileName(n, tempExt), fileName(n, freeExt)
	f, err := p.fs.Create(temp)
	if err != nil {
		return "", fmt.Errorf("create %s: %w", temp, err)
	}
	at := int64(0)
	if holes {
		at = size - sector // this one gives the file its size
	}
	for at < size {
		began := time.Now()
		n, err := fill(f, zeros[:min(size-at, int64(len(zeros)))], at)
		if at += int64(n); err == nil && at < size {
			err = p.pause(f, at, began)
		}
		if err != nil {
			f.Close()
			p.fs.Remove(temp) // gives the room back if the disk is full; if not, Open does it
			return "", fmt.Errorf("fill %s: %w", temp, err)
		}
	}
	err = f.Sync()
	if err := closeFile(f, err); err != nil {
		return "", fmt.Errorf("sync %s: %w", temp, err)
	}
	if err := p.fs.Rename(temp, name); err != nil {
		return "", fmt.Errorf("rename %s to %s: %w", temp, name, err)
	}
	if err := p.fs.Sync(); err != nil {
		return "", fmt.Errorf("sync the directory after making %s: %w", name, err)
	}
	return name, nil
}

const (
	// pauseFactor leaves the disk to the log for seven eighths of the time.
	pauseFactor = 7
	// longestPause bounds how long the log waits for a file that it needs after all.
	longestPause = 50 * time.Millisecond
)

// pause syncs the piece of a file that was just written, and waits, as long as the file fills twice as fast as the
// segment in use. A file that is synced as a whole holds up the log's own syncs for hundreds of milliseconds, at all
// members simultaneously.
func (p *pool) pause(f File, filledBytes int64, began time.Time) error {
	if filledBytes < 2*p.usedBytes.Load() {
		return nil
	}
	if err := f.Sync(); err != nil {
		return err
	}
	time.Sleep(min(pauseFactor*time.Since(began), longestPause))
	return nil
}

// closeFile closes f and returns err, or else why f did not close.
func closeFile(f File, err error) error {
	if e := f.Close(); err == nil {
		err = e
	}
	return err
}

// recycle takes over a segment that is not needed any more. The directory is
// synced each time, so that a crash never leaves an older segment than one
// that is gone.
func (p *pool) recycle(name string, size int64, damaged bool) error {
	p.mu.Lock()
	full := len(p.free) >= p.maxFiles
	p.mu.Unlock()
	if full || size != p.bytes || damaged {
		if err := p.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	} else {
		free := fileName(p.number(), freeExt)
		if err := p.fs.Rename(name, free); err != nil && !errors.Is(err, fs.ErrNotExist) { // See takeOpen.
			return fmt.Errorf("rename %s to %s: %w", name, free, err)
		}
		p.mu.Lock()
		p.free = append(p.free, free)
		p.mu.Unlock()
	}
	if err := p.fs.Sync(); err != nil {
		return fmt.Errorf("sync the directory after releasing %s: %w", name, err)
	}
	return nil
}

// size returns how many files wait for use.
func (p *pool) size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.free)
}
