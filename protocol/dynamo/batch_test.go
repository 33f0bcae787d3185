package dynamo

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestBatch(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	l.run("at 5")
	var batch []Step
	var want []string
	for _, x := range [][2]string{
		{"", "0 nothing"},
		{"increment 2", "1 2"},
		{"add x", WrongType},
		{"expire 10", "1 2 @10"},
		{"expire 1", "1 nothing"},
		{"add x, add y, add x", "2 {x,y}"},
		{"expire 20", "1 {x,y} @20"},
	} {
		step := Step{Back: true}
		if x[0] != "" {
			step.Changes = timedChanges(x[0])
		}
		batch, want = append(batch, step), append(want, x[1])
	}
	a, why := l.call(1, Command{Verb: "change", Key: timedKey, Quorums: "r=2,w=3", Batch: batch})
	var got []string
	for _, r := range a.Results {
		if got = append(got, r.Refusal); r.Refusal == "" {
			got[len(got)-1] = fmt.Sprint(r.Changed, " ", timedText(&r.Answer))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q (%s)", got, want, why)
	}
	if e := parseEntry(l.w.Records(2)[0].Value); len(e.Versions) != 1 || e.Versions[0].Dot.Seq != 1 {
		t.Errorf("the batch is not one write: %v", e.dots())
	}
	l.run("2 get -> {x,y} @20")
}

func TestBatchLimits(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	large := Step{Changes: []Change{{Do: Assign, Value: make([]byte, maxValue/2+1)}}}
	reads := slices.Repeat([]Step{{Back: true}}, 2*maxResults/maxValue)
	for want, c := range map[string]Command{
		"steps":          {Key: timedKey, Batch: make([]Step, maxChanges+1)},
		"bytes: at most": {Key: timedKey, Batch: []Step{large, large}},
		"reads more":     {Key: timedKey, Batch: append([]Step{large}, reads...)},
		"content any":    {Key: "@set/k", Batch: reads},
	} {
		c.Verb = "change"
		if _, why := l.call(1, c); !strings.Contains(why, want) {
			t.Errorf("got %q, want %q", why, want)
		}
	}
	l.run("1 get -> nothing")
}

func TestLargestValueTakesADeadline(t *testing.T) {
	changes := []Change{{Do: Assign, Value: make([]byte, maxValue)}, ExpireAt(1<<41, 0)}
	if _, why := newCluster(t, 1).call(1, Command{Verb: "change", Key: timedKey, Changes: changes}); why != "" {
		t.Error(why)
	}
}

func TestPartialView(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	check := func(want string, names ...string) {
		t.Helper()
		a, _ := l.call(2, Command{Verb: "get", Key: timedKey, View: View{true, names}})
		if got := timedText(&a); got != want {
			t.Errorf("%q: got %s, want %s", names, got, want)
		}
	}
	check("nothing", "a")
	l.run("1 w=3: add a, add b, add c")
	check("{b,c}", "c", "z", "b", "c")
	check("{a}", "z")
	l.run("1 w=3: reset, increment .a 1, assign .b x, assign .c y, reset .a")
	check("c=y", "a", "c")
	check("b=x")
}

func TestExtendedEncoding(t *testing.T) {
	c := Command{Verb: "change", Key: "k", Deadline: 1, Now: 2, Unconfirmed: true, Recheck: "all",
		View:  View{true, []string{"a"}},
		Batch: []Step{{Changes: []Change{ExpireAt(3, IfLater)}}, {Back: true, View: View{Partial: true}}}}
	a := Answer{Deadline: 4, Values: []Shown{{Deadline: 5}},
		Results: []Result{{Refusal: "no"}, {Answer: Answer{Changed: 1, Deadline: 6, Fields: []Field{{Kind: 's'}}}}}}
	var c2 Command
	var a2 Answer
	cb, _ := c.AppendBinary(nil)
	ab, _ := a.AppendBinary(nil)
	if c2.UnmarshalBinary(cb) != nil || a2.UnmarshalBinary(ab) != nil || !reflect.DeepEqual(c, c2) ||
		!reflect.DeepEqual(a, a2) {
		t.Errorf("decoded as %+v and %+v", c2, a2)
	}
	for n := range cb {
		if c2.UnmarshalBinary(cb[:n]) == nil {
			t.Errorf("the first %d bytes pass for a command", n)
		}
	}
	for n := range ab {
		if a2.UnmarshalBinary(ab[:n]) == nil {
			t.Errorf("the first %d bytes pass for an answer", n)
		}
	}
}
