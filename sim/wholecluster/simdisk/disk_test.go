package simdisk

import (
	"bytes"
	"errors"
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"althing/sim/rng"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDisk(seed uint64, capacity int64) (*Disk, memberFS) {
	d := New(rng.New(seed, 0), capacity, 0, func(string) {})
	return d, memberFS{Mount: d.Mount()}
}

func sectors(fill string) (b []byte) {
	for _, c := range []byte(fill) {
		b = append(b, bytes.Repeat([]byte{c}, sector)...)
	}
	return b
}

func TestPowerLossTearsOnlyUnsyncedSectors(t *testing.T) {
	seen := make(map[string]bool)
	for seed := range uint64(200) {
		d, m := newDisk(seed, 1<<20)
		must(t, m.WriteFile("/f", sectors("aaa")))
		f, err := m.Open("/f")
		must(t, err)
		_, err = f.WriteAt(sectors("bbb"), sector)
		must(t, err)
		d.LosePower()
		got, err := m.ReadFile("/f")
		must(t, err)
		var state []byte
		for at := 0; at < len(got); at += sector {
			state = append(state, got[at])
		}
		if !bytes.Equal(got, sectors(string(state))) || state[0] != 'a' || d.used != int64(len(got)) {
			t.Fatalf("seed %d: sectors %q, %d bytes used", seed, state, d.used)
		}
		seen[string(state)] = true
	}
	for _, want := range []string{"aaa", "abbb", "aab", "aba", "abb\x00"} {
		if !seen[want] {
			t.Errorf("no power loss left %q, only %v", want, seen)
		}
	}
}

func TestSyncAfterAFailedOneCoversOnlyNewWrites(t *testing.T) {
	seen := make(map[string]bool)
	for seed := range uint64(50) {
		d, m := newDisk(seed, 1<<20)
		must(t, m.WriteFile("/f", sectors("aa")))
		f, err := m.Open("/f")
		must(t, err)
		f.WriteAt(sectors("bbb"), 0)
		if d.FailAfter(Sync, 1); f.Sync() == nil {
			t.Fatal("the sync did not fail")
		}
		f.WriteAt(sectors("c"), 0)
		must(t, f.Sync())
		if cached, _ := m.ReadFile("/f"); !bytes.Equal(cached, sectors("cbb")) {
			t.Fatalf("seed %d: the cache has lost a write", seed)
		}
		d.LosePower()
		got, _ := m.ReadFile("/f")
		if got[0] != 'c' {
			t.Fatalf("seed %d: a synced write is lost", seed)
		}
		seen[string([]byte{got[sector], got[2*sector]})] = true
	}
	if !seen["a\x00"] || !seen["bb"] {
		t.Errorf("power losses left %v", seen)
	}
}

func TestNamesNeedADirectorySync(t *testing.T) {
	seen := make(map[string]bool)
	for seed := range uint64(50) {
		d, m := newDisk(seed, 1<<20)
		must(t, m.WriteFile("/old", []byte("x")))
		must(t, m.Rename("/old", "/new"))
		d.LosePower()
		names, err := m.List("/")
		if err != nil || len(names) != 1 {
			t.Fatalf("seed %d: a rename left %v, %v", seed, names, err)
		}
		seen[names[0]] = true
	}
	if !seen["old"] || !seen["new"] {
		t.Errorf("a rename survived only as %v", seen)
	}
}

func TestSpaceIsFreedWithTheLastLink(t *testing.T) {
	_, m := newDisk(1, 3*sector)
	must(t, m.WriteFile("/a", sectors("aa")))
	must(t, m.Link("/a", "/b"))
	must(t, m.Remove("/a"))
	if err := m.WriteFile("/c", sectors("cc")); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("a write beyond the capacity: %v", err)
	}
	must(t, m.Remove("/b"))
	must(t, m.WriteFile("/c", sectors("cc")))
}

func TestFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, m := newDisk(1, 1<<20)
		for _, op := range []Op{Write, Sync} {
			d.FailAfter(op, 1)
			if err := m.WriteFile("/f", []byte{0}); !errors.Is(err, syscall.EIO) {
				t.Errorf("operation %d: %v", op, err)
			}
			if _, err := m.Stat("/f"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a failed write has left its file: %v", err)
			}
		}
		began := time.Now()
		time.AfterFunc(time.Minute, d.Hang())
		if must(t, m.WriteFile("/f", []byte{0})); time.Since(began) != time.Minute {
			t.Errorf("a write to a hung disk took %v", time.Since(began))
		}
	})
}

func TestSyncCoversNoLaterWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := make(map[string]bool)
		for seed := range uint64(20) {
			d, m := newDisk(seed, 1<<20)
			must(t, m.WriteFile("/f", []byte("a")))
			f, err := m.Open("/f")
			must(t, err)
			f.WriteAt([]byte("b"), 0)
			resume := d.Hang()
			time.AfterFunc(time.Second, func() {
				f.WriteAt([]byte("c"), 0)
				resume()
			})
			must(t, f.Sync())
			d.LosePower()
			got, _ := m.ReadFile("/f")
			seen[string(got)] = true
		}
		if seen["a"] || !seen["b"] {
			t.Errorf("power losses left %v", seen)
		}
	})
}
