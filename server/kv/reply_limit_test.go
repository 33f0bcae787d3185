package kv

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/wire"
)

var mebibyte = strings.Repeat("v", 1<<20)

// nested returns outer transactions that each do an operation inner times.
func nested(op Op, outer, inner int) []Op {
	return slices.Repeat([]Op{&Txn{Then: slices.Repeat([]Op{op}, inner)}}, outer)
}

// The writes before and after the reads are done, so the state is that of a replica without the limit.
func TestDroppedReplyChangesNoState(t *testing.T) {
	want := openWith(t, Options{FS: vfs.NewMem(), Digest: true})
	defer want.Close()
	fill := []Command{put("k", mebibyte), put("old", "1")}
	last := &DeleteRange{Key: []byte("old"), PrevKV: true}
	want.ok(append(fill, &Txn{Then: []Op{put("a", "1"), put("z", "1"), last}})...)
	for name, read := range map[string]*Range{"one key": key("k"), "a list": all(),
		"a sorted list": {Key: []byte{0}, End: []byte{0}, Target: SortValue}} {
		r := openWith(t, Options{FS: vfs.NewMem(), Digest: true})
		defer r.Close()
		r.ok(fill...)
		ops := slices.Concat([]Op{put("a", "1")}, nested(read, 63, 63), []Op{put("z", "1"), last})
		got := r.do(&Txn{Then: ops})
		if !errors.Is(got.Err, ErrReplyDropped) || got.Reply != nil {
			t.Errorf("%s: %T, %v; want %v", name, got.Reply, got.Err, ErrReplyDropped)
		}
		if got.Revision != want.rev() || !bytes.Equal(r.digest(), want.digest()) {
			t.Errorf("%s: the state differs from that of the same writes without reads", name)
		}
	}
}

func TestRepliesOfOneEntryAreBounded(t *testing.T) {
	r := newRig(t)
	r.ok(put("k", mebibyte), put("small", "1"))
	large := &Txn{Then: nested(key("k"), 1, 50)}
	batch := append(slices.Repeat([]Command{large}, 20), &Txn{Then: []Op{key("small")}}, key("k"))
	reply := r.ok(&Batch{Commands: batch}).Reply.(*BatchReply)
	for i, got := range reply.Results {
		var want error
		if i >= 2 && i < 20 {
			want = ErrReplyTooLarge
		}
		if !errors.Is(got.Err, want) {
			t.Errorf("command %d: %v, want %v", i, got.Err, want)
		}
	}
}

func TestApplyReleasesLargeRepliesEarly(t *testing.T) {
	r := newRig(t)
	r.ok(put("k", mebibyte))
	es := r.entries(slices.Repeat([]Command{&Txn{Then: nested(key("k"), 1, 40)}}, 6)...)
	r.Apply(es, func(i int, v any) {
		if held := r.State().Index - es[i].Index; held > 1 || v.(*Result).Err != nil {
			t.Errorf("result %d came with %d later ones: %v", i, held, v.(*Result).Err)
		}
	})
	if r.State().Index != es[len(es)-1].Index {
		t.Errorf("applied up to %d", r.State().Index)
	}
}

func TestLargeReadsAreAnswered(t *testing.T) {
	r := newRig(t)
	const keys = MaxReadBytes>>20 + 2
	for i := range keys {
		r.ok(put(fmt.Sprintf("k%03d", i), mebibyte))
	}
	reply, err := r.Txn(&Txn{Then: []Op{key("k000"), all(), key("k001")}})
	if err != nil || len(reply.Replies[1].(*RangeReply).KVs) != keys {
		t.Errorf("a list above the limit, in a transaction: %v", err)
	}
	if _, err := r.Txn(&Txn{Then: nested(key("k000"), 63, 63)}); !errors.Is(err, ErrReplyTooLarge) {
		t.Errorf("nested gets: %v, want %v", err, ErrReplyTooLarge)
	}
	newest := &Range{Key: []byte{0}, End: []byte{0}, Target: SortMod, Order: SortDescend, Limit: 1}
	got := r.ok(&Txn{Then: []Op{newest, put("a", "1")}}).Reply.(*TxnReply).Replies[0].(*RangeReply)
	if len(got.KVs) != 1 || string(got.KVs[0].Key) != fmt.Sprintf("k%03d", keys-1) || !got.More || got.Count != keys {
		t.Errorf("the newest key of a large list: %d keys of %d, more: %t", len(got.KVs), got.Count, got.More)
	}
	deletion := r.do(&DeleteRange{Key: []byte{0}, End: []byte{0}, PrevKV: true})
	if left := r.get(all()).Count; !errors.Is(deletion.Err, ErrReplyDropped) || left != 0 {
		t.Errorf("a deletion with its values leaves %d keys: %v", left, deletion.Err)
	}
}

func TestKeptResultsAreBounded(t *testing.T) {
	var l resultCache
	for seq, bytes := range []int64{resultCacheBytes / 2, resultCacheBytes / 2, resultCacheBytes + 1, 1} {
		l.add([]stepSlot{{seq: uint64(seq)}})
		l.trim(bytes)
	}
	for seq, want := range []bool{false, true, false, true} {
		if got := l.find(func(s *stepSlot) bool { return s.seq == uint64(seq) }) != nil; got != want {
			t.Errorf("result %d is kept: %t", seq, got)
		}
	}
}

func TestReplyErrorsCrossMembers(t *testing.T) {
	for _, want := range []error{ErrReplyDropped, ErrReplyTooLarge} {
		b := appendError(nil, want)
		if got := cutError(&wire.Decoder{B: b}); !errors.Is(got, want) || b[0] != otherError {
			t.Errorf("%v has number %d, which release 0.2 must know, and arrives as %v", want, b[0], got)
		}
	}
}
