package backup

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"althing/server/kv"
)

const (
	// tallyBytes of a backup are counted in one pass through memory.
	tallyBytes = 16 << 20
	// maxTallies bounds the open files. With ten million keys, the set of one tally takes about 3 MB.
	maxTallies = 128
)

// A keyHash stands for a key.
type keyHash [16]byte

// Keys counts the keys that exist at the last revision. So that they need not fit into memory, it divides their events
// among temporary files by the hash of the key.
func (f *File) Keys() (n int, err error) {
	tallies := make([]tally, min(1+f.Size/tallyBytes, maxTallies))
	defer func() {
		for i := range tallies {
			err = errors.Join(err, tallies[i].close())
		}
	}()
	for i := range tallies {
		if err := tallies[i].open(f.scratch); err != nil {
			return 0, err
		}
	}
	err = f.Changes(func(c *kv.Change) error {
		for i := range c.Events {
			sum := sha256.Sum256(c.Events[i].KV.Key)
			if err := tallies[int(sum[len(sum)-1])%len(tallies)].add(keyHash(sum[:]), c.Events[i].Delete); err != nil {
				return err
			}
		}
		return nil
	})
	for i := 0; i < len(tallies) && err == nil; i++ {
		var live int
		live, err = tallies[i].count()
		n += live
	}
	return n, err
}

// A tally is a temporary file with the events of some keys: a hash and a flag for each.
type tally struct {
	file *os.File
	w    *bufio.Writer
}

func (t *tally) open(dir string) (err error) {
	if t.file, err = os.CreateTemp(dir, "keys-*"); err != nil {
		return fmt.Errorf("count the keys: %w", err)
	}
	t.w = bufio.NewWriter(t.file)
	return nil
}

func (t *tally) add(key keyHash, deleted bool) error {
	event := append(append(t.w.AvailableBuffer(), key[:]...), 0)
	if deleted {
		event[len(key)] = 1
	}
	_, err := t.w.Write(event)
	return err
}

// count returns the number of keys whose last event is no deletion.
func (t *tally) count() (int, error) {
	if err := t.w.Flush(); err != nil {
		return 0, err
	}
	if _, err := t.file.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	live, r := make(map[keyHash]struct{}), bufio.NewReader(t.file)
	var event [len(keyHash{}) + 1]byte
	for {
		switch _, err := io.ReadFull(r, event[:]); {
		case errors.Is(err, io.EOF):
			return len(live), nil
		case err != nil:
			return 0, err
		case event[len(event)-1] == 0:
			live[keyHash(event[:])] = struct{}{}
		default:
			delete(live, keyHash(event[:]))
		}
	}
}

func (t *tally) close() error {
	if t.file == nil {
		return nil
	}
	return errors.Join(t.file.Close(), os.Remove(t.file.Name()))
}
