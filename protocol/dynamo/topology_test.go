package dynamo

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"althing/process"
	"althing/protocol/internal/roster"
)

// labelled returns a ring whose node i+1 is in the zone that letter i names; a dash is no zone.
func labelled(letters string, placements ...Placement) *Ring {
	m := &Ring{Zoning: Zoning{Placements: placements}}
	for i, letter := range letters {
		id := process.ID(i + 1)
		if m.Members = append(m.Members, id); letter != '-' {
			m.Zoning.Labels = append(m.Zoning.Labels, Label{id, 1, string(letter)})
		}
	}
	return m
}

func (m *Ring) topology() topology { return newTopology(Partitions, m.Members, m.Zoning) }

func randomLetters(r *rand.Rand) string {
	b := make([]byte, 1+r.IntN(10))
	for i := range b {
		b[i] = "abc-d"[r.IntN(2+len(b)%4)]
	}
	return string(b)
}

// fullest returns the most of these nodes that are in one zone.
func (t *topology) fullest(nodes []process.ID) (most int) {
	for _, id := range nodes {
		most = max(most, 1, t.neighbors(id, nodes))
	}
	return most
}

// TestSpreadIsOptimal: no other choice of owners has fewer of them in its fullest zone.
func TestSpreadIsOptimal(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		letters := randomLetters(r)
		m := labelled(letters)
		top := m.topology()
		for n := 1; n <= len(letters); n++ {
			best := 1
			for ; ; best++ { // the smallest bound per zone that leaves room for n
				var room []process.ID
				for _, id := range m.Members {
					if top.neighbors(id, room) < best {
						room = append(room, id)
					}
				}
				if len(room) >= n {
					break
				}
			}
			for i := range Partitions {
				owners := top.owners(Bucket{Copies: n}.place(i))
				if len(roster.Union(owners, nil)) != n || top.fullest(owners) != best {
					t.Fatalf("%s, %d copies: %v, and %d in a zone are possible", letters, n, owners, best)
				}
			}
		}
	}
}

// TestOneChangeReplacesOneOwner is what makes the quorums before and after a change overlap.
func TestOneChangeReplacesOneOwner(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	placement := Placement{1, []ZoneCopies{{"a", 3}, {"b", 2}}}
	for range 100 {
		before := "a" + randomLetters(r)
		at, letter := 1+r.IntN(len(before)), string("abc-"[r.IntN(4)])
		after := before[:at] + letter + before[min(at+1, len(before)):] // a new label, or a new node
		old, now := labelled(before, placement).topology(), labelled(after, placement).topology()
		for _, b := range []Bucket{{Copies: 1}, {Copies: 2}, {Copies: 3}, {Copies: 4}, {Copies: 5}, {Placement: 1}} {
			for i := range Partitions {
				was, is := old.owners(b.place(i)), now.owners(b.place(i))
				if len(roster.Without(was, is)) > 1 || len(roster.Without(is, was)) > 1 {
					t.Fatalf("from %s to %s, %+v moves from %v to %v", before, after, b, was, is)
				}
			}
		}
	}
}

// TestZonesAreBalanced: the nodes of a zone share its copies, and a zone has no more than the spread forces on it.
func TestZonesAreBalanced(t *testing.T) {
	for _, letters := range []string{"abcab", "abcabca", "abcabcabc", "aaabbbcccd", "aabb---", "a------"} {
		m, held := labelled(letters), map[process.ID]int{}
		for _, owners := range m.Owners(Bucket{Copies: Copies}) {
			for _, id := range owners {
				held[id]++
			}
		}
		top := m.topology()
		for _, id := range m.Members {
			even := Partitions * Copies / len(letters)
			forced := Partitions / max(1, top.neighbors(id, m.Members))
			if held[id] < min(even, forced)/2 || held[id] > min(2*even, 2*forced) {
				t.Errorf("%s: node %d holds %d partitions", letters, id, held[id])
			}
		}
	}
}

// TestNoZonesNoChange: a ring without labels, or whose labels were all removed, has the plain preference lists.
func TestNoZonesNoChange(t *testing.T) {
	m := labelled("-----")
	plain := newRing(Partitions, m.Members)
	if b, _ := m.AppendBinary(nil); !bytes.Equal(b, []byte{tagRing, 5, 1, 2, 3, 4, 5, 0}) {
		t.Errorf("the ring is encoded as %v", b)
	}
	for _, z := range []Zoning{{}, {Labels: []Label{{2, 2, ""}}}, labelled("abcde").Zoning} {
		top := newTopology(Partitions, m.Members, z)
		for i := range Partitions {
			up := func(id process.ID) bool { return i>>id&1 == 0 }
			got, want := top.prefer(Bucket{Copies: Copies}.place(i), up), prefer(plain[i], Copies, up)
			if !slices.Equal(top.walks[i], plain[i]) || !slices.Equal(got, want) {
				t.Fatalf("%v, partition %d: %v instead of %v", z, i, got, want)
			}
		}
	}
}

