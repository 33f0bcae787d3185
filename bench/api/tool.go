package api

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"althing/bench/result"
	"althing/internal/load"
)

// toolRequests take etcd a few seconds.
const toolRequests = 60_000

// toolLoads are arguments of etcd's own benchmark. It shows whether our load generator favours us.
var toolLoads = [][2]string{
	{"put, 1000 clients, by etcd's benchmark", "put --key-size=24 --val-size=256 --key-space-size=10000"},
	{"linearizable get, 1000 clients, by etcd's benchmark", "range --consistency=l " + toolKey},
}

// toolKey is the one key that the tool reads.
var toolKey = load.Key(0, keyBytes)

var toolReport = regexp.MustCompile(`(?s)Requests/sec:\s*([\d.]+).* 50% in ([\d.]+) secs.* 99% in ([\d.]+) secs`)

func measureByTool(ctx context.Context, clusters []*Cluster, o Options) (rows []result.Row, err error) {
	for _, l := range toolLoads {
		if !o.wants(l[0]) {
			continue
		}
		for _, c := range clusters {
			row, err := c.runTool(ctx, o.Tool, l[1])
			if err != nil {
				return rows, fmt.Errorf("%s, %s: %w", c.name, l[0], err)
			}
			row.Part, row.System, row.Load = Part, c.name, l[0]
			rows = append(rows, row)
		}
	}
	return rows, nil
}

func (c *Cluster) runTool(ctx context.Context, tool, args string) (row result.Row, err error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return row, err
	}
	clients, stop, err := connect(leader, 1)
	if err != nil {
		return row, err
	}
	defer stop()
	if _, err := clients[0].Put(ctx, toolKey, strings.Repeat("v", 256)); err != nil {
		return row, err
	}
	args += fmt.Sprintf(" --endpoints=%s --conns=8 --clients=1000 --total=%d", leader, toolRequests)
	before := c.spent()
	out, err := exec.CommandContext(ctx, tool, strings.Fields(args)...).CombinedOutput()
	row.CPU = float64((c.spent() - before).Microseconds()) / toolRequests
	found := toolReport.FindStringSubmatch(string(out))
	if err != nil || found == nil || strings.Contains(string(out), "Error distribution") {
		return row, fmt.Errorf("benchmark %s failed (%v): %s", args, err, out[max(0, len(out)-2000):])
	}
	number := func(i int) float64 { n, _ := strconv.ParseFloat(found[i], 64); return n } // the pattern has only digits
	row.PerSecond, row.P50, row.P99 = number(1), 1e6*number(2), 1e6*number(3)
	return row, nil
}

// spent returns the CPU time of all members that run.
func (c *Cluster) spent() (sum time.Duration) {
	for _, m := range c.members {
		if cpu, err := m.CPU(); err == nil {
			sum += cpu
		}
	}
	return sum
}
