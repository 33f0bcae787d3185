package zones

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/process"
)

func TestCheckName(t *testing.T) {
	for name, valid := range map[string]bool{"": true, "a": true, "eu-west-1a": true, "rack_7.dc": true,
		strings.Repeat("x", MaxName): true, strings.Repeat("x", MaxName+1): false, "-a": false, "a.": false,
		"a b": false, "a\n": false, "a=b": false, "zürich": false} {
		if err := CheckName(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestParsePriority(t *testing.T) {
	for level, want := range map[int]Priority{0: LastResort, 1: 0, 100: MaxPriority} {
		if p, err := ParsePriority(level); err != nil || p != want || p.Level() != level {
			t.Errorf("%d: %d, %v", level, p, err)
		}
	}
	for _, level := range []int{-1, 101, 257} {
		if _, err := ParsePriority(level); err == nil {
			t.Errorf("%d is accepted", level)
		}
	}
}

func TestSurvey(t *testing.T) {
	members := []Member{{1, "n1", "b"}, {2, "n2", "b"}, {3, "n3", "a"}, {4, "n4", "c"}, {5, "n5", ""}}
	got := Survey(members, []Set{
		{"spread", []process.ID{1, 3, 4}, 2},
		{"two in b", []process.ID{1, 2, 5}, 2},
		{"on a removed member", []process.ID{3, 5, 9}, 2},
	})
	want := &Report{Unlabelled: []string{"n5"}, Zones: []Loss{
		{Zone: "a", Members: []string{"n3"}, Broken: 1, Examples: []string{"on a removed member"}},
		{Zone: "b", Members: []string{"n1", "n2"}, Broken: 1, Examples: []string{"two in b"}},
		{Zone: "c", Members: []string{"n4"}, Survived: true},
	}}
	if !reflect.DeepEqual(got, want) || len(got.Fatal()) != 2 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if r := Survey(members[4:], nil); r != nil {
		t.Errorf("without zones: %+v", r)
	}
}

func TestDamper(t *testing.T) {
	d, now, ready := NewDamper(time.Second), time.Duration(0), true
	// wait returns after how many seconds member 1 is steady.
	wait := func() (seconds int) {
		for {
			if d.Observe(now, []process.ID{1}, func(process.ID) bool { return ready }); d.Steady(now, 1) {
				return seconds
			}
			now, seconds, ready = now+time.Second, seconds+1, true
		}
	}
	var waits []int
	for range 7 {
		waits = append(waits, wait())
		d.Transferred(now, 1)
	}
	now, ready = now+forgetAfter*time.Second, false
	if waits = append(waits, wait()); !slices.Equal(waits, []int{3, 6, 12, 24, 48, 48, 48, 4}) {
		t.Errorf("the hold-down times are %v", waits)
	}
}