func TestFallbacksAreSpread(t *testing.T) {
	top := labelled("abcabcabc", Placement{1, []ZoneCopies{{"a", 2}, {"b", 2}}}).topology()
	zones := func(b Bucket, i int, up func(process.ID) bool) string {
		var all []byte
		for _, s := range top.prefer(b.place(i), up) {
			all = append(all, top.zones[s.node]...)
		}
		slices.Sort(all)
		return string(all)
	}
	for i := range Partitions {
		owners := top.owners(Bucket{Copies: Copies}.place(i))
		withoutOwners := func(id process.ID) bool { return !slices.Contains(owners[1:], id) }
		withoutA := func(id process.ID) bool { return top.zones[id] != "a" }
		onlyB := func(id process.ID) bool { return top.zones[id] == "b" }
		got := fmt.Sprint(zones(Bucket{Copies: 3}, i, withoutOwners), " ", zones(Bucket{Copies: 4}, i, withoutA), " ",
			zones(Bucket{Copies: 3}, i, onlyB), " ", zones(Bucket{Placement: 1}, i, withoutOwners), " ",
			zones(Bucket{Placement: 1}, i, withoutA))
		if want := "abc bbcc bbb aabb bb"; got != want {
			t.Fatalf("partition %d: the copies are in %s instead of %s", i, got, want)
		}
	}
}

func TestPlacementOwners(t *testing.T) {
	p := Placement{7, []ZoneCopies{{"a", 3}, {"b", 2}}}
	for letters, want := range map[string]string{"aaaabbbc-": "aaabb", "abbb": "abb", "acc": "ac", "cccccc": "ccccc"} {
		for _, owners := range labelled(letters, p).Owners(Bucket{Placement: 7}) {
			var got []byte
			for _, id := range owners {
				got = append(got, letters[id-1])
			}
			if slices.Sort(got); string(got) != want {
				t.Fatalf("%s: the copies are in %s instead of %s", letters, got, want)
			}
		}
	}
}

// TestZoningsCommute: two leaders may give one version to different labels, and the nodes must still agree.
func TestZoningsCommute(t *testing.T) {
	a := Zoning{[]Label{{1, 1, "x"}, {2, 2, "y"}}, []Placement{{1, []ZoneCopies{{"x", 1}}}}}
	b := Zoning{[]Label{{1, 1, "w"}, {2, 1, "a"}, {3, 1, "z"}}, []Placement{{1, []ZoneCopies{{"x", 2}}}}}
	want := Zoning{[]Label{{1, 1, "w"}, {2, 2, "y"}, {3, 1, "z"}}, a.Placements}
	if ab, ba := a.Join(b), b.Join(a); !reflect.DeepEqual(ab, want) || !reflect.DeepEqual(ba, want) {
		t.Errorf("%v and %v", ab, ba)
	}
	if a.digest() == want.digest() || want.digest() >= rebuildBit {
		t.Errorf("the digests are %x and %x", a.digest(), want.digest())
	}
}

func TestZoningOnTheWire(t *testing.T) {
	ring := *labelled("ab-", Placement{MaxPlacements, []ZoneCopies{{"a", 1}, {"b", 14}}})
	for _, m := range []process.Msg{&ring, &Held{1, ring, []place{3}}, &State{Life: 1, Ring: ring},
		&State{Life: rebuildBit, Ring: ring, Places: []Place{{Place: 3}}}} {
		b, _ := m.AppendBinary(nil)
		got, err := Decode(b)
		if err != nil {
			t.Fatal(m.Kind(), err)
		}
		if again, _ := got.AppendBinary(nil); !bytes.Equal(again, b) || !bytes.HasSuffix(b, ring.Zoning.append(nil)) {
			t.Errorf("%+v comes back as %+v", m, got)
		}
	}
	one := []ZoneCopies{{"a", 1}}
	for _, z := range []Zoning{
		{Labels: []Label{{0, 1, "a"}}}, {Labels: []Label{{1, 0, "a"}}}, {Labels: []Label{{2, 1, "a"}, {1, 1, "a"}}},
		{Placements: []Placement{{0, one}}}, {Placements: []Placement{{MaxPlacements + 1, one}}},
		{Placements: []Placement{{1, nil}}}, {Placements: []Placement{{1, []ZoneCopies{{"", 1}}}}},
		{Placements: []Placement{{1, []ZoneCopies{{"a", 8}, {"b", 8}}}}},
	} {
		b, _ := (&Ring{Zoning: z}).AppendBinary(nil)
		if _, err := Decode(b); err == nil {
			t.Errorf("%v is accepted", z)
		}
	}
}
