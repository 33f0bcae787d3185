package objects

import (
	"context"
	"encoding/csv"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"althing/bench/child"
)

// benchmarkCommands are the rows of the table. redis-benchmark replaces each # by a random number below
// benchmarkKeys, so the sets and hashes stay small. GET follows SET, and reads its keys.
var benchmarkCommands = []struct{ name, template string }{
	{"SET", "SET key:# VALUE"},
	{"SET EX", "SET session:# VALUE EX 3600"},
	{"GET", "GET key:#"},
	{"INCR", "INCR counter:#"},
	{"SADD", "SADD set:# #"},
	{"HSET", "HSET hash:# # VALUE"},
}

const (
	// benchmarkClients is the default of redis-benchmark.
	benchmarkClients = 50
	// benchmarkKeys is so small that the warm-up writes nearly all keys that GET reads.
	benchmarkKeys = 10_000
	// probeRequests is the length of the run that tells how many requests fill Options.Measure.
	probeRequests = 4000
)

// RedisBenchmark runs redis-benchmark against Redis and against clusters of one and three members, in turns, and
// returns a Markdown table.
func RedisBenchmark(ctx context.Context, o Options) (table string, err error) {
	dir, err := os.MkdirTemp(o.Dir, "redis-")
	if err != nil {
		return "", fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	single := func(ctx context.Context, log *os.File, dir string) ([]*child.Child, []string, error) {
		return o.cluster(ctx, log, dir, 1)
	}
	systems := []*system{{name: "Redis"}, {name: "1 member"}, {name: "3 members"}}
	table = "| command | pipeline |"
	for i, start := range []starter{o.redis, single, o.members} {
		s := systems[i]
		s.ask = set
		defer s.stop()
		if err := o.begin(ctx, s, filepath.Join(dir, strconv.Itoa(i)), start); err != nil {
			return "", s.told(err)
		}
		if _, err := redisBenchmark(ctx, s.addrs[0], benchmarkCommands[0].template, 16, 4*benchmarkKeys); err != nil {
			return "", s.told(err)
		}
		table += fmt.Sprintf(" %s, per second | p50 ms | p99 ms |", s.name)
	}
	table += "\n|---|---:|" + strings.Repeat("---:|", 3*len(systems)) + "\n"
	for _, pipeline := range []int{1, 16} {
		for _, c := range benchmarkCommands {
			row := fmt.Sprintf("| %s | %d |", c.name, pipeline)
			for _, s := range systems {
				f, err := o.benchmarkCell(ctx, s.addrs[0], c.template, pipeline)
				if err != nil {
					return table, s.told(err)
				}
				row += fmt.Sprintf(" %.0f | %.1f | %.1f |", f.perSecond, f.p50, f.p99)
			}
			table += row + "\n"
		}
	}
	return table, nil
}

// figures are the result of one run. Latencies are in milliseconds.
type figures struct{ perSecond, p50, p99 float64 }

// benchmarkCell measures for about o.Measure. redis-benchmark has no option for a duration.
func (o *Options) benchmarkCell(ctx context.Context, addr, template string, pipeline int) (figures, error) {
	probe, err := redisBenchmark(ctx, addr, template, pipeline, probeRequests)
	if err != nil {
		return probe, err
	}
	defer time.Sleep(o.Measure / 8) // What the system has deferred should not fall on the next one.
	return redisBenchmark(ctx, addr, template, pipeline, max(probeRequests, int(probe.perSecond*o.Measure.Seconds())))
}

// redisBenchmark runs the program once. It fails at the first error reply.
func redisBenchmark(ctx context.Context, addr, template string, pipeline, requests int) (f figures, err error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return f, err
	}
	command := strings.NewReplacer("#", "__rand_int__", "VALUE", strings.Repeat("x", valueBytes)).Replace(template)
	args := strings.Fields(fmt.Sprintf("-h %s -p %s -c %d -r %d -P %d -n %d --csv %s", host, port, benchmarkClients,
		benchmarkKeys, pipeline, requests, command))
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "redis-benchmark", args...).CombinedOutput()
	if err != nil {
		return f, fmt.Errorf("redis-benchmark %s: %w: %s", template, err, out)
	}
	// The columns are test, rps, and the latencies avg, min, p50, p95, p99 and max.
	rows, err := csv.NewReader(strings.NewReader(string(out))).ReadAll()
	if err != nil || len(rows) != 2 || len(rows[1]) != 8 {
		return f, fmt.Errorf("redis-benchmark %s: expected a header and a row of 8 columns: %s", template, out)
	}
	_, err = fmt.Sscan(rows[1][1]+" "+rows[1][4]+" "+rows[1][6], &f.perSecond, &f.p50, &f.p99)
	return f, err
}
