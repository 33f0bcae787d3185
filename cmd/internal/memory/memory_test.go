package memory

import (
	"testing"
	"testing/fstest"
)

func TestContainerLimit(t *testing.T) {
	const v1, v2 = "sys/fs/cgroup/memory/", "sys/fs/cgroup/"
	for _, c := range []struct {
		groups string
		files  map[string]string
		want   int64
	}{
		{"", nil, 0},
		{"0::/\n", map[string]string{v2 + "memory.max": "max\n"}, 0},
		{"0::/\n", map[string]string{v2 + "memory.max": "300\n"}, 300},
		{"0::/a/b\n", map[string]string{v2 + "a/memory.max": "200\n", v2 + "a/b/memory.max": "300\n"}, 200},
		{"0::/a/b\n", map[string]string{v2 + "a/b/memory.max": "max\n", v2 + "c/memory.max": "5\n"}, 0},
		{"5:pids:/\n4:cpu,memory:/docker/x\n0::/\n", map[string]string{v1 + "memory.limit_in_bytes": "400\n"}, 400},
		{"4:memory:/\n", map[string]string{v1 + "memory.limit_in_bytes": "9223372036854771712\n"}, 0},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := ContainerLimit(root); got != c.want {
			t.Errorf("%q, %v: got %d, want %d", c.groups, c.files, got, c.want)
		}
	}
}

func TestGrowthFollowsWhatIsScanned(t *testing.T) {
	for _, c := range [][3]uint64{{0, 0, 100}, {8, 1, 100}, {64, 1, 50}, {400, 1, 25}, {320, 10, 50}, {400, 30, 100}} {
		if got := growthPercent(c[0]<<20, c[1]<<20); got != int(c[2]) {
			t.Errorf("%d MiB live, %d scanned: got %d, want %d", c[0], c[1], got, c[2])
		}
	}
}
