package dynamo

import (
	"fmt"
	"testing"

	"althing/clock"
)

// largeVersions returns the versions of a key after its writers have taken turns to add so many elements.
func largeVersions(tb testing.TB, content Content, elements, writers int, add func(int) Change) []Version {
	const batch = 250
	var versions []Version
	for n := 0; n < elements; n += batch {
		c := command{key: key{Bucket: Bucket{Content: content}}}
		for i := n; i < n+batch; i++ {
			c.changes = append(c.changes, add(i))
		}
		i := n / batch % writers
		if i == len(versions) {
			versions = append(versions, Version{})
		}
		value, _, err := change(&c, versions, versions[i].Value, versions[i:i+1], uint64(i+1), clock.Hybrid(n))
		if err != nil {
			tb.Fatal(err)
		}
		versions[i].Value = value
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
				c := command{key: key{Bucket: Bucket{Content: x.content}}, changes: []Change{x.add(x.elements)}}
				b.ReportAllocs()
				for b.Loop() {
					if _, n, err := change(&c, versions, versions[0].Value, versions[:1], 1, 0); n != 1 {
						b.Fatal(n, err)
					}
				}
			})
		}
	}
}
