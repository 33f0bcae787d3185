package ranges

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/server/kv"
)

// spanOf reads "a-m", where either key may be left out.
func spanOf(text string) kv.Span {
	first, end, _ := strings.Cut(text, "-")
	return kv.Span{First: []byte(first), End: []byte(end), Open: end == ""}
}

func TestMissing(t *testing.T) {
	for have, want := range map[string]string{
		"":               `[["", end)]`,
		"m- -m":          `[]`,
		"-t g-m t-":      `[]`,
		"g-m":            `[["", "g") ["m", end)]`,
		"-g t- c-f g-m":  `[["m", "t")]`,
		"t-x -c g-m m-p": `[["c", "g") ["p", "t") ["x", end)]`,
	} {
		spans := []kv.Span{{}} // The sequencer has no keys.
		for _, text := range strings.Fields(have) {
			spans = append(spans, spanOf(text))
		}
		if got := fmt.Sprint(Missing(spans)); got != want {
			t.Errorf("with %q, %s is missing, not %s", have, got, want)
		}
	}
}

func TestSalvage(t *testing.T) {
	store := func(group uint32, span string, epoch, index uint64) kv.RangeState {
		return kv.RangeState{RangeDescriptor: &kv.RangeDescriptor{Group: group, Span: spanOf(span), Epoch: epoch},
			Index: index}
	}
	d := &Directory{Version: 7, Draining: []process.ID{2}, Compacted: 9, Groups: []Range{{Group: SequencerGroup},
		{Group: 3, Span: spanOf("-m"), Epoch: 2, Placed: true, Moving: true, Leaving: []process.ID{1}},
		{Group: 4, Span: spanOf("m-"), Epoch: 2, SplitAt: []byte("t"), SplitTo: 5}}}
	for _, c := range []struct {
		name string
		have []kv.RangeState
		want string // the number, first key and source of each range
	}{
		{"no replica", nil, `3""<-1 4"m"<-1`},
		{"a split that has not happened", []kv.RangeState{store(4, "m-", 2, 1), store(3, "-m", 2, 1)}, `3""<1 4"m"<0`},
		{"a replica behind the directory", []kv.RangeState{store(3, "-", 1, 9)}, `3""<0 4"m"<0`},
		{"a child ahead of its parent", []kv.RangeState{store(3, "-", 1, 9), store(4, "m-t", 3, 2)},
			`3""<0 4"m"<1 5"t"<0`},
		{"two stores of a group", []kv.RangeState{store(4, "m-", 2, 1), store(4, "m-", 2, 5)}, `3""<-1 4"m"<1`},
		{"replicas ahead of the directory", []kv.RangeState{store(9, "x-", 5, 1), store(6, "c-f", 4, 1)},
			`3""<-1 6"c"<1 5"f"<-1 4"m"<-1 7"x"<0`},
	} {
		next, sources := d.Salvage(2, c.have)
		var got []string
		var spans []kv.Span
		for i, r := range next.WithKeys() {
			got, spans = append(got, fmt.Sprintf("%d%q<%d", r.Group, r.Span.First, sources[i+1])), append(spans, r.Span)
		}
		if text := strings.Join(got, " "); text != c.want || Missing(spans) != nil || sources[0] != -1 {
			t.Errorf("%s: %s with spans %v, expected %s", c.name, text, spans, c.want)
		}
		for _, r := range next.Groups {
			changing := r.Moving || r.SplitTo != 0 || r.Leaving != nil
			if !slices.Equal(r.Replicas, []process.ID{2}) || r.Placed || changing {
				t.Errorf("%s: %+v is not at rest on the survivor", c.name, r)
			}
		}
		if next.Version != 8 || next.Draining != nil || next.Compacted != 0 {
			t.Errorf("%s: the directory is %+v", c.name, next)
		}
	}
}
