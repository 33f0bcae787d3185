package rsm

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/server/node/wal"
)

// A text appends its commands.
type text struct{ s string }

func (m *text) Apply(cmd []byte) []byte { m.s += string(cmd); return []byte(m.s) }
func (m *text) Digest() []byte          { return []byte(m.s) }

func (m *text) Snapshot(w io.Writer) error {
	_, err := io.WriteString(w, m.s)
	return err
}

func (m *text) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	if m.s = string(b); m.s == "panic" {
		panic("a forged snapshot")
	}
	return err
}

type rig struct {
	*Store
	t       testing.TB
	machine *text
	dir     string
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var founders = []Member{{Replica: 1, Name: "a"}, {Replica: 2, Name: "b"}, {Replica: 3}, {Replica: 4}}

func newRig(t testing.TB, byzantine bool) *rig {
	r := &rig{t: t, machine: new(text), dir: t.TempDir()}
	o := Options{Machine: r.machine, Dir: wal.Dir(r.dir), Byzantine: byzantine}
	check(t, Create(o, founders))
	var err error
	r.Store, err = Open(o)
	check(t, err)
	return r
}

func (r *rig) entry(by process.ID, q process.Request) (result Result) {
	e := process.Entry{Index: r.Summary().Index + 1, Epoch: 1, Req: q, By: by}
	r.Apply([]process.Entry{e}, func(_ int, got any) { result = *got.(*Result) })
	return result
}

func (r *rig) do(by process.ID, cmd []byte) Result { return r.entry(by, process.Request{Cmd: cmd}) }

func (r *rig) keyed(key string) Result {
	return r.do(0, Command([]byte(key), Guard{Key: key, Capacity: MaxKeyCapacity}))
}

func (r *rig) snapshot() (data, digest []byte) {
	i, err := r.Image()
	check(r.t, err)
	var b bytes.Buffer
	_, err = i.WriteTo(&b)
	check(r.t, errors.Join(err, i.Close()))
	return b.Bytes(), i.(*image).digest
}

func TestKeyLivesForItsLifetime(t *testing.T) {
	const lifetime = 10
	r := newRig(t, false)
	tick := func(from, elapsed time.Duration) { r.do(0, Tick(from, elapsed, lifetime)) }
	r.keyed("a")
	tick(0, 1000) // The cluster was idle before the key came.
	r.keyed("b")
	tick(0, 5000) // A deposed leader's tick arrives late.
	tick(1000, lifetime-1)
	if r.keyed("a").Executed || r.keyed("b").Executed {
		t.Fatal("a key has expired early")
	}
	tick(1009, 1)
	if !r.keyed("a").Executed || r.keyed("b").Executed {
		t.Fatalf("only a should have expired: %q", r.machine.s)
	}
	tick(1010, lifetime)
	tick(1020, lifetime)
	if s := r.Summary(); s.Keys != 0 || s.KeyBytes != 0 {
		t.Errorf("%d keys of %d bytes are left", s.Keys, s.KeyBytes)
	}
}

func TestByzantineMemberCannotMoveClockOrClaimForOthers(t *testing.T) {
	for _, lie := range [][]byte{Tick(0, time.Hour, 0), Tick(0, 1, time.Hour)} {
		r := newRig(t, true)
		for range 3 {
			r.do(4, lie)
		}
		if r.do(1, Tick(0, 10, 300)); r.Summary().Clock != 0 {
			t.Error("two members have moved the clock")
		}
		if r.do(2, Tick(0, 12, 300)); r.Summary().Clock < 10 || r.Summary().Clock > 12 {
			t.Errorf("the clock reads %d", r.Summary().Clock)
		}
		if r.do(4, Claim(0, 1)).Err == nil || r.do(1, Claim(0, 1)).Err != nil || r.do(2, Claim(0, 2)).Err == nil {
			t.Errorf("term %d belongs to %d", r.Summary().Term, r.Summary().Holder)
		}
	}
}

func TestSensible(t *testing.T) {
	_, operator, _ := ed25519.GenerateKey(nil)
	_, stranger, _ := ed25519.GenerateKey(nil)
	s := &Store{o: Options{Cluster: 7, Operators: []signing.Public{signing.Of(operator)}}}
	g := process.Group{Voters: []process.ID{1, 2, 3}, Outgoing: []process.ID{1, 2, 3, 4}}
	change := func(cmd []byte) process.Request { return process.Request{Kind: process.Members, Cmd: cmd} }
	signed := Change{}.SignedCommand(g, 7, operator)
	if !s.Sensible([]process.Request{change(signed), {Cmd: Probe()}, {Cmd: Command(nil, Guard{Term: 1})}}) {
		t.Error("valid requests are refused")
	}
	for name, q := range map[string]process.Request{
		"unsigned":        change(process.AppendGroup(nil, g)),
		"a stranger":      change(Change{}.SignedCommand(g, 7, stranger)),
		"another cluster": change(Change{}.SignedCommand(g, 8, operator)),
		"any group":       change(Change{}.SignedCommand(process.Group{Voters: g.Voters}, 7, operator)),
		"altered":         change(bytes.Replace(signed, []byte{3, 1, 2, 3}, []byte{3, 1, 2, 4}, 1)),
		"empty":           {},
		"unknown":         {Cmd: []byte{kindReport + 1}},
		"a huge table":    {Cmd: Command(nil, Guard{Key: "k", Capacity: MaxKeyCapacity + 1})},
		"a session":       {Kind: process.Session, Cmd: Probe()},
		"of a session":    {Client: 1, Cmd: Probe()},
	} {
		if s.Sensible([]process.Request{q}) {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestOldAddressCannotBeReplayed(t *testing.T) {
	r := newRig(t, true)
	move := func(version uint64, to string) process.Request {
		c := Change{Version: version, Upsert: Member{Replica: 2, Name: "b", Address: to}}
		return process.Request{Kind: process.Members, Cmd: c.Command(r.Summary().Group)}
	}
	for _, q := range []process.Request{move(0, "old"), move(1, "new"), move(0, "old")} {
		r.entry(4, q)
	}
	if s := r.Summary(); s.Named("b").Address != "new" || s.Version != 2 || len(s.Members) != len(founders) {
		t.Errorf("the members are %v", s.Members)
	}
}

// A forged snapshot has a correct checksum. It must get another digest, and leave the machine as it was.
func TestStageComputesDigest(t *testing.T) {
	source, r := newRig(t, true), newRig(t, true)
	source.keyed("x")
	r.keyed("own")
	honest, digest := source.snapshot()
	for name, forge := range map[string]func(*metadata, *string){
		"the machine": func(_ *metadata, body *string) { *body = "y" },
		"a panic":     func(_ *metadata, body *string) { *body = "panic" },
		"the term":    func(m *metadata, _ *string) { m.term++ },
		"a result":    func(m *metadata, _ *string) { m.keys.records = []*keyRecord{{key: "x", result: []byte("y")}} },
		"a member":    func(m *metadata, _ *string) { m.membership.Members = founders[1:] },
	} {
		m, body := source.meta.snapshot(), source.machine.s
		forge(m, &body)
		var forged bytes.Buffer
		_, err := writeSnapshot(&forged, m, (&text{body}).Snapshot)
		check(t, err)
		if state, err := r.Stage(&forged); err == nil && bytes.Equal(state.Digest, digest) || r.machine.s != "own" {
			t.Errorf("%s was forged, and the machine has %q", name, r.machine.s)
		}
	}
	state, err := r.Stage(bytes.NewReader(honest))
	if check(t, errors.Join(err, r.Load())); !bytes.Equal(state.Digest, digest) || r.keyed("x").Executed {
		t.Error("the honest snapshot has another digest, or has lost its key")
	}
}

func TestEveryFaultOfSnapshotIsDetected(t *testing.T) {
	r := newRig(t, false)
	r.keyed("x")
	intact, _ := r.snapshot()
	for i := range intact {
		flipped := slices.Clone(intact)
		flipped[i] ^= 1 << (i % 8)
		for _, damaged := range [][]byte{flipped, intact[:i], append(slices.Clone(intact), make([]byte, i+1)...)} {
			check(t, os.WriteFile(filepath.Join(r.dir, currentName), damaged, 0o600))
			machine := new(text)
			s, err := Open(Options{Machine: machine, Dir: wal.Dir(r.dir)})
			if !errors.Is(err, ErrDamaged) || machine.s != "" || s.View(func() {}) != ErrEmpty {
				t.Fatalf("at byte %d: %v", i, err)
			}
		}
	}
}

// An image is spooled to a file, and stays as it was while the store moves on.
func TestLargeImage(t *testing.T) {
	r, large := newRig(t, false), strings.Repeat("x", maxSpoolMemory+1)
	r.keyed("a")
	r.do(0, Command([]byte(large), Guard{}))
	i, err := r.Image()
	check(t, err)
	r.do(0, Tick(0, 1, 0))
	r.do(0, Tick(1, 1, 0))
	r.keyed("b")
	var b bytes.Buffer
	_, err = i.WriteTo(&b)
	check(t, errors.Join(err, i.Close()))
	_, err = r.Stage(&b)
	check(t, errors.Join(err, r.Load()))
	files, _ := os.ReadDir(r.dir)
	if r.machine.s != "a"+large || r.keyed("a").Executed || !r.keyed("b").Executed || len(files) != 1 {
		t.Errorf("%d bytes, and the files %v", len(r.machine.s), files)
	}
}

// A database keeps its mark with its data, so a snapshot of it has the mark of its sender.
type database struct {
	text
	mark []byte
}

func (d *database) Checkpoint(mark []byte) error { d.mark = slices.Clone(mark); return nil }
func (d *database) Recover() ([]byte, error)     { return d.mark, nil }

func TestForeignMark(t *testing.T) {
	source, machine, dir := newRig(t, false), new(database), t.TempDir()
	source.keyed("x")
	snapshot, _ := source.snapshot()
	check(t, Create(Options{Machine: machine, Dir: wal.Dir(dir), Owner: 1}, founders))
	o := Options{Machine: machine, Dir: wal.Dir(dir), Owner: 2}
	if _, err := Open(o); err != ErrForeign || Create(o, nil) != ErrForeign {
		t.Errorf("with another member's machine: %v", err)
	}
	check(t, os.WriteFile(filepath.Join(dir, currentName), snapshot, 0o600))
	for range 2 {
		if s, err := Open(o); err != nil || machine.s != "x" || s.Summary().Keys != 1 {
			t.Errorf("after an interrupted Restore: %v, %q", err, machine.s)
		}
	}
}

// The bytes are formats: a snapshot of this release must open in every later one.
func TestSnapshotFormat(t *testing.T) {
	r := newRig(t, false)
	r.entry(0, process.Request{Kind: process.Session})
	r.entry(0, process.Request{Client: 2, Seq: 2, Cmd: Command([]byte("x"), Guard{})})
	r.keyed("y")
	r.do(0, Tick(0, 5, 9))
	r.do(0, Claim(0, 2))
	got, _ := r.snapshot()
	const golden = "testdata/snapshot-1"
	if want, err := os.ReadFile(golden); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the snapshot differs from %s: %v\n%x", golden, err, got)
	}
}

// FuzzApply applies whatever a Byzantine member can get committed. The state must survive a snapshot.
func FuzzApply(f *testing.F) {
	for _, cmd := range [][]byte{
		Command([]byte("x"), Guard{}), Command([]byte("x"), Guard{Term: 1, Key: "k", Capacity: 9}), Tick(0, 1, 0),
		Claim(0, 1), Probe(), Report{1, 2, []byte("d")}.Command(),
	} {
		f.Add(cmd)
	}
	f.Fuzz(func(t *testing.T, cmd []byte) {
		m := &metadata{index: 1, membership: NewMembership(founders)}
		for by := process.ID(1); by <= 4 && new(Store).Sensible([]process.Request{{Cmd: cmd}}); by++ {
			m.apply(&process.Entry{Index: m.index + 1, By: by, Req: process.Request{Cmd: cmd}}, new(text), new(command))
			again, err := decodeMetadata(m.encode())
			if check(t, err); !bytes.Equal(again.encode(), m.encode()) {
				t.Error("the metadata have changed")
			}
		}
	})
}

func FuzzMetadata(f *testing.F) {
	r, random := newRig(f, false), rand.New(rand.NewPCG(1, 2))
	for range 5 {
		r.keyed(fmt.Sprint(random.IntN(9)))
		r.do(0, Tick(r.Summary().Clock, 1, 2))
		f.Add(r.meta.encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := decodeMetadata(b); err == nil {
			m.keys.tick(m.keys.clock, tickVote{to: m.keys.clock + 1}, 1)
			m.digest(nil)
		} else if !errors.Is(err, ErrDamaged) {
			t.Error(err)
		}
	})
}
