package plan

import (
	"reflect"
	"testing"
	"time"
)

func TestZonedRing(t *testing.T) {
	d := &delays{nodes: []int{2, 2, 1}, between: [][]time.Duration{{1, 30, 60}, {30, 1, 90}, {60, 90, 1}}}
	for n, want := range map[int][]layout{2: {{1, 1, 0}, {0, 1, 1}, {1, 0, 1}}, 3: {{1, 1, 1}},
		4: {{2, 1, 1}, {1, 2, 1}}, 5: {{2, 2, 1}}} {
		if got := d.layouts(n); !reflect.DeepEqual(got, want) {
			t.Errorf("%d replicas: %v", n, got)
		}
	}
	// The single node of the last place has every key. A node of the first has half, and forwards the other writes.
	got := []time.Duration{d.zonedGet(2, 1, 3), d.zonedGet(0, 1, 3), d.zonedPut(2, 2, 3), d.zonedPut(0, 2, 3)}
	if want := []time.Duration{0, 1, 120, (60 + (62+120+240)/3) / 2}; !reflect.DeepEqual(got, want) {
		t.Errorf("the latencies are %d, want %d", got, want)
	}
}
