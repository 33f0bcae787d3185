package objects

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"althing/bench/result"
)

// read measures GETs of hot keys: alone, beside other GETs, and beside a program that only reads the disk.
func (f *full) read(context.Context) error {
	hot := min(hotKeys, f.keys)
	if _, err := reads(f.addrs, f.keys, 0, f.Warm); err != nil { // until the caches are full
		return err
	}
	if _, err := reads(f.addrs, hot, 0, f.Warm/4); err != nil {
		return err
	}
	var theirs result.Row
	gets := func(keys int, rate float64) func() error {
		return func() (err error) { theirs, err = reads(f.addrs, keys, rate, f.Measure); return err }
	}
	nothing := func() error { return nil }
	disk := func() error { return readBlocks(f.dir, nodes*pacedRate, f.Measure) }
	for _, l := range []struct {
		name   string
		rate   float64
		beside func() error
	}{
		{HotReads, 0, nothing}, {HotHot, 0, gets(hot, 0)}, {HotCold, 0, gets(f.keys, 0)},
		{Paced, pacedRate, nothing}, {PacedHot, pacedRate, gets(hot, pacedRate)}, {PacedDisk, pacedRate, disk},
		{PacedCold, pacedRate, gets(f.keys, pacedRate)},
		{Calm, calmRate, nothing}, {CalmCold, calmRate, gets(f.keys, calmRate)},
	} {
		if err := evict(f.dir); err != nil {
			return err
		}
		failed := make(chan error, 1)
		go func() { failed <- l.beside() }()
		row, err := reads(f.addrs, hot, l.rate, f.Measure)
		if err = errors.Join(err, <-failed); err != nil {
			return err
		}
		if f.add(l.name, row); l.name == HotCold {
			f.add(Cold, theirs)
		}
	}
	return nil
}

// blockBytes is what a member reads for a cold key.
const blockBytes = 8 << 10

// readBlocks reads so many random blocks a second from the members' files. It is the floor of cold GETs: what the machine
// does to other programs while its disk is read.
func readBlocks(dir string, rate int, d time.Duration) error {
	var files []*os.File
	var sizes []int64
	err := eachTable(dir, func(f *os.File) error {
		info, err := f.Stat()
		if err != nil || info.Size() <= blockBytes {
			return errors.Join(err, f.Close())
		}
		files, sizes = append(files, f), append(sizes, info.Size())
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
	})
	for _, f := range files {
		defer f.Close()
	}
	if err != nil || len(files) == 0 {
		return err
	}
	began, errs := time.Now(), make([]error, nodes)
	var work sync.WaitGroup
	for i := range errs {
		work.Go(func() {
			block := make([]byte, blockBytes)
			for n := i; errs[i] == nil && time.Since(began) < d; n += len(errs) {
				time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(rate))))
				k := rand.IntN(len(files))
				_, errs[i] = files[k].ReadAt(block, rand.Int64N(sizes[k]-blockBytes))
			}
		})
	}
	work.Wait()
	return errors.Join(errs...)
}
