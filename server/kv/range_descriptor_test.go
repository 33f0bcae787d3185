package kv

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/wire"
	"althing/process"
)

// A divided is the stores of one member.
type divided struct {
	t     *testing.T
	fs    *vfs.MemFS
	home  *rig
	open  []*rig
	built int
}

func newDivided(t *testing.T) *divided {
	d := &divided{t: t, fs: vfs.NewCrashableMem()}
	d.home = d.at("home")
	t.Cleanup(d.close)
	return d
}

func (d *divided) close() {
	for _, r := range slices.Backward(d.open) {
		if err := r.Close(); err != nil {
			d.t.Error(err)
		}
	}
	d.open = nil
}

func (d *divided) at(dir string) *rig {
	d.t.Helper()
	o := Options{Dir: dir, FS: d.fs, MemTableBytes: 4 << 20, CacheBytes: 1 << 20}
	o.Child = func(c Child, build func(string) error) error { d.built++; return build(fmt.Sprint(c.Group)) }
	if len(d.open) > 0 {
		o.Meta = d.open[0].Store
	}
	s, err := Open(o)
	if err != nil {
		d.t.Fatal(err)
	}
	d.open = append(d.open, &rig{s, d.t})
	return d.open[len(d.open)-1]
}

// crash loses what is not durable, and opens the home store again.
func (d *divided) crash() {
	left := d.fs.CrashClone(vfs.CrashCloneCfg{})
	d.close()
	d.fs = left
	d.home = d.at("home")
}

var onlyVoter = []process.ID{1}

// all divides the home store, and returns the one range.
func (d *divided) all() *rig {
	d.home.ok(&Split{Epoch: 1, Children: []Child{{3, AllKeys, onlyVoter}}, Directory: []byte("first")})
	return d.at("3")
}

func splitAtM() *Split {
	return &Split{Epoch: 2, Keep: Span{End: []byte("m")}, Children: []Child{{4, Span{First: []byte("m"), Open: true},
		onlyVoter}}}
}

// step applies one step, and returns its result.
func (r *rig) step(number int64, c Command) *Result {
	r.t.Helper()
	steps := &Steps{LeaderEpoch: r.RangeState().LeaderEpoch, Steps: []Step{{number, Encode(c)}}}
	return r.ok(steps).Reply.(*BatchReply).Results[0]
}

func (r *rig) stepFails(want error, number int64, c Command) {
	r.t.Helper()
	if got := r.step(number, c); !errors.Is(got.Err, want) {
		r.t.Fatalf("%T as %d: %v, want %v", c, number, got.Err, want)
	}
}

func writeOf(seq uint64, c Command, leases ...LeaseProof) *Write {
	return &Write{Client: 1 << 63, Seq: seq, Command: c, Leases: leases}
}

func (r *rig) keysAt(revision int64) (keys string) {
	r.t.Helper()
	a, err := r.Query(&Query{Span: r.RangeState().Span, At: revision, Limit: NoLimit})
	if err != nil {
		r.t.Fatal(err)
	}
	for _, x := range a.KVs {
		keys += fmt.Sprintf("%s=%.1s@%d ", x.Key, x.Value, x.Mod)
	}
	return keys
}

func (r *rig) revisionsSince(from int64) (all []int64) {
	r.t.Helper()
	a, err := r.Query(&Query{Kind: QueryEvents, Span: r.RangeState().Span, From: from, At: r.rev()})
	if err != nil {
		r.t.Fatal(err)
	}
	for _, c := range a.Changes {
		all = append(all, c.Revision)
	}
	return all
}

