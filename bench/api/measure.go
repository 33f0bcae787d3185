package api

import (
	"context"
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
	"time"

	"althing/bench/result"
	"althing/internal/load"
)

// Part is what rows of this package are of.
const Part = "etcd API, three processes, durable, 256 B, 8 connections to the leader"

// A Load is what clients do.
type Load struct {
	Name     string
	Workload load.Workload
	Clients  int
	Watchers int
	Rate     float64 // requests per second; 0: a closed loop
}

// Loads are what is measured.
var Loads = []Load{
	{"put, 1 client", load.Put, 1, 0, 0},
	{"put, 64 clients", load.Put, 64, 0, 0},
	{"put, 256 clients", load.Put, 256, 0, 0},
	{"put, 1000 clients", load.Put, 1000, 0, 0},
	{"linearizable get, 1 client", load.Get, 1, 0, 0},
	{"linearizable get, 256 clients", load.Get, 256, 0, 0},
	{"linearizable get, 1000 clients", load.Get, 1000, 0, 0},
	{"serializable get, 256 clients", load.GetSerializable, 256, 0, 0},
	{"events, 1 writer, 1000 watchers", load.Watch, 1, 1000, 0},
	{"events, 1 writer, 10,000 watchers", load.Watch, 1, 10_000, 0},
	// In a closed loop, the server with the faster writes has more events to deliver.
	{"events, 10 writes per second, 10,000 watchers", load.Watch, 1, 10_000, 10},
	{"compare, put, else get, 256 clients", load.Txn, 256, 0, 0},
	{"range of 500 keys, 16 clients", load.Range, 16, 0, 0},
	{"lease lifecycle, 64 clients", load.Lease, 64, 0, 0},
}

// Options say how to measure.
type Options struct {
	Tool      string // of Measure: etcd's own program benchmark
	APIServer string // of MeasureAPIServer: the program kube-apiserver

	Dir           string // on the disk that is to be measured
	Warm, Measure time.Duration
	Ready         time.Duration  // of MeasureLiars and MeasureRanges: how long a load runs before all
	Loads         *regexp.Regexp // only loads whose names match; nil: all
	Profile       string         // a directory for CPU profiles of the members; none if empty
}

// wants reports whether a load is to be measured.
func (o *Options) wants(load string) bool { return o.Loads == nil || o.Loads.MatchString(load) }

// Measure starts a cluster of each server, and gives each load to one after
// the other. Rows that were measured before an error are returned too.
func Measure(ctx context.Context, servers []Server, o Options) (rows []result.Row, err error) {
	// The clients share the machine with the servers: as little of it as can be.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	return withClusters(ctx, servers, o, func(clusters []*Cluster) ([]result.Row, error) {
		return measureLoads(ctx, clusters, o)
	})
}

func measureLoads(ctx context.Context, clusters []*Cluster, o Options) (rows []result.Row, err error) {
	for _, l := range Loads {
		if !o.wants(l.Name) {
			continue
		}
		for _, c := range clusters {
			row, err := c.measure(ctx, l, o)
			if err != nil {
				return rows, fmt.Errorf("%s, %s: %w", c.name, l.Name, c.told(err))
			}
			rows = append(rows, row)
		}
	}
	independent, err := measureByTool(ctx, clusters, o)
	return append(rows, independent...), err
}

func (c *Cluster) measure(ctx context.Context, l Load, o Options) (result.Row, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return result.Row{}, err
	}
	report, err := c.run(ctx, l.Name, load.Options{
		Endpoints: []string{leader}, Workload: l.Workload, Clients: l.Clients, Connections: 8,
		Watchers: max(l.Watchers, 1), Rate: l.Rate,
	}, o)
	if err != nil {
		return result.Row{}, err
	}
	return row(report, Part, c.name, l.Name), nil
}

// row sums up what clients saw, and what it cost the servers.
func row(report *load.Report, part, system, name string) result.Row {
	row := result.Row{Part: part, System: system, Load: name, Errors: report.Failed()}
	for _, s := range report.Series { // of a watch, the last: events
		const micros = 1000 // in a millisecond
		row.PerSecond, row.P50, row.P99 = s.Throughput, s.Latency.P50*micros, s.Latency.P99*micros
	}
	for _, p := range report.CPU {
		if strings.HasPrefix(p.Name, "pid ") {
			row.CPU += p.MicrosPer
		} else {
			row.ClientCPU += p.MicrosPer
		}
	}
	return row
}
