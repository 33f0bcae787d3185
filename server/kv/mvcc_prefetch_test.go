package kv

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

const coldKeys = 4000

func coldKey(i int) string { return fmt.Sprintf("k%05d", i) }

// openCold returns a store whose keys are only in its files. Every tenth one is deleted.
func openCold(t *testing.T, fs vfs.FS) *rig {
	t.Helper()
	r := openRig(t, fs)
	var cs []Command
	for i := range coldKeys {
		if cs = append(cs, put(coldKey(i), strings.Repeat("v", 100))); i%10 == 0 {
			cs = append(cs, del(coldKey(i)))
		}
	}
	r.ok(cs...)
	applied := r.State()
	if err := r.Stop(); err != nil {
		t.Fatal(err)
	}
	r = openRig(t, fs)
	t.Cleanup(func() { r.Close() })
	if got := r.State(); got.Index != applied.Index {
		t.Fatalf("the store stopped at entry %d, and starts at %d", applied.Index, got.Index)
	}
	r.sweeper.work.Wait()                    // it counts the keys
	t.Cleanup(r.disk.Cache.Reserve(1 << 30)) // no room for blocks
	return r
}

// Heads that are read ahead give the results that the same commands have one by one.
func TestReadAheadChangesNothing(t *testing.T) {
	var cs []Command
	for i := 0; i < coldKeys+100; i += 7 {
		k := coldKey(i)
		switch i % 4 {
		case 0:
			cs = append(cs, put(k, "1"), put(k, "2"))
		case 1:
			cs = append(cs, del(k), put(k, "3"))
		case 2:
			exists := Compare{Key: []byte(k), Target: CompareVersion, Result: Greater}
			cs = append(cs, &Txn{Compare: []Compare{exists}, Then: []Op{put(k, "4")}, Else: []Op{put(coldKey(i+1),
				"5")}})
		case 3: // it takes keys whose heads were read for later commands
			cs = append(cs, &DeleteRange{Key: []byte(k), End: []byte(coldKey(i + 15))})
		}
	}
	together, apart := openCold(t, vfs.NewMem()), openCold(t, vfs.NewMem())
	together.ok(cs...)
	for _, c := range cs {
		apart.ok(c)
	}
	if got, want := fmt.Sprint(together.get(all())), fmt.Sprint(apart.get(all())); got != want {
		t.Errorf("one batch left\n%.500s\nand single commands\n%.500s", got, want)
	}
}

// While a put waits for the first block of the keys, later ones of its batch read theirs.
func TestColdKeysArePrefetchedConcurrently(t *testing.T) {
	const keyBlockBytes = 20 << 10 // of the table, at least; filter and index lie behind
	var armed, overlapped atomic.Bool
	later := make(chan struct{})
	arrive := sync.OnceFunc(func() { close(later) })
	r := openCold(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch {
		case !armed.Load() || op.Kind != errorfs.OpFileReadAt || op.Offset >= keyBlockBytes:
		case op.Offset > 0:
			arrive()
		default:
			select {
			case <-later:
				overlapped.Store(true)
			case <-time.After(time.Minute):
			}
			armed.Store(false)
		}
		return nil
	})))
	var cs []Command
	for i := 3; i < coldKeys; i += 20 {
		cs = append(cs, put(coldKey(i), "1"))
	}
	armed.Store(true)
	if r.ok(cs...); !overlapped.Load() {
		t.Error("no other block was read beside the first")
	}
}

// Stop writes what Close would leave to the log.
func TestStopWritesTheStore(t *testing.T) {
	fs := vfs.NewMem()
	r := openRig(t, fs)
	applied := r.ok(put("k", "v")).Index
	if err := r.Stop(); err != nil {
		t.Fatal(err)
	}
	r = openRig(t, fs)
	defer r.Close()
	if got := r.State().Index; got != applied {
		t.Errorf("the store stopped at entry %d, and starts at %d", applied, got)
	}
}
