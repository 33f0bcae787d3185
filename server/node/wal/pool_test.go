package wal

import (
	"strings"
	"testing"
)

// TestFillInPieces checks that a spare file never has more than one piece to sync while the log has time, and that it
// makes no pauses when the log will soon need it.
func TestFillInPieces(t *testing.T) {
	const piece = int64(len(zeros))
	for _, c := range []struct {
		usedBytes int64
		want      string
	}{
		{0, "write sync write sync write sync write sync"},
		{piece, "write write sync write sync write sync"},
		{2 * piece, "write write write write sync"},
	} {
		d := newRAM()
		p := pool{fs: d, bytes: 4 * piece}
		p.usedBytes.Store(c.usedBytes)
		_, err := p.create(p.bytes, false)
		must(t, err)
		var did []string
		for _, line := range d.trace {
			if op, _, _ := strings.Cut(line, " "); op == "write" || op == "sync" {
				did = append(did, op)
			}
		}
		if got := strings.Join(did, " "); got != c.want {
			t.Errorf("with %d bytes of the segment used: %s; want %s", c.usedBytes, got, c.want)
		}
	}
}

// The pauses depend on what the log tells the pool.
func TestPoolKnowsTheUsedBytes(t *testing.T) {
	var k book
	l, _, err := open(newRAM(), k.options(Options{SegmentBytes: MinSegmentBytes}))
	must(t, err)
	k.append(l, save, 1, []byte("x"))
	k.sync(t, l)
	if used := l.pool.usedBytes.Load(); used != sector {
		t.Errorf("after one small batch %d bytes count as used", used)
	}
	must(t, l.Close())
}
