package kv

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"
)

// forget leaves reads nothing but the engine.
func (r *rig) forget() {
	p := *r.pub.Load()
	p.recent = new(recentVersions)
	r.pub.Store(&p)
}

// pointsAgree compares reads of one key, as of now, with the model.
func (r *rig) pointsAgree(m *model) {
	r.t.Helper()
	for _, k := range drawnKeys {
		for _, q := range []*Range{
			{Key: []byte(k)}, {Key: []byte(k), KeysOnly: true}, {Key: []byte(k), CountOnly: true},
			{Key: []byte(k), Limit: 1}, {Key: []byte(k), Order: SortDescend}, {Key: []byte(k), MinMod: m.rev},
		} {
			if got, want := show(r.get(q)), show(m.rng(q)); got != want {
				r.t.Fatalf("%+v\n got %s\nwant %s", q, got, want)
			}
		}
	}
}

// A reader who looked at the revision before a batch was published does not
// see what the batch made, nor that it made something.
func TestRecentIsOfOneRevision(t *testing.T) {
	r := newRig(t)
	r.ok(put("a", "1"), put("b", "1"), put("gone", "1"))
	was := r.pub.Load()
	r.ok(put("a", "2"), del("gone"), put("new", "1"))
	for _, k := range []string{"a", "gone", "new"} {
		if got := was.latest(key(k)); got != nil {
			t.Errorf("%s as of revision %d: %s", k, was.meta.rev, show(got))
		}
	}
	if got := was.latest(key("b")); got == nil || string(got.KVs[0].Value) != "1" || got.Revision != was.meta.rev {
		t.Errorf("b: %+v", got)
	}
	if got := r.pub.Load().latest(key("gone")); got == nil || got.Count != 0 || len(got.KVs) != 0 {
		t.Errorf("a deleted key: %+v", got)
	}
}

// Beside a writer, what a read of one key finds is what the engine has at the
// revision that the reply names, and that is not older than the store was.
func TestRecentBesideApply(t *testing.T) {
	r := newRig(t)
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for n := range 2 {
		readers.Go(func() {
			rnd := rand.New(rand.NewPCG(uint64(n), 1))
			for {
				select {
				case <-stop:
					return
				default:
				}
				q := Range{Key: fmt.Append(nil, rnd.IntN(64))}
				least, _ := r.Revisions()
				got, err := r.Range(&q)
				if err != nil {
					t.Error(err)
					return
				}
				if q.Revision = got.Revision; q.Revision < least {
					t.Errorf("read at %d what was at %d", q.Revision, least)
				}
				want, err := r.Range(&q)
				if err != nil {
					t.Error(err)
					return
				}
				want.Revision = got.Revision
				if show(got) != show(want) {
					t.Errorf("%s at %d\n got %s\nwant %s", q.Key, q.Revision, show(got), show(want))
					return
				}
			}
		})
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for begin := time.Now(); time.Since(begin) < time.Second && !t.Failed(); {
		var cs []Command
		for range 1 + rnd.IntN(300) {
			k := fmt.Sprint(rnd.IntN(64))
			if rnd.IntN(4) == 0 {
				cs = append(cs, del(k))
			} else {
				cs = append(cs, put(k, fmt.Sprint(rnd.Uint64())))
			}
		}
		r.ok(cs...)
	}
	close(stop)
	readers.Wait()
}

// What was recent in one state is not in the state that takes its place.
func TestRecentEndsWithState(t *testing.T) {
	from, to := newRig(t), newRig(t)
	from.ok(put("a", "1"), put("a", "2"), put("b", "1"), del("b"))
	to.ok(put("a", "1"), put("b", "1"))
	if _, err := to.Stage(bytes.NewReader(from.image())); err != nil {
		t.Fatal(err)
	}
	if err := to.Load(); err != nil {
		t.Fatal(err)
	}
	for _, k := range []string{"a", "b"} {
		if got, want := show(to.get(key(k))), show(from.get(key(k))); got != want {
			t.Errorf("%s\n got %s\nwant %s", k, got, want)
		}
	}
}

// What is forgotten is not known; what is known is the newest; and there is an
// end to what is kept.
func TestForgets(t *testing.T) {
	var v recentVersions
	rnd := rand.New(rand.NewPCG(1, 2))
	newest, forgot, young := map[string]int64{}, 0, 0
	for rev := int64(1); rev <= 3000; rev++ {
		k := fmt.Sprint(rnd.IntN(300))
		kv := KeyValue{Key: []byte(k), Value: make([]byte, rnd.IntN(200<<10)), Mod: rev, Version: 1}
		v.put(&kv)
		newest[k] = rev
		k = fmt.Sprint(rnd.IntN(300))
		switch kv := v.find([]byte(k), rev); {
		case kv == nil && newest[k] != 0:
			forgot++
		case kv != nil && kv.Mod != newest[k]:
			t.Fatalf("%s: version %d, and the newest is %d", k, kv.Mod, newest[k])
		}
		young = 0
		for _, kv := range v.young {
			young += size(&kv.KeyValue)
		}
		if young != v.bytes || young > halfBytes+200<<10 {
			t.Fatalf("%d bytes are kept, and %d are counted", young, v.bytes)
		}
	}
	if forgot == 0 || v.old == nil {
		t.Error("nothing was ever forgotten")
	}
}

// What is held shares nothing with what was put.
func TestPutCopies(t *testing.T) {
	var v recentVersions
	kv := KeyValue{Key: []byte("k"), Value: []byte("v"), Mod: 2, Version: 1}
	v.put(&kv)
	kv.Key[0], kv.Value[0], kv.Mod = 'x', 'x', 3
	got := v.find([]byte("k"), 2)
	if got == nil || string(got.Key) != "k" || string(got.Value) != "v" || got.Mod != 2 {
		t.Errorf("%+v", got)
	}
	if cap(got.Key) != 1 || cap(got.Value) != 1 {
		t.Error("what is appended to one goes into the other")
	}
	v.put(&KeyValue{Key: []byte("k"), Mod: 4})
	if got := v.find([]byte("k"), 3); got != nil {
		t.Errorf("at 3: %+v", got)
	}
	if got := v.find([]byte("k"), 4); got == nil || got.Version != 0 {
		t.Errorf("at 4: %+v", got)
	}
}

// latest does a Range of one key as of p, if it need not ask the engine.
func (p *published) latest(r *Range) *RangeReply {
	if kv := p.recent.find(r.Key, p.meta.rev); kv != nil {
		return r.replyOf(kv, p.meta.rev)
	}
	return nil
}

// A borrowed value pins the buffer of its command, so even writes that never fill a generation must evict it. The
// version before it must not reappear then.
func TestBorrowedValuesExpire(t *testing.T) {
	var v recentVersions
	rev := int64(0)
	write := func(k string, size int) {
		rev++
		v.put(&KeyValue{Key: []byte(k), Value: make([]byte, size), Mod: rev, Version: 1})
	}
	write("a", 1)
	write("hot", halfBytes)
	write("a", borrowedValueBytes)
	if kv := v.find([]byte("a"), rev); kv == nil || kv.Mod != rev || v.old["a"] == nil {
		t.Fatalf("before the eviction: %+v", kv)
	}
	for range 2 * halfBytes >> 20 {
		write("hot", 1<<20)
	}
	if kv := v.find([]byte("a"), rev); kv != nil {
		t.Errorf("version %d is still cached", kv.Mod)
	}
}
