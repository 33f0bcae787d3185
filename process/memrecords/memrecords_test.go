package memrecords

import (
	"reflect"
	"testing"

	"althing/process"
)

func TestScan(t *testing.T) {
	s := Records{}
	s.Write([]process.Record{{Key: "a", Value: []byte("1")}, {Key: "b", Value: []byte("22")},
		{Key: "c", Value: []byte("3")}, {Key: "d", Value: []byte("4")}})
	s.Write([]process.Record{{Key: "d"}})
	found, rest := s.Scan(process.Range{From: "b", To: "z", Bytes: 4})
	if want := []process.Record{{Key: "b", Value: []byte("22")}}; !reflect.DeepEqual(found, want) || rest.From != "c" {
		t.Errorf("%v, and the rest from %q", found, rest.From)
	}
	if found, rest = s.Scan(rest); len(found) != 1 || rest.From != rest.To {
		t.Errorf("%v, and the rest from %q", found, rest.From)
	}
	if found, _ = s.Scan(process.Range{From: "a", To: "b"}); len(found) != 1 {
		t.Errorf("%v: one record is returned even if it is larger than allowed", found)
	}
	s.Erase(&process.Range{From: "a", To: "c"})
	if len(s) != 1 || s["c"] == nil {
		t.Errorf("%v is left", s)
	}
}

func TestTurn(t *testing.T) {
	waits := [][]string{{"a"}, {"b"}, {"c", "a"}, {"c"}}
	for n, want := range []int{0, 1, 0, 0} {
		if got := Turn(n, func(i int) []string { return waits[i] }); got != want {
			t.Errorf("input %d: %d is next", n, got)
		}
	}
}