func TestSplitKeepsHistoryLeasesAndSizes(t *testing.T) {
	d := newDivided(t)
	large := string(bytes.Repeat([]byte("L"), 100<<10)) // it lies in a file of its own
	d.home.ok(&LeaseGrant{ID: 7, TTL: 9}, &Put{Key: []byte("a"), Value: []byte("1"), Lease: 7}, put("x", large),
		&Put{Key: []byte("z"), Value: []byte("3"), Lease: 7}, put("x", "4"))
	whole := d.home.InUse()
	left := d.all()
	if r := d.home.do(put("a", "late")); !errors.Is(r.Err, ErrSharded) {
		t.Errorf("a put in the home group: %v", r.Err)
	}
	left.ok(splitAtM())
	d.crash()
	left, right := d.at("3"), d.at("4")
	if l, r := left.keysAt(5), right.keysAt(4); l != "a=1@2 " || r != "x=L@3 z=3@4 " {
		t.Errorf("left %s, right %s", l, r)
	}
	if got := right.revisionsSince(2); !slices.Equal(got, []int64{3, 4, 5}) {
		t.Errorf("the right range has the events of %d", got)
	}
	for !left.Measured() || !right.Measured() {
		runtime.Gosched()
	}
	if sum := left.InUse() + right.InUse(); sum != whole {
		t.Errorf("the ranges have %d bytes of %d", sum, whole)
	}
	left.stepFails(ErrMoved, 9, writeOf(1, put("x", "")))
	tenancy, _ := d.home.LeaseSpans(7)
	right.stepFails(nil, 1<<40, writeOf(1, &EndLease{tenancy.Expiry, right.RangeState().Span}))
	right.stepFails(nil, 0, &Trim{Revision: 1 << 40})
	if err := right.WaitSwept(t.Context(), 1<<40); err != nil || right.InUse() != int64(versionSize([]byte("x"),
		[]byte("4"))) {
		t.Errorf("after a compaction the right range has %d bytes: %v", right.InUse(), err)
	}
	if err := right.Verify(t.Context(), 0); err != nil {
		t.Error(err)
	}
}

// A split whose children are made is applied again after a crash, and must leave them as they are.
func TestSplitAgain(t *testing.T) {
	d := newDivided(t)
	d.home.ok(put("x", "1"))
	left := d.all()
	var before bytes.Buffer
	copyState(t, left, &before)
	left.ok(splitAtM())
	right := d.at("4")
	right.stepFails(nil, 5, writeOf(1, put("x", "2")))
	if _, err := right.Sync(); err != nil {
		t.Fatal(err)
	}
	d.crash()
	left = d.at("3")
	if _, err := left.Stage(&before); err != nil || left.Load() != nil {
		t.Fatal(err)
	}
	left.ok(splitAtM())
	if r := left.do(splitAtM()); !errors.Is(r.Err, ErrStale) || d.at("4").keysAt(5) != "x=2@5 " {
		t.Errorf("the third split: %v; or the second has replaced the child", r.Err)
	}
}

