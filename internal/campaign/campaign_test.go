package campaign

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestSharesCoverAll(t *testing.T) {
	for _, items := range []uint64{0, 2, 7, 1000, math.MaxUint64} {
		next := uint64(0)
		for number := 1; number <= 7; number++ {
			first, count := Part{number, 7}.Share(items)
			if first != next || count-items/7 > 1 {
				t.Errorf("part %d of %d items: %d from %d", number, items, count, first)
			}
			next += count
		}
		if next != items {
			t.Errorf("%d of %d items", next, items)
		}
	}
}

func TestSpellings(t *testing.T) {
	for text, want := range map[string]Part{"1/4": {1, 4}, "4/4": {4, 4}, "0/4": {4, 4}, " 08 / 10": {8, 10},
		"5/4": {}, "-1/4": {}, "0/0": {}, "3": {}, "/4": {}, "$(INDEX)/4": {}, "1/100001": {}} {
		var p Part
		if err := p.UnmarshalText([]byte(text)); p != want || (err == nil) != want.Divided() {
			t.Errorf("%q: %v, %v", text, p, err)
		}
	}
}

func TestJoin(t *testing.T) {
	var log strings.Builder
	for _, r := range []Result{
		{Part: Part{1, 4}, Stopped: "a signal"}, {Part: Part{1, 4}}, {Part: Part{1, 4}, Failures: []string{"seed 7"}},
		{Part: Part{4, 4}, Stopped: "the limit"}, {Part: Part{2, 4}},
	} {
		r.Work, r.Counts = "sim", map[string]uint64{"seeds": 10}
		log.WriteString("other output\n[pod/a-1/althing] 2027-01-01T00:00:00Z ")
		r.Print(&log)
	}
	results, _ := Read(strings.NewReader(log.String()))
	if w, err := Join(results); fmt.Sprint(w) != "&{sim 4 map[seeds:30] [seed 7] [part 4/4 stopped at the limit] [3]}" {
		t.Error(w, err)
	}
	if _, err := Read(strings.NewReader(log.String()[:log.Len()-5])); err == nil {
		t.Error("half of a result is read")
	}
	for _, other := range []Result{{Work: "other", Part: Part{2, 4}}, {Build: "v2", Part: Part{2, 4}},
		{Part: Part{2, 5}}} {
		if _, err := Join([]Result{{Part: Part{1, 4}}, other}); err == nil {
			t.Errorf("%+v is joined", other)
		}
	}
}
