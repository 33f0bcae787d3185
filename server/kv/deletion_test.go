package kv

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv/auth"
)

// TestDeletionCrashes loses power while a deletion of a range follows other entries in its batch: a state that names
// the deletion's entry has done it.
func TestDeletionCrashes(t *testing.T) {
	fs := vfs.NewCrashableMem()
	r := openRig(t, fs)
	defer func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}()
	long := bytes.Repeat([]byte{'k'}, 1000)
	for round := range 60 {
		var cs []Command
		for i := range 100 + round {
			cs = append(cs, &Put{Key: fmt.Appendf(nil, "%s %d", long, i)})
		}
		r.ok(append(cs, &DeleteRange{Key: []byte("k"), End: []byte("l")})...)
		for r.pub.Load().engine.DB().Metrics().Flush.NumInProgress > 0 {
			runtime.Gosched()
		}
		lost := openRig(t, fs.CrashClone(vfs.CrashCloneCfg{}))
		at := lost.State().Index
		n := lost.get(all()).Count
		if at == r.State().Index-1 && n == 0 || at == r.State().Index && n > 0 {
			t.Errorf("after entry %d of %d there are %d keys", at, r.State().Index, n)
		}
		if err := lost.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDeletesRange(t *testing.T) {
	all := &DeleteRange{Key: []byte{0}, End: []byte{0}}
	for _, x := range []struct {
		c    Command
		want bool
	}{
		{all, true}, {&DeleteRange{Key: []byte("a"), End: []byte("b"), PrevKV: true}, true},
		{&As{Who: auth.Identity{User: "ann", Revision: 300}, Command: all}, true},
		{del("a"), false}, {&As{Command: del("a")}, false}, {put("a", "b"), false}, {txn(all), false},
	} {
		if got := deletesRange(&process.Request{Kind: process.Command, Cmd: Encode(x.c)}); got != x.want {
			t.Errorf("%+v: %v", x.c, got)
		}
	}
	for n := range Encode(all) {
		if deletesRange(&process.Request{Kind: process.Command, Cmd: Encode(all)[:n]}) {
			t.Errorf("the first %d bytes of a deletion count as one", n)
		}
	}
}
