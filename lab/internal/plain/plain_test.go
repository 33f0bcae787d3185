package plain

import (
	"bytes"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"
)

type link struct {
	value int
	next  *link
}

type everything struct {
	flag    bool
	signed  int8
	wide    uint64
	real    float32
	complex complex128
	text    string
	array   [2]int
	none    []int
	empty   []int
	nested  [][]*link
	table   map[[2]string]map[int]link
	dynamic []any
	Public  time.Duration
}

func encode(t *testing.T, x any) []byte {
	t.Helper()
	b, err := Encode(x)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRoundTrip(t *testing.T) {
	x := &everything{true, -3, 1 << 63, 1.5, 2 + 3i, "é", [2]int{1, 2}, nil, []int{}, [][]*link{{nil, {1, &link{}}}},
		map[[2]string]map[int]link{{"a", "b"}: {1: {value: 2}}, {}: nil}, []any{nil, 1, "1", link{}, &link{value: 7}},
		time.Second}
	y := Decode(encode(t, x)).(*everything)
	if !reflect.DeepEqual(x, y) {
		t.Fatalf("got  %s\nwant %s", Format(y), Format(x))
	}
	if y.nested[0][1].next.value = 9; x.nested[0][1].next.value != 0 {
		t.Error("the copy shares memory with the original")
	}
}

func TestDifferentValuesHaveDifferentBytes(t *testing.T) {
	shared := &link{}
	seen := map[string]any{}
	for _, x := range []any{nil, 0, uint(0), "", []int(nil), []int{}, []int{0}, []string{"a", ""}, []string{"", "a"},
		map[int]int(nil), map[int]int{}, map[int]int{0: 0}, []*link{shared, shared}, []*link{{}, {}}} {
		b := string(encode(t, x))
		if other, ok := seen[b]; ok {
			t.Errorf("%#v and %#v have the same bytes", x, other)
		}
		seen[b] = x
	}
}

func TestMapsAreCanonical(t *testing.T) {
	up, down := map[int]*link{}, map[int]*link{}
	a, b := []*link{{value: 1}, {value: 2}}, []*link{{value: 1}, {value: 2}}
	for i := range 100 {
		up[i], down[99-i] = a[i%2], b[(99-i)%2]
	}
	if !bytes.Equal(encode(t, up), encode(t, down)) || Format(up) != Format(down) {
		t.Error("the bytes or the text depend on the order of insertion")
	}
}

func TestSharingIsPreserved(t *testing.T) {
	type graph struct {
		a, b *link
		m, n map[int]int
	}
	ring, m := &link{value: 1}, map[int]int{}
	ring.next = ring
	g := Decode(encode(t, graph{ring, ring, m, m})).(graph)
	if g.m[1] = 2; g.a != g.b || g.a.next != g.a || g.a == ring || g.n[1] != 2 {
		t.Errorf("got %+v", g)
	}
}

func TestUnsupportedValues(t *testing.T) {
	type inner struct{ done chan int }
	type cursor struct {
		log []link
		at  *link
	}
	log := make([]link, 3)
	for want, x := range map[string]any{
		".callback has type func()":                 struct{ callback func() }{},
		".all[][].done has type chan int":           struct{ all map[int][]*inner }{},
		"plain.inner.done has type chan int":        []any{inner{done: nil}},
		".when is a time.Time":                      struct{ when time.Time }{},
		"is an error":                               struct{ err error }{io.EOF},
		"a map key contains a *plain.link":          map[*link]bool{{}: true},
		"a *plain.link points into a []plain.link,": cursor{log, &log[1]},
	} {
		if _, err := Encode(x); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestDescribe(t *testing.T) {
	type node struct {
		up, down bool
		day      time.Weekday
		wait     time.Duration
		votes    map[string]int
		ring     *link
		last     any
	}
	ring := &link{value: 1}
	ring.next = ring
	got := Describe(&node{true, false, time.Friday, time.Second, map[string]int{"b": 2, "a": 1}, ring, link{value: 3}})
	want := `node{up day=Friday wait=1s votes=["a":1 "b":2] ring={value=1 next=(cycle)} last=link{value=3}}`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
