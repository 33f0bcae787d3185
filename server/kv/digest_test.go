package kv

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv/auth"
	"althing/server/kv/engine"
)

func (r *rig) digest() []byte {
	r.t.Helper()
	i, err := r.Image()
	if err != nil {
		r.t.Fatal(err)
	}
	d, err := i.(process.Digested).Digest()
	if err != nil {
		r.t.Fatal(err)
	}
	if err := i.Close(); err != nil {
		r.t.Fatal(err)
	}
	return d
}

// drawLog returns entries that use all tables.
func drawLog(seed uint64) (es []process.Entry) {
	cs, _, _ := draw(seed)
	rnd := rand.New(rand.NewPCG(seed, 5))
	add := func(r process.Request) {
		at := uint64(len(es)) + 1
		es = append(es, process.Entry{Index: at, Epoch: 1 + at/100, Req: r})
	}
	var client, seq uint64
	for _, c := range cs {
		add(process.Request{Client: client, Seq: seq, Cmd: Encode(c)})
		if seq++; client == 0 {
			seq = 0
		}
		id := uint64(2 + rnd.IntN(4))
		name := fmt.Sprint("u", rnd.IntN(3))
		switch rnd.IntN(24) {
		case 0:
			add(process.Request{Kind: process.Session})
			client, seq = uint64(len(es)), 1
		case 1:
			add(process.Request{Kind: process.NoOp})
		case 2:
			add(process.Request{Kind: process.Members, Cmd: EncodeMembers(process.Group{Voters: []process.ID{1}},
				MemberChange{Upsert: &Member{Replica: uint16(id), ID: 70 + id, Name: name}})})
		case 3:
			add(process.Request{Kind: process.Members, Cmd: EncodeMembers(process.Group{Voters: []process.ID{1}},
				MemberChange{Remove: 70 + id})})
		case 4:
			add(process.Request{Cmd: Encode(change(auth.AddUser, name, ""))})
			add(process.Request{Cmd: Encode(change(auth.AddRole, "", "r"))})
			add(process.Request{Cmd: Encode(change(auth.GrantRole, name, "r"))})
		case 5:
			add(process.Request{Cmd: Encode(change(auth.DeleteUser, name, ""))})
		case 6:
			alarm := Alarm{Member: id % 2, Kind: NoSpace + AlarmKind(rnd.IntN(2))}
			add(process.Request{Cmd: Encode(&SetAlarm{Alarm: alarm, Raise: rnd.IntN(3) == 0})})
		case 7:
			add(process.Request{Cmd: Encode(&LeasePromote{})})
		}
	}
	return es
}

// to feeds a log up to an entry, in batches as drawn.
func (r *rig) to(es []process.Entry, n int, rnd *rand.Rand) {
	r.t.Helper()
	for at := int(r.State().Index); at < n; at = int(r.State().Index) {
		r.feed(es[at:min(at+1+rnd.IntN(30), n)])
	}
}

