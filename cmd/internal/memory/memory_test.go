package memory

import (
	"testing"
	"testing/fstest"
	"time"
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

func TestGrowthFollowsScanningAndAllocation(t *testing.T) {
	for _, c := range []struct {
		live, scanned, perSecond uint64 // MiB
		want                     int
	}{
		{0, 0, 1000, 100}, {8, 1, 1000, 100}, {64, 1, 1000, 50}, {400, 1, 2000, 25}, {320, 10, 1000, 50},
		{400, 30, 1000, 100},
		{400, 10, 160, 25}, {400, 10, 1, 12}, {40, 1, 1, 20},
	} {
		var before usage
		now := usage{time.Second, c.live << 20, c.scanned << 20, c.perSecond << 20}
		if got := growthPercent(before, now); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