func copyState(t *testing.T, r *rig, to io.Writer) {
	image, err := r.Image()
	if err == nil {
		_, err = image.WriteTo(to)
	}
	if err = errors.Join(err, image.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestWriteOnce(t *testing.T) {
	r := newDivided(t).all()
	w := writeOf(1, put("x", "1"))
	r.stepFails(nil, 10, w)
	r.stepFails(ErrStale, 10, writeOf(2, put("x", "2")))
	old := r.RangeState().LeaderEpoch
	r.ok(&LeasePromote{}, splitAtM())
	if got := r.do(&Steps{LeaderEpoch: old}); !errors.Is(got.Err, ErrStale) {
		t.Errorf("steps of an earlier epoch: %v", got.Err)
	}
	// If it were told that the key has moved, the sender would write again there.
	if got := r.step(11, w); got.Err != nil || got.Revision != 10 {
		t.Errorf("the same write after a split: %+v", got)
	}
	r.stepResults = resultCache{}
	r.stepFails(ErrDuplicate, 12, w)
}

func prepareOf(serial uint64, key string) *Prepare {
	return &Prepare{ID: TxnID{Began: 5, Node: 1, Serial: serial}, Primary: 3,
		Compares: []Compare{{Key: []byte("read")}}, Ops: []NumberedOp{{0, put(key, "t")}}}
}

func TestPreparedHoldsItsKeys(t *testing.T) {
	d := newDivided(t)
	r, p := d.all(), prepareOf(1, "x")
	r.stepFails(nil, 5, p)
	if _, err := r.Sync(); err != nil {
		t.Fatal(err)
	}
	d.crash()
	r = d.at("3")
	for _, c := range []Command{writeOf(1, put("x", "")), writeOf(1, del("read")), prepareOf(2, "x"),
		&Trim{Revision: 1},
		writeOf(1, &Txn{Then: []Op{key("x"), put("y", "")}})} {
		r.stepFails(ErrLocked, 20, c)
	}
	if got := r.do(splitAtM()); !errors.Is(got.Err, ErrLocked) {
		t.Errorf("a split: %v", got.Err)
	}
	r.stepFails(nil, 20, writeOf(1, &Txn{Then: []Op{key("read"), put("y", "1")}}))
	if _, err := r.Query(&Query{Span: AllKeys, At: 6}); !errors.Is(err, ErrLocked) || r.keysAt(5) != "" {
		t.Errorf("a read above the transaction's lower bound: %v", err)
	}
	r.stepFails(nil, 0, &Finish{p.ID, Decision{Revision: 10, Chosen: []int{0}}})
	if got := r.keysAt(15); got != "x=t@10 " || r.rev() != 20 || !slices.Equal(r.revisionsSince(2), []int64{10, 20}) {
		t.Errorf("as of 15: %s; at revision %d, with events at %d", got, r.rev(), r.revisionsSince(2))
	}
	if got := r.step(0, &Finish{ID: p.ID}).Reply.(*Finished); got.Revision != 10 {
		t.Errorf("an abort after the commit: %+v", got)
	}
}

func TestLatePrepareIsRefused(t *testing.T) {
	r, p := newDivided(t).all(), prepareOf(1, "x")
	r.stepFails(nil, 0, &Finish{ID: p.ID})
	r.stepFails(ErrAborted, 5, p)
	r.stepFails(nil, 0, &Trim{Revision: 9, Forget: 6})
	if b, _ := value(r.pub.Load().engine.DB(), txnKey(recordDecision, p.ID)); b != nil {
		t.Error("the abort is not forgotten")
	}
	r.stepFails(ErrAborted, 9, p)
	r.stepFails(ErrExpired, 0, &Finish{p.ID, Decision{Revision: 10}})
}

func TestLeaseEndsInRanges(t *testing.T) {
	d := newDivided(t)
	r, leased := d.all(), &Put{Key: []byte("x"), Lease: 7}
	d.home.ok(&LeaseGrant{ID: 7, TTL: 9})
	r.stepFails(ErrLeaseNotFound, 2, writeOf(1, leased))
	life := d.home.ok(&RegisterLeaseSpan{IDs: []int64{7, 8}, Span: AllKeys}).Reply.(*RegisterLeaseSpanReply).Alive[0]
	r.stepFails(ErrLeaseNotFound, 3, writeOf(2, leased, LeaseProof{life, Span{End: []byte("y")}, 2}))
	d.home.ok(&LeaseRevoke{IDs: []int64{7}})
	registered := d.home.ok(&RegisterLeaseSpan{IDs: []int64{7}})
	if reply := registered.Reply.(*RegisterLeaseSpanReply); !reply.Ending || len(d.home.Ending()) != 1 {
		t.Fatalf("after the revocation: %+v", reply)
	}
	r.stepFails(nil, 4, writeOf(3, &EndLease{life, AllKeys}))
	r.stepFails(ErrLeaseNotFound, 5, writeOf(4, leased, LeaseProof{life, AllKeys, 2})) // it was overtaken
	var state bytes.Buffer
	copyState(t, r, &state)
	if _, err := r.Stage(&state); err != nil || r.Load() != nil {
		t.Fatal(err)
	}
	r.stepFails(ErrLeaseNotFound, 6, writeOf(5, leased, LeaseProof{life, AllKeys, 2})) // also at a new replica
	r.stepFails(nil, 0, &Trim{Revision: 6, Forget: 6})
	r.stepFails(ErrLeaseNotFound, 7, writeOf(6, leased, LeaseProof{life, AllKeys, 2})) // and the end is forgotten
	replaced := d.home.Gone(7)
	state.Reset()
	copyState(t, d.home, &state)
	if _, err := d.home.Stage(&state); err != nil || d.home.Load() != nil {
		t.Fatal(err)
	}
	gone := d.home.Gone(7)
	if d.home.ok(&LeaseGone{life}); len(d.home.Leases())+len(d.home.Ending()) > 0 || d.home.Gone(7) != nil {
		t.Error("the lease is still there")
	}
	for what, c := range map[string]<-chan struct{}{"a new state": replaced, "the end": gone} {
		select {
		case <-c:
		default:
			t.Errorf("a revocation that waits is not told of %s", what)
		}
	}
}

// A range reads its ended leases once, for the first key that is attached. It has to keep up with later ends.
func TestLeaseEndsAfterAnotherWasAdmitted(t *testing.T) {
	r, first, second := newDivided(t).all(), Expiry{7, 3}, Expiry{8, 4}
	r.stepFails(nil, 2, writeOf(1, &Put{Key: []byte("x"), Lease: first.ID}, LeaseProof{first, AllKeys, 1}))
	r.stepFails(nil, 3, writeOf(2, &EndLease{second, AllKeys}))
	r.stepFails(ErrLeaseNotFound, 4,
		writeOf(3, &Put{Key: []byte("y"), Lease: second.ID}, LeaseProof{second, AllKeys, 1}))
}

func TestWithinAgreesWithSpans(t *testing.T) {
	bounds := [][]byte{nil, {0}, []byte("a"), []byte("m"), []byte("m\x00"), []byte("z")}
	for _, s := range []Span{AllKeys, {}, {End: []byte("m")}, {First: []byte("m"), Open: true}} {
		for _, first := range bounds[1:] {
			for _, end := range bounds {
				read, compare := &Range{Key: first, End: end}, []Compare{{Key: first, End: end}}
				for _, c := range []Command{&Put{Key: first}, read, &DeleteRange{Key: first, End: end},
					&EndLease{Span: SpanOf(first, end)}, &Txn{Compare: compare}, &Txn{Then: []Op{read}},
					&Txn{Else: []Op{&Txn{Then: []Op{read}}}}} {
					outside := slices.ContainsFunc(Spans(c), func(x Span) bool { return !s.Covers(x) })
					if Within(c, s) == outside {
						t.Errorf("%T of %q to %q is within %v: %v", c, first, end, s, outside)
					}
				}
			}
		}
	}
}

// A Byzantine member must not divide a store: the others would not serve its ranges.
func TestByzantineStoreIsNotSharded(t *testing.T) {
	r := openWith(t, Options{FS: vfs.NewMem(), Byzantine: true})
	defer r.Close()
	c := &Split{Epoch: 1}
	if r.Sensible([]process.Request{{Cmd: Encode(c)}}) || !errors.Is(r.do(c).Err, ErrCommand) || r.Sharded() {
		t.Error("it has")
	}
}

func FuzzPartCodecs(f *testing.F) {
	life := Expiry{7, 3}
	for _, c := range []Command{splitAtM(), prepareOf(1, "x"), writeOf(2, put("k", "v"), LeaseProof{life, AllKeys, 2}),
		writeOf(2, &EndLease{life, AllKeys}), &Steps{1, []Step{{5, []byte{1}}, {0, []byte{2}}}}, &Assign{2, onlyVoter},
		&Finish{TxnID{1, 2, 3}, Decision{4, []int{0, 2}}}, &Trim{2, 1}, &Reserve{9}, &SetDirectory{2, []byte("d")},
		&RegisterLeaseSpan{[]int64{7}, AllKeys}, &LeaseGone{life}} {
		if got, err := Decode(Encode(c)); err != nil || !reflect.DeepEqual(got, c) {
			f.Errorf("%+v is read as %+v: %v", c, got, err)
		}
		f.Add(Encode(c))
	}
	f.Add(AppendResult(nil, &Result{Reply: &Answer{Changes: []Change{{Events: []Event{{Prev: &KeyValue{}}}}}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := Decode(b); err == nil && !bytes.Equal(Encode(c), b) {
			t.Errorf("%x is written as %x", b, Encode(c))
		}
		CutResult(&wire.Decoder{B: b})
		CutQuery(&wire.Decoder{B: b})
	})
}
