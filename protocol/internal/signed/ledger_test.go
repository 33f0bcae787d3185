package signed

import (
	"testing"

	"althing/process"
)

// A group is founded with a state that has an index: the first entry comes after it.
func TestFounding(t *testing.T) {
	var l Ledger
	l.Start(&process.State{Index: 1}, true)
	var out process.Output
	p := Pool{Self: 1, Life: 1}
	l.Execute([]*Bundle{{By: 1, Life: 1, Number: 1, Reqs: []process.Request{{Cmd: []byte("a")}}}}, &p, &out)
	if len(out.Effects) != 1 || len(out.Effects[0].Entries) != 1 || out.Effects[0].Entries[0].Index != 2 ||
		out.Effects[0].Entries[0].By != 1 {
		t.Errorf("%+v", out.Effects)
	}
}

// Each checkpoint writes the slots again that a replica keeps. So their bytes are bounded, not only their requests.
func TestCompactBoundsBytes(t *testing.T) {
	const slots, durable, trailing = 100, 90, 50
	for _, c := range []struct{ cmdBytes, kept uint64 }{
		{10, trailing}, {trailingBytes/8 - bundleOverhead - requestOverhead, 8}, {trailingBytes + 1, 0},
	} {
		var l Ledger
		l.Start(&process.State{Group: process.Group{Voters: []process.ID{1}}}, true)
		cmd := make([]byte, c.cmdBytes)
		batch := func(n uint64) []*Bundle {
			return []*Bundle{{By: 1, Life: 1, Number: n, Reqs: []process.Request{{Cmd: cmd}}, sum: Digest{byte(n)}}}
		}
		for n := range uint64(slots) {
			l.Execute(batch(n+1), &Pool{}, &process.Output{})
		}
		if !l.Compact(&process.State{Index: durable}, trailing, batch) || l.Base.N != durable-c.kept {
			t.Errorf("commands of %d bytes: the slots after %d are kept", c.cmdBytes, l.Base.N)
		}
	}
}

func TestLargeBatchBeginsCheckpoint(t *testing.T) {
	p := NewPool(&process.Config{FrameBytes: 16 << 10})
	for size, want := range map[int]bool{1 << 10: false, 2 << 10: true} {
		var l Ledger
		var out process.Output
		l.Execute([]*Bundle{{By: 1, Life: 1, Number: 1, Reqs: []process.Request{{Cmd: make([]byte, size)}}}}, &p, &out)
		if got := out.Effects[len(out.Effects)-1].Kind == process.Certify; got != want {
			t.Errorf("a command of %d bytes: checkpoint %t, want %t", size, got, want)
		}
	}
}
