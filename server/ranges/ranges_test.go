package ranges

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"althing/process"
	"althing/server/kv"
)

func members(n int) (ids []process.ID) {
	for id := range process.ID(n) {
		ids = append(ids, id+1)
	}
	return ids
}

func founded(t *testing.T, ranges, nodes int) *Directory {
	t.Helper()
	c, err := Shard(DefaultSettings(ranges), members(nodes), true)
	if err != nil {
		t.Fatal(err)
	}
	d, err := DecodeDirectory(c.Directory)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// settle runs Balance with leaders that do immediately what the directory says. tell may change each report.
func settle(t *testing.T, d *Directory, nodes int, tell func(*Range, *Report)) *Directory {
	t.Helper()
	for range 2000 {
		s := &Survey{Members: members(nodes), Healthy: members(nodes), Reports: make(map[uint32]Report)}
		for i := range d.Groups {
			r := &d.Groups[i]
			report := Report{Group: r.Group, Leader: r.Leader, Epoch: r.Epoch, Settled: true}
			if r.SplitTo != 0 {
				report.Epoch++
			} else if tell != nil {
				tell(r, &report)
			}
			s.Reports[r.Group] = report
		}
		next := Balance(d, s)
		if next == nil {
			return d
		}
		d = next
	}
	t.Fatal("the directory changes for ever")
	return nil
}

func starts(d *Directory) (all []string) {
	for _, r := range d.WithKeys() {
		all = append(all, string(r.Span.First))
	}
	return all
}

func TestEveryNumberOfRangesCoversAllKeys(t *testing.T) {
	for n := 1; n <= MaxRanges; n++ {
		rs := founded(t, n, 3).WithKeys()
		for i, r := range rs {
			if len(rs) != n || r.Span.Empty() || r.Span.Open != (i == n-1) ||
				i > 0 && !bytes.Equal(rs[i-1].Span.End, r.Span.First) {
				t.Fatalf("range %d of %d has the keys %v", i, n, r.Span)
			}
		}
	}
}

// A member that receives a snapshot of the meta group skips the entry, and makes no stores. So whichever member applies
// the entry must make all of them.
func TestShardingSurvivesMembersThatSkipIt(t *testing.T) {
	for _, empty := range []bool{false, true} {
		s := DefaultSettings(20)
		s.Copies = 1
		c, err := Shard(s, members(7), empty)
		if err != nil {
			t.Fatal(err)
		}
		for _, child := range c.Children {
			for _, id := range members(7) {
				if ChildOn(child, id, false, nil) == 0 {
					t.Fatalf("group %d is lost if member %d alone applies the entry", child.Group, id)
				}
			}
		}
	}
}

func TestNewRangesShrinkToHealthyMembersAtOnce(t *testing.T) {
	d := founded(t, 23, 7)
	s := &Survey{Members: members(7), Healthy: members(6), Reports: make(map[uint32]Report)}
	for _, r := range d.Groups {
		s.Reports[r.Group] = Report{Group: r.Group, Leader: r.Leader, Epoch: r.Epoch, Settled: true}
	}
	next := Balance(d, s)
	for i, r := range next.Groups {
		if was := d.Groups[i].Leader; len(r.Replicas) != 3 || slices.Contains(r.Nodes(), was) != (was != 7) ||
			slices.Contains(r.Nodes(), 7) {
			t.Errorf("group %d, led by member %d, is placed on %v", r.Group, was, r.Nodes())
		}
	}
	s.Healthy = members(2)
	if next = Balance(d, s); next != nil && slices.ContainsFunc(next.Groups, func(r Range) bool { return r.Moving }) {
		t.Error("a group shrinks to three replicas while only two members are healthy")
	}
}

func TestMembersComeAndGo(t *testing.T) {
	d := settle(t, founded(t, 20, 3), 7, nil)
	var holds, leads []int
	for _, id := range members(7) {
		holds = append(holds, d.Holds(id))
		leads = append(leads, len(slices.DeleteFunc(slices.Clone(d.Groups),
			func(r Range) bool { return r.Leader != id })))
	}
	if slices.Max(holds)-slices.Min(holds) > 1 || slices.Max(leads)-slices.Min(leads) > 2 {
		t.Errorf("members hold %d, and lead %d", holds, leads)
	}
	d = d.Clone()
	d.Drain(2, true)
	for _, r := range settle(t, d, 3, nil).Groups { // the others were removed
		if !slices.Equal(r.Nodes(), []process.ID{1, 3}) || len(r.Leaving) > 0 {
			t.Fatalf("%+v", r)
		}
	}
}

func TestSequencerLeadsBesideASingleRangeOnly(t *testing.T) {
	d := settle(t, founded(t, 1, 3), 3, nil).Clone()
	if d.Groups[0].Leader != d.Groups[1].Leader {
		t.Errorf("with one range: %+v", d.Groups)
	}
	if err := d.Cut([]byte("m")); err != nil {
		t.Fatal(err)
	}
	if g := settle(t, d, 3, nil).Groups; g[0].Leader == g[1].Leader || g[0].Leader == g[2].Leader {
		t.Errorf("with two ranges: %+v", g)
	}
}

func TestSplits(t *testing.T) {
	d := founded(t, 1, 3).Clone()
	if err := d.Pin([]byte("/e/")); err != nil {
		t.Fatal(err)
	}
	d = settle(t, d, 3, func(r *Range, report *Report) {
		switch first := string(r.Span.First); {
		case first == "/e/" || first == "/e0" && r.Span.Open:
			report.Bytes, report.Middle = 1<<40, []byte(first+"m")
		case first == "/e0m":
			report.Busy = []byte("busy")
		}
	})
	if got := starts(d); !slices.Equal(got, []string{"", "/e/", "/e0", "/e0m", "busy"}) {
		t.Errorf("ranges begin at %q", got)
	}
	d = settle(t, d, 3, func(r *Range, report *Report) { report.Busy = fmt.Appendf(nil, "%sz", r.Span.First) })
	if len(d.WithKeys()) != MaxRanges || d.Clone().Cut([]byte("a")) == nil {
		t.Errorf("%d ranges, or one more is promised", len(d.WithKeys()))
	}
}

// A replica that comes back to a member must have a new ID, and the earlier one must never be started again.
func TestReplicaComesBack(t *testing.T) {
	d, group := founded(t, 1, 3), uint32(SequencerGroup+1)
	move := func(nodes ...process.ID) error {
		d = d.Clone()
		err := d.Move(group, nodes)
		d = settle(t, d, 4, nil)
		return err
	}
	stale, none := d, func(uint32, process.ID) bool { return false }
	if err := move(2, 3, 4); err != nil {
		t.Fatal(err)
	}
	held := map[uint32]Held{SequencerGroup: {ID: 1}, group: {ID: 1}}
	if start, remove := Arrange(d, 1, held, none, nil); len(start) > 0 || !slices.Equal(remove, []uint32{group}) {
		t.Errorf("after the move: start %d, remove %d", start, remove)
	}
	delete(held, group)
	gone := map[uint32]process.ID{group: 1}
	if start, _ := Arrange(stale, 1, held, none, gone); len(start) > 0 ||
		ChildOn(kv.Child{Group: group, Voters: members(3)}, 1, false, gone) != 0 {
		t.Error("an old directory, or an old split, starts the replica again")
	}
	if err := move(1, 2, 3); err != nil || d.Group(group).On(1) != 1+incarnationStep {
		t.Errorf("it is back as %d: %v", d.Group(group).On(1), err)
	}
	times := 1
	for ; move(2, 3, 4) == nil && move(1, 2, 3) == nil; times++ {
	}
	if times != 63 {
		t.Errorf("it came back %d times", times)
	}
}

func TestPrefixSpan(t *testing.T) {
	for prefix, want := range map[string]string{"a": `["a", "b")`, "a\xff": `["a\xff", "b")`, "\xff": `["\xff", end)`} {
		if got := PrefixSpan([]byte(prefix)).String(); got != want {
			t.Errorf("%q: %s", prefix, got)
		}
	}
}

// A range whose answer was cut for its size holds back the later revisions of all others.
func TestMergeChanges(t *testing.T) {
	change := func(revision int64, keys ...string) (c kv.Change) {
		for _, key := range keys {
			c.Events = append(c.Events, kv.Event{KV: kv.KeyValue{Key: []byte(key)}})
		}
		c.Revision = revision
		return c
	}
	got, through := mergeChanges([]partialAnswer{
		{[]byte("m"), &kv.Answer{Changes: []kv.Change{change(2, "x"), change(5, "y"), change(8, "z")}, Through: 9}},
		{nil, &kv.Answer{Changes: []kv.Change{change(5, "a"), change(7, "b")}, Through: 7}},
	}, 9)
	if want := []kv.Change{change(2, "x"), change(5, "a", "y"), change(7, "b")}; through != 7 || !reflect.DeepEqual(got,
		want) {
		t.Errorf("through %d: %+v", through, got)
	}
}

// A split is due also while the leader is still looking for the middle, or has not heard that it should.
func TestNotSettledBeforeTheMiddleIsFound(t *testing.T) {
	d, all := founded(t, 1, 3).Clone(), []process.ID{1, 2, 3}
	d.Ranges = 3
	for _, indivisible := range []bool{false, true} {
		s := &Survey{Members: all, Healthy: all, Reports: make(map[uint32]Report)}
		for _, r := range d.Groups {
			s.Reports[r.Group] = Report{Group: r.Group, Leader: r.Leader, Epoch: r.Epoch, Settled: true, Bytes: 1000,
				Indivisible: indivisible}
		}
		if s.Settled(d) != indivisible {
			t.Errorf("indivisible: %v, but settled: %v", indivisible, !indivisible)
		}
	}
}

func FuzzPacket(f *testing.F) {
	p := &Packet{health: unavailable, reports: []Report{{Group: 3, Leader: 2, Indivisible: true, Middle: []byte("m")}},
		requests: []request{{kind: askQuery, group: 3, id: 9, query: &kv.Query{Span: kv.AllKeys, At: 4}}},
		replies: []reply{{kind: askWrite, group: 3, result: kv.Result{Err: kv.ErrMoved}},
			{kind: askQuery, group: 3, result: kv.Result{Index: 7}}}}
	b, _ := p.AppendBinary(nil)
	if got, err := DecodePacket(b); err != nil || !reflect.DeepEqual(got, p) {
		f.Errorf("%+v: %v", got, err)
	}
	f.Add(b)
	for _, p := range []*Packet{{health: diskImpaired,
		links: &linkReport{unheard: true, neighbors: []process.ID{2, 300}}},
		{health: partitioned, origin: 1, target: 2}} {
		b, _ := p.AppendBinary(nil)
		got, err := DecodePacket(b)
		if err != nil || got.health != p.health || !reflect.DeepEqual(got.links, p.links) ||
			got.origin != p.origin || got.target != p.target {
			f.Errorf("%+v, want %+v: %v", got, p, err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := DecodePacket(b); err == nil {
			again, _ := p.AppendBinary(nil)
			if _, err := DecodePacket(again); err != nil {
				t.Error(err)
			}
		}
	})
}
