package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"althing/bench/result"
	"althing/internal/load"
	"althing/server/mode/sharded/admin"
	"althing/server/ranges"
)

// RangesPart is what rows of MeasureRanges are of.
const RangesPart = "ranges, three processes, durable, 256 B, 9 connections to all members"

// RangeCounts are the clusters that MeasureRanges compares; 0 is one that is not divided.
var RangeCounts = []int{0, 1, 8}

// RangesName returns the name of a cluster in rows.
func RangesName(n int) string {
	switch n {
	case 0:
		return "one group"
	case 1:
		return "1 range"
	}
	return fmt.Sprint(n, " ranges")
}

// RangeLoads are the loads of MeasureRanges.
var RangeLoads = []Load{
	{"put, 1 client", load.Put, 1, 0, 0},
	{"put, 256 clients", load.Put, 256, 0, 0},
	{"put, 1000 clients", load.Put, 1000, 0, 0},
	{"linearizable get, 1 client", load.Get, 1, 0, 0},
	{"linearizable get, 1000 clients", load.Get, 1000, 0, 0},
	{"compare, put, else get, 256 clients", load.Txn, 256, 0, 0},
	{"lease lifecycle, 64 clients", load.Lease, 64, 0, 0},
}

// rangeKeys is how many keys the loads use.
const rangeKeys = 10_000

// rangeTurn is how long a cluster has the load before the next one gets it.
const rangeTurn = 2 * time.Second

// MeasureRanges gives each load to a cluster of one group, and to clusters whose ranges have equal shares of its keys.
// All clusters run at the same time and are asked in turns, so that a change of the machine's speed falls on all alike.
func MeasureRanges(ctx context.Context, s Server, o Options) (rows []result.Row, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	dir, err := os.MkdirTemp(o.Dir, "ranges-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	s.Profiled = s.Profiled && o.Profile != ""
	var clusters []*Cluster
	defer func() {
		for _, c := range clusters {
			err = errors.Join(err, c.Stop())
		}
	}()
	for _, n := range RangeCounts {
		s.Name = RangesName(n)
		c, err := Start(ctx, s, filepath.Join(dir, strconv.Itoa(n)))
		if err != nil {
			return nil, err
		}
		if clusters = append(clusters, c); n == 0 {
			continue
		}
		if err := c.divide(ctx, n); err != nil {
			return nil, c.told(err)
		}
	}
	give := func(c *Cluster, l Load, o Options, turn int) (*load.Report, error) {
		first := turn % len(c.endpoints) // a single client asks each member in turn: a leader answers sooner
		report, err := c.run(ctx, l.Name, load.Options{Endpoints: slices.Concat(c.endpoints[first:], c.endpoints[:first]),
			Workload: l.Workload, Clients: l.Clients, Connections: 9, Keys: rangeKeys, Filled: turn > 0}, o)
		if err != nil {
			return nil, fmt.Errorf("%s, %s: %w", c.name, l.Name, c.told(err))
		}
		return report, nil
	}
	for i := 0; o.Ready > 0 && i < len(clusters); i++ { // until all keys exist, and the processes have their memory
		if _, err := give(clusters[i], Load{"getting ready", load.Put, 1000, 0, 0}, Options{Warm: -1,
			Measure: o.Ready}, 0); err != nil {
			return nil, err
		}
	}
	turns := 1 // a profile is of one piece
	if o.Profile == "" {
		turns = max(1, int(o.Measure/rangeTurn))
		o.Measure, o.Warm = o.Measure/time.Duration(turns), min(o.Warm, rangeTurn/10)
	}
	for _, l := range RangeLoads {
		if !o.wants(l.Name) {
			continue
		}
		measured := make([][]result.Row, len(clusters))
		for turn := range turns {
			for i, c := range clusters {
				report, err := give(c, l, o, turn)
				if err != nil {
					return rows, err
				}
				measured[i] = append(measured[i], row(report, RangesPart, c.name, l.Name))
			}
		}
		for _, turns := range measured {
			rows = append(rows, result.Total(turns))
		}
	}
	return rows, nil
}

// divide gives a cluster n ranges that no load splits.
func (c *Cluster) divide(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	clients, stop, err := connect(c.endpoints[0], 1)
	if err != nil {
		return err
	}
	defer stop()
	requests := []admin.Request{{Verb: admin.Set, Settings: admin.Settings{Settings: ranges.Settings{SplitRate: 1e9}}}}
	for i := 1; i < n; i++ {
		requests = append(requests, admin.Request{Verb: admin.Split, Key: []byte(load.Key(i*rangeKeys/n, keyBytes))})
	}
	for {
		q := admin.Request{Verb: admin.List}
		if len(requests) > 0 {
			q = requests[0]
		}
		l, err := admin.Ask(ctx, clients[0].ActiveConnection(), &q)
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("divide into %d ranges: %w", n, errors.Join(err, ctx.Err()))
		case err == nil && len(requests) > 0:
			requests = requests[1:]
		case err == nil && l.Settled:
			return nil
		default:
			time.Sleep(look)
		}
	}
}
