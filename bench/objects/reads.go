package objects

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A mix is hot GETs, and what happens beside them.
type mix struct {
	name   string
	rate   float64 // of each kind of GET; 0: as many as the connections get
	others int     // GETs of so many keys, or readsDisk; 0: nothing
	theirs string  // names the row of those GETs; empty: they have none
}

// readsDisk stands for a program that only reads the disk.
const readsDisk = -1

// read measures GETs of hot keys: alone, beside other GETs, and beside a program that only reads the disk. Then one
// member has the machine to itself, as it would in production.
func (f *full) read(ctx context.Context) error {
	hot := min(hotKeys, f.keys)
	if err := f.mix(f.addrs, []mix{
		{HotReads, 0, 0, ""}, {HotHot, 0, hot, ""}, {HotCold, 0, f.keys, Cold},
		{Paced, pacedRate, 0, ""}, {PacedHot, pacedRate, hot, ""}, {PacedDisk, pacedRate, readsDisk, ""},
		{PacedCold, pacedRate, f.keys, ""},
		{Calm, calmRate, 0, ""}, {CalmCold, calmRate, f.keys, ""},
	}); err != nil {
		return err
	}
	if err := f.setReadQuorum(ctx, "one"); err != nil {
		return err
	}
	err := errors.Join(f.running[1].Interrupt(patience), f.running[2].Interrupt(patience),
		f.await(ctx, 0, func(s *stats) bool { return s.Down == nodes-1 }))
	if err != nil {
		return err
	}
	err = f.mix(f.addrs[:1], []mix{{One, pacedRate, 0, ""}, {OneCold, pacedRate, f.keys, ""}})
	if err = errors.Join(err, f.again(ctx, 1), f.again(ctx, 2)); err != nil {
		return err
	}
	return errors.Join(ready(ctx, probe, f.addrs), f.setReadQuorum(ctx, "quorum"))
}

// setReadQuorum changes R for the keys of Redis.
func (f *full) setReadQuorum(ctx context.Context, r string) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+f.clients[0]+"/buckets/redis/props",
		strings.NewReader(fmt.Sprintf(`{"props": {"r": %q}}`, r)))
	if err != nil {
		return err
	}
	q.Header.Set("Content-Type", "application/json")
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return err
	}
	if a.StatusCode != http.StatusNoContent {
		err = fmt.Errorf("set r to %s: %s", r, a.Status)
	}
	return errors.Join(err, a.Body.Close())
}

// mix measures some mixes in turns.
func (f *full) mix(addrs []string, mixes []mix) error {
	hot := min(hotKeys, f.keys)
	// Until the caches are full.
	if err := errors.Join(new(tally).read(addrs, f.keys, 0, f.Warm), new(tally).read(addrs, hot, 0, f.Warm/4)); err != nil {
		return err
	}
	turns := max(1, int(f.Measure/turn))
	ours, theirs, d := make([]tally, len(mixes)), make([]tally, len(mixes)), f.Measure/time.Duration(turns)
	for range turns {
		for i, m := range mixes {
			if err := evict(f.dir); err != nil {
				return err
			}
			var beside sync.WaitGroup
			var failed error
			beside.Go(func() {
				if m.others == readsDisk {
					failed = readBlocks(f.dir, nodes*pacedRate, d)
				} else if m.others > 0 {
					failed = theirs[i].read(addrs, m.others, m.rate, d)
				}
			})
			err := ours[i].read(addrs, hot, m.rate, d)
			if beside.Wait(); err != nil || failed != nil {
				return errors.Join(err, failed)
			}
		}
	}
	for i, m := range mixes {
		if f.add(m.name, ours[i].row()); m.theirs != "" {
			f.add(m.theirs, theirs[i].row())
		}
	}
	return nil
}

// read has some connections read random ones of the first keys for a while, as bear does.
func (t *tally) read(addrs []string, keys int, rate float64, d time.Duration) error {
	want := fmt.Sprintf("$%d\r\n", storedValue)
	get := asker{
		request: func(b []byte, _, _ string) []byte {
			key := keyName(rand.IntN(keys))
			return fmt.Appendf(b, "*2\r\n$3\r\nGET\r\n$%d\r\n%s\r\n", len(key), key)
		},
		answer: func(r *bufio.Reader, _ string) error {
			if line, err := r.ReadString('\n'); line != want {
				return errors.Join(fmt.Errorf("a GET was answered by %q", line), err)
			}
			_, err := r.Discard(storedValue + len("\r\n"))
			return err
		},
	}
	return t.bear(get, addrs, readers, rate, max(d, time.Second))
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