// TestSnapshotsOfEarlierReleases: their snapshots have garbage, which the store that takes them in removes.
func TestSnapshotsOfEarlierReleases(t *testing.T) {
	for seed := range uint64(8) {
		cs, want, m := draw(seed)
		from := newRig(t)
		from.apply(cs, want, 20, rand.New(rand.NewPCG(seed, 7)))
		var all records
		if err := each(from.pub.Load().engine.DB(), nil, nil, func(k, v []byte) error {
			all = append(all, [2][]byte{bytes.Clone(k), bytes.Clone(v)})
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		for _, digest := range []bool{false, true} {
			to := openWith(t, Options{FS: vfs.NewMem(), Digest: digest})
			if _, err := to.Stage(bytes.NewReader(forge(all))); err != nil {
				t.Fatal(err)
			}
			if err := to.Load(); err != nil {
				t.Fatal(err)
			}
			if got, want := to.digest(), from.digest(); !bytes.Equal(got, want) {
				t.Fatalf("seed %d: digest %x, want %x", seed, got, want)
			}
			to.sweep()
			to.leavesNothing(m)
			if got, want := to.digest(), from.digest(); !bytes.Equal(got, want) {
				t.Fatalf("seed %d: digest %x after the sweep, want %x", seed, got, want)
			}
			if err := to.Verify(t.Context(), 0); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if err := to.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A replica is a store that keeps a digest, and its disk.
type replica struct {
	*rig
	fs *vfs.MemFS
}

// restart opens what is on a disk. A store that kept a digest has it there, also after a power cut.
func (r *replica) restart(fs *vfs.MemFS, digest bool) {
	r.t.Helper()
	had := r.opts.Digest
	if err := r.Close(); err != nil {
		r.t.Fatal(err)
	}
	var log bytes.Buffer
	o := Options{FS: fs, Digest: digest, Log: slog.New(slog.NewTextHandler(&log, nil))}
	if r.fs, r.rig = fs, openWith(r.t, o); had && strings.Contains(log.String(), "computing") {
		r.t.Fatalf("the digest was lost: %s", log.String())
	}
}

// moveTo sends the state to another replica, and goes on there.
func (r *replica) moveTo(fs *vfs.MemFS) {
	r.t.Helper()
	want, img := r.digest(), r.image()
	r.restart(fs, true)
	state, err := r.Stage(bytes.NewReader(img))
	if err != nil || !bytes.Equal(state.Digest, want) {
		r.t.Fatalf("staged %+v, %v; want digest %x", state, err, want)
	}
	if err := r.Load(); err != nil {
		r.t.Fatal(err)
	}
}

// happens lets something happen to a replica.
func (r *replica) happens(es []process.Entry, rnd *rand.Rand) string {
	r.t.Helper()
	switch rnd.IntN(7) {
	case 0:
		r.sweep()
		return "a sweep"
	case 1:
		if _, err := r.Sync(); err != nil {
			r.t.Fatal(err)
		}
		return "a sync"
	case 2:
		r.restart(r.fs, true)
		return "a restart"
	case 3:
		r.restart(powerLoss(r.fs, rnd), true)
		return "a power cut"
	case 4:
		r.moveTo(vfs.NewCrashableMem())
		return "an image"
	case 5:
		r.restart(r.fs, false)
		r.to(es, min(int(r.State().Index)+rnd.IntN(20), len(es)), rnd)
		r.restart(r.fs, true)
		return "a release without digests"
	}
	return "nothing"
}

// TestDigests: replicas that applied the same entries have the same digest, whatever happened to them.
func TestDigests(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			es, rnd := drawLog(seed), rand.New(rand.NewPCG(seed, 6))
			plain := newRig(t) // keeps no hash: its digest is computed from all that it has
			fs := vfs.NewCrashableMem()
			r := &replica{openWith(t, Options{FS: fs, Digest: true}), fs}
			seen := map[string]int{}
			for n := 0; n < len(es); {
				what := r.happens(es, rnd)
				n = min(max(n, int(r.State().Index))+1+rnd.IntN(60), len(es))
				plain.to(es, n, rnd)
				r.to(es, n, rnd)
				want := plain.digest()
				if got := r.digest(); !bytes.Equal(got, want) {
					t.Fatalf("after %s the digest of entry %d is %x, want %x", what, n, got, want)
				}
				if was, ok := seen[string(want)]; ok {
					t.Fatalf("entries %d and %d have the same digest", was, n)
				}
				seen[string(want)] = n
				if err := r.Verify(t.Context(), 0); err != nil {
					t.Fatalf("after %s, at entry %d: %v", what, n, err)
				}
			}
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestDigestIsComputedOnce opens a store that was written without a digest, and one that was written by a release that
// leaves the hashes as they are: only then all is read, and the log says so.
func TestDigestIsComputedOnce(t *testing.T) {
	fs := vfs.NewMem()
	var log bytes.Buffer
	open := func(digest, computes bool) *rig {
		t.Helper()
		log.Reset()
		r := openWith(t, Options{FS: fs, Digest: digest, Log: slog.New(slog.NewTextHandler(&log, nil))})
		if got := strings.Contains(log.String(), "computing the digest"); got != computes {
			t.Fatalf("the log has %q", log.String())
		}
		return r
	}
	shut := func(r *rig) []byte {
		t.Helper()
		want := r.digest()
		if _, err := r.Sync(); err != nil {
			t.Fatal(err)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		return want
	}
	r := open(true, false)
	shut(r)
	r = open(false, false)
	r.ok(put("a", "1"))
	want := shut(r)
	r = open(true, true)
	if got := shut(r); !bytes.Equal(got, want) {
		t.Fatalf("digest %x, want %x", got, want)
	}
	r = open(true, false)
	r.recordHash = nil // as if it were another release
	r.ok(put("a", "2"))
	want = shut(r)
	r = open(true, true)
	if got := shut(r); !bytes.Equal(got, want) {
		t.Fatalf("digest %x, want %x", got, want)
	}
	if _, err := engine.OpenDataDir(fs, "store", formatVersion); !errors.Is(err, ErrFormat) {
		t.Fatalf("a release without digests opens the store: %v", err)
	}
	shut(open(false, false))
	p, err := engine.OpenDataDir(fs, "store", formatVersion)
	if err != nil {
		t.Fatalf("without a digest any release opens the store: %v", err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
}
