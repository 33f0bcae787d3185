package signed

import (
	"slices"
	"testing"

	"althing/process"
)

// A bundle is repeated when it waits for more than twice as long as the one before it did, and then less and less
// often: under load all of them wait, and none is lost.
func TestRepeat(t *testing.T) {
	p := Pool{Self: 1, Life: 1}
	group := Group{1, 2, 3, 4}
	submit := func() *Bundle {
		return p.Accept([]process.Request{{Kind: process.Command, Cmd: []byte("a")}}, group, new(process.Output))[0]
	}
	for _, want := range [][]int{{2, 4, 8, 16, 32, 64, 96, 128}, {64, 96, 128}} { // the calls of Repeat with the bundle
		b := submit()
		var got []int
		for call := 1; call <= 128; call++ {
			if again := p.Repeat(16); len(again) > 0 {
				got = append(got, call)
				if again[0].Mark() != b.Mark() {
					t.Fatalf("call %d repeats %v, want %v", call, again[0].Mark(), b.Mark())
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("repeated in the calls %v, want %v", got, want)
		}
		p.executed(b)
	}
	p.executed(submit())
	submit()
	if p.Repeat(16); len(p.Repeat(16)) != 1 {
		t.Error("when bundles are executed soon again, a lost one is not repeated soon")
	}
}

func TestNextServesOriginsInTurn(t *testing.T) {
	var p Pool
	for _, by := range []process.ID{4, 4, 4, 4, 1, 1, 3} {
		b := &Bundle{By: by, Number: uint64(len(p.waiting)), Reqs: []process.Request{{Cmd: make([]byte, 10)}}}
		p.Add(b, new(Summary), Group{1, 2, 3, 4})
	}
	for i, want := range []process.ID{1, 3, 4, 1, 4, 4, 4} {
		if batch := p.Next(10); len(batch) != 1 || batch[0].By != want {
			t.Fatalf("batch %d is %+v, want a bundle of %d", i, batch[0], want)
		}
	}
}
