package dynamo

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"althing/clock"
	"althing/process/processtest"
)

// TestMerge compares merge with its definition: of all writes that two replicas know together,
// the versions are those that no other of these writes had seen. And merging in any order, twice
// or by way of a third, gives the same.
func TestMerge(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 3000 {
		replicas := make([]Object, 3)
		past := map[clock.Dot]*Object{} // what the writer had seen
		for seq := range uint64(8) {
			i, j := rng.IntN(3), rng.IntN(3)
			if rng.IntN(2) == 0 {
				replicas[i] = merge(&replicas[i], &replicas[j])
				continue
			}
			d := clock.Dot{Actor: uint64(i + 1), Seq: seq + 1}
			seen := replicas[rng.IntN(3)] // the client has read anywhere
			put := Object{[]Version{{Dot: d}}, seen.Past.Clone()}
			put.Past.Add(d)
			past[d] = &seen
			replicas[i] = merge(&replicas[i], &put)
		}
		all := merge(&replicas[0], &replicas[1])
		all = merge(&all, &replicas[2])
		for _, order := range [][]int{{2, 1, 0}, {1, 2, 0, 1}, {0, 0, 2, 1, 2}} {
			other := replicas[order[0]]
			for _, i := range order[1:] {
				other = merge(&other, &replicas[i])
			}
			if !reflect.DeepEqual(other.dots(), all.dots()) || !other.Past.Equal(&all.Past) {
				t.Fatalf("%v by one way, %v by another", all, other)
			}
		}
		for d := range past {
			replaced := false
			for e, seen := range past {
				replaced = replaced || e != d && seen.Past.Has(d)
			}
			if all.has(d) == replaced {
				t.Fatalf("%v: replaced %v, and the versions are %v", d, replaced, all.dots())
			}
		}
	}
}

// TestLastWriter: the latest version wins, and of equally late ones that of the greater dot.
func TestLastWriter(t *testing.T) {
	v := func(actor uint64, at clock.Hybrid) Version {
		return Version{Dot: clock.Dot{Actor: actor, Seq: 1}, At: at}
	}
	for _, vs := range [][]Version{{v(1, 7), v(2, 9), v(3, 8)}, {v(1, 9), v(2, 9), v(3, 1)}} {
		o := Object{Versions: slices.Clone(vs)}
		if lost := o.settle(LastWriter); len(lost) != 2 || o.Versions[0].Dot.Actor != 2 {
			t.Errorf("%v wins, and %v are lost", o.Versions, lost)
		}
		o = Object{Versions: vs}
		if lost := o.settle(Siblings); lost != nil || len(o.Versions) != 3 {
			t.Errorf("siblings are lost: %v", lost)
		}
	}
}

func TestKeys(t *testing.T) {
	for name, want := range map[string]Bucket{
		"k":           {Siblings, 3, 0},
		"user:7 x":    {Siblings, 3, 0},
		"@lww/a/b":    {LastWriter, 3, 0},
		"@counter5/a": {Counter, 5, 0},
		"@1/a":        {Siblings, 1, 0},
		"@z1/a":       {Siblings, 3, 1},
		"@setz240/a":  {Set, 3, 240},
		"@/@a":        {Siblings, 3, 0},
	} {
		k, err := parseKey(name, Partitions)
		if err != nil || k.Bucket != want || k.place.placement() != want.Placement ||
			want.Placement == 0 && k.place.copies() != want.Copies ||
			!strings.HasPrefix(want.Key("@"), name[:strings.Index(name, "/")+1]) || recorded(k.record()) != name {
			t.Errorf("%s: %+v, %v", name, k, err)
		}
		span, leaf := k.place.span(), k.place.leaf(k.leaf)
		if !span.Has(k.record()) || !leaf.Has(k.record()) || leaf.Has(k.place.leaf(255-k.leaf).From) {
			t.Errorf("%s: record %q is not in %v and %v", name, k.record(), span, leaf)
		}
	}
	for _, name := range []string{"", "@", "@lww", "@lww/", "@lww3/a", "@0/a", "@05/a", "@16/a", "@x/a", "@/a",
		"@z/a", "@z0/a", "@z01/a", "@z241/a", "@5z1/a", strings.Repeat("x", maxKey+1)} {
		if k, err := parseKey(name, Partitions); err == nil {
			t.Errorf("%q is %+v", name, k)
		}
	}
}

// TestCommands: what is wrong with a command is said.
func TestCommands(t *testing.T) {
	for cmd, want := range map[string]string{
		"fly k":                              "there is no command",
		"get,w=1 k":                          "there is no quorum \"w=1\" here: expected r, pr",
		"get,notfound_ok=1 k":                "with true or false",
		"put,basic_quorum=true k v":          "expected w, pw or dw",
		"put,r=1 k v":                        "expected w, pw or dw",
		"get,r=most k":                       "expected a number, or one, quorum, local_quorum or all",
		"get,r=-1 k":                         "expected a number",
		"put":                                "a key is a name",
		"put @counter/k ":                    "put is not for the bucket of @counter/k",
		"inc k 1":                            "increment is not for the bucket of k",
		"inc @counter/k":                     "inc needs a value",
		"set k x v":                          "no token",
		"get k 1:1;1:1;0+1;" + mark("other"): "no token",
		"get k 1:1;2:1;0+1;" + mark("k"):     "no token",
	} {
		if _, err := parse([]byte(cmd), Partitions); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", cmd, err)
		}
	}
	c, err := parse([]byte("set,w=2,pw=one,dw=all @lww/k 1:1-3,2:5-6;1:3;4+2;"+mark("@lww/k")+" a b "), Partitions)
	if err == nil {
		t.Errorf("a context has one form: %+v", c)
	}
	c, err = parse([]byte("set,w=2,pw=one,dw=all @lww/k 1:3,2:5-6;1:3;4+2;"+mark("@lww/k")+" a b "), Partitions)
	any, primary, durable := c.needs.counts(replicas{all: 3})
	if err != nil || string(c.value) != "a b " || any != 2 || primary != 1 || durable != 3 || !c.bound ||
		string(c.token.append(nil, c.key.name)) != "1:3,2:5-6;1:3;4+2;"+mark("@lww/k") {
		t.Errorf("%+v, %v", c, err)
	}
}

func FuzzDecode(f *testing.F) {
	o := Object{Versions: []Version{{clock.Dot{Actor: 1, Seq: 2}, 7, []byte("x"), 0},
		{clock.Dot{Actor: 2, Seq: 1}, 8, []byte("y"), 1000}}}
	o.Past.Add(clock.Dot{Actor: 2, Seq: 1})
	o.Past.Add(clock.Dot{Actor: 1, Seq: 2})
	processtest.Fuzz(f, Protocol, &Put{ID: 7, Key: "k", Owner: 2, Back: true, Object: o},
		&Done{ID: 1, Key: "k", Brief: true},
		&Differ{ID: 3, Leaves: []Leaf{{4, 5}}, Seen: o.Past}, &List{ID: 1, Place: 3, Items: []Item{{"a", 1}}},
		&State{Life: 1, Places: []Place{{Place: 3, Hints: -1}}}, &Taken{Place: 3, Dots: o.dots()})
}
