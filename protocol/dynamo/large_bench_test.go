package dynamo

import (
	"fmt"
	"testing"
)

// nextVersion returns the version of a writer after its changes, each of which must have an effect.
func nextVersion(tb testing.TB, content Content, versions []Version, writer int, changes []Change) (v Version) {
	c := call{command: command{key: key{Bucket: Bucket{Content: content}}, changes: changes}}
	var a Answer
	var err error
	if actor := uint64(writer + 1); content == Any {
		a, _, err = c.edit(&Object{Versions: versions}, nil, actor, &v, 0)
	} else {
		v.Value, a.Changed, err = change(&c.command, versions, versions[writer:writer+1], actor)
	}
	if err != nil || a.Changed != len(changes) {
		tb.Fatalf("%d of %d changes had an effect: %v", a.Changed, len(changes), err)
	}
	return v
}

// largeVersions returns the versions of a key after its writers have taken turns to add so many elements.
func largeVersions(tb testing.TB, content Content, elements, writers int, add func(int) Change) []Version {
	const batch = 250
	var versions []Version
	for n := 0; n < elements; n += batch {
		var changes []Change
		for i := n; i < n+batch; i++ {
			changes = append(changes, add(i))
		}
		i := n / batch % writers
		if i == len(versions) {
			versions = append(versions, Version{})
		}
		versions[i] = nextVersion(tb, content, versions, i, changes)
	}
	return versions
}

// BenchmarkLargeChange adds one element to a large set or hash, which one node has written, or three.
func BenchmarkLargeChange(b *testing.B) {
	name := func(i int) string { return fmt.Sprintf("%05x", i*40503&0xfffff) }
	element := func(i int) Change { return Change{Do: Add, Value: []byte(name(i))} }
	field := func(i int) Change { return Change{Do: Assign, Path: []string{name(i)}, Value: []byte("1")} }
	for _, x := range []struct {
		name     string
		content  Content
		elements int
		add      func(int) Change
	}{
		{"redis-set", Any, 1000, element}, {"redis-set", Any, 10_000, element}, {"redis-set", Any, 90_000, element},
		{"redis-hash", Any, 30_000, field}, {"riak-set", Set, 30_000, element}, {"riak-hash", Hash, 30_000, field},
	} {
		for _, writers := range []int{1, 3} {
			b.Run(fmt.Sprintf("%s/%d/writers=%d", x.name, x.elements, writers), func(b *testing.B) {
				versions := largeVersions(b, x.content, x.elements, writers, x.add)
				changes := []Change{x.add(x.elements)}
				b.ReportAllocs()
				for b.Loop() {
					nextVersion(b, x.content, versions, 0, changes)
				}
			})
		}
	}
}

// BenchmarkLargeDelete deletes a large hash, field by field.
func BenchmarkLargeDelete(b *testing.B) {
	for _, fields := range []int{10_000, 40_000} {
		b.Run(fmt.Sprint(fields), func(b *testing.B) {
			versions := largeVersions(b, Any, fields, 1, func(i int) Change {
				return Change{Do: Assign, Path: []string{fmt.Sprintf("%05x", i*40503&0xfffff)}, Value: []byte("1")}
			})
			for b.Loop() {
				nextVersion(b, Any, versions, 0, []Change{{Do: Reset}})
			}
		})
	}
}
