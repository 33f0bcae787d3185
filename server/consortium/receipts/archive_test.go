package receipts

import (
	"bytes"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/protocol/pnyx"
	"althing/server/member/core"
)

// A calendar is a clock whose date the test sets.
type calendar struct {
	core.Clock
	days atomic.Int64
}

func (c *calendar) Date() time.Time { return time.Unix(1e9, 0).AddDate(0, 0, int(c.days.Load())) }

func options(fs vfs.FS) (Options, *calendar) {
	clock := &calendar{Clock: core.Env{}.WithDefaults().Clock}
	return Options{Dir: "/receipts", FS: fs, Cluster: 1, Clock: clock, Log: slog.New(slog.DiscardHandler),
		LowDisk: func() bool { return false }}, clock
}

func record(n uint64) *Record {
	return &Record{ID: pnyx.NewID(1, n), Void: n%2 == 0, Decision: bytes.Repeat([]byte{byte(n)}, 1000)}
}

// fill adds some records durably.
func fill(a *Archive, first, last uint64) {
	for n := first; n <= last; n++ {
		a.Add(record(n))
	}
	<-a.Sync()
}

// require checks that of the records up to last, exactly those from first on are there.
func require(t *testing.T, a *Archive, first, last uint64) {
	t.Helper()
	for n := uint64(1); n <= last; n++ {
		got, want := a.Get(pnyx.NewID(1, n)), record(n)
		if (got != nil) != (n >= first) || got != nil && !bytes.Equal(got.Append(nil), want.Append(nil)) {
			t.Fatalf("record %d is %v, and the first should be %d", n, got != nil, first)
		}
	}
}

// TestCrash: synced records survive a power loss, and a replay of the WAL does not overwrite them.
func TestCrash(t *testing.T) {
	fs := vfs.NewCrashableMem()
	o, _ := options(fs)
	a := Open(o)
	defer a.Close()
	fill(a, 1, 10)
	o.FS = fs.CrashClone(vfs.CrashCloneCfg{})
	b := Open(o)
	defer b.Close()
	b.Add(&Record{ID: record(2).ID, Decision: record(2).Decision})
	require(t, b, 1, 10)
	<-b.Sync()
	require(t, b, 1, 10)
}

// TestLimits: the oldest records go first, by size and by age, also across a restart.
func TestLimits(t *testing.T) {
	o, clock := options(vfs.NewMem())
	o.Bytes = 100 * (1010 + indexBytes)
	a := Open(o)
	fill(a, 1, 5000)
	first := uint64(4901)
	for a.Get(record(first).ID) == nil && first < 4941 { // A sixteenth more expires, in whole chunks.
		first++
	}
	require(t, a, first, 5000)
	a.Close()
	o.Bytes *= 2
	a = Open(o)
	defer a.Close()
	clock.days.Store(6)
	fill(a, 5001, 5010)
	require(t, a, first, 5010)
	clock.days.Store(8)
	<-a.Sync()
	require(t, a, 5001, 5010)
}

// TestStartsAgain: an archive with any damaged file, or of another cluster, goes on with what it can still read.
func TestStartsAgain(t *testing.T) {
	fs := vfs.NewCrashableMem()
	o, _ := options(fs)
	a := Open(o)
	fill(a, 1, 10)
	a.Close()
	const state = "/receipts/state-00000001"
	names, err := fs.List(state)
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		o.FS = fs.CrashClone(vfs.CrashCloneCfg{})
		f, err := o.FS.OpenReadWrite(state+"/"+name, vfs.WriteCategoryUnspecified)
		if err == nil {
			_, err = f.WriteAt([]byte("damaged bytes"), 8)
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		a := Open(o)
		a.Get(record(1).ID)
		fill(a, 1, 20)
		require(t, a, 1, 20)
		a.Close()
	}
	o.FS, o.Cluster = fs, 2
	a = Open(o)
	defer a.Close()
	fill(a, 11, 20)
	require(t, a, 11, 20)
}
