package kv

import (
	"math/rand/v2"
	"testing"

	"althing/process"
)

// A replica that builds only the replies of its own session keeps the same state, and gives the same replies to it.
func TestSelectedResults(t *testing.T) {
	full, selective := newRig(t), newRig(t)
	for _, r := range []*rig{full, selective} {
		r.feed([]process.Entry{{Index: 1, Epoch: 1, Req: process.Request{Kind: process.Session}},
			{Index: 2, Epoch: 1, Req: process.Request{Kind: process.Session}}})
	}
	selective.SelectResults(1)
	d, seq, spared := drawer{rand.New(rand.NewPCG(1, 1)), newModel()}, uint64(0), int64(0)
	for range 300 {
		var commands []Command
		for range 1 + d.IntN(5) {
			commands = append(commands, d.command())
			d.m.do(commands[len(commands)-1])
		}
		es := full.entries(commands...)
		for i := range es {
			seq++
			es[i].Req.Client, es[i].Req.Seq = 1+d.Uint64N(2), seq
		}
		want := full.feed(es)
		for i, got := range selective.feed(es) {
			if es[i].Req.Client == 2 {
				spared += ReplySize(want[i].Reply)
				if size := ReplySize(got.Reply); size > 0 {
					t.Fatalf("the reply to another session's %T has %d bytes", commands[i], size)
				}
			} else if a, b := outcome(got.Revision, got.Reply, got.Err),
				outcome(want[i].Revision, want[i].Reply, want[i].Err); a != b {
				t.Fatalf("entry %d: got %s, want %s", es[i].Index, a, b)
			}
		}
		if a, b := show(selective.get(all())), show(full.get(all())); a != b {
			t.Fatalf("the replicas have diverged:\n%s\n%s", a, b)
		}
	}
	if spared == 0 {
		t.Error("no reply had a value")
	}
}
