package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/bench/result"
	"althing/server/mode/sharded/admin"
)

// IdleRangesPart and IdleRanges are the part and the load of the row of MeasureIdleRanges.
const (
	IdleRangesPart = "an idle sharded cluster, three processes, the largest figure of any member"
	IdleRanges     = "200 idle ranges"
)

const (
	idleRanges = 200
	// shardPatience bounds the wait until all ranges have a leader and are balanced.
	shardPatience = 2 * time.Minute
	// untilIdle is the time between the last request and the measurement.
	untilIdle = 10 * time.Second
)

// MeasureIdleRanges measures what ranges cost a member when no client uses them. Each range was written once.
func MeasureIdleRanges(ctx context.Context, s Server, o Options) ([]result.Row, error) {
	if !o.wants(IdleRanges) {
		return nil, nil
	}
	progress("starting %d ranges", idleRanges)
	s.Args = append(slices.Clip(s.Args), fmt.Sprint("--ranges=", idleRanges))
	return withClusters(ctx, []Server{s}, o, func(clusters []*Cluster) ([]result.Row, error) {
		c := clusters[0]
		if err := c.writeEachRange(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", IdleRanges, c.told(err))
		}
		progress("%s: waiting %v, then measuring for %v", IdleRanges, untilIdle, o.Measure)
		if err := pause(ctx, untilIdle); err != nil {
			return nil, err
		}
		row, err := c.idleCost(ctx, o.Measure)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", IdleRanges, c.told(err))
		}
		return []result.Row{row}, nil
	})
}

// writeEachRange waits until all ranges exist and are balanced, and puts the first key of each.
func (c *Cluster) writeEachRange(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shardPatience)
	defer cancel()
	clients, stop, err := connect(c.endpoints[0], 1)
	if err != nil {
		return err
	}
	defer stop()
	for {
		l, err := admin.Ask(ctx, clients[0].ActiveConnection(), &admin.Request{Verb: admin.List})
		if err == nil && l.Settled && len(l.Ranges) == 1+idleRanges { // The first is the sequencer.
			return inParallel(objectConnections, idleRanges, func(i int) error {
				_, err := clients[0].Put(ctx, cmp.Or(string(l.Ranges[1+i].First), "\x00"), "value")
				return err
			})
		}
		if over := pause(ctx, 5*look); over != nil {
			return fmt.Errorf("wait for the ranges: %w", errors.Join(over, err))
		}
	}
}

// idleCost observes the members for d.
func (c *Cluster) idleCost(ctx context.Context, d time.Duration) (row result.Row, err error) {
	before, began := make([]time.Duration, len(c.members)), time.Now()
	for i, m := range c.members {
		if before[i], err = m.CPU(); err != nil {
			return row, err
		}
	}
	if err := pause(ctx, d); err != nil {
		return row, err
	}
	rows, err := peakMemory([]*Cluster{c}, IdleRangesPart, IdleRanges) // It fails if a member has exited.
	if err != nil {
		return row, err
	}
	row = rows[0]
	for i, m := range c.members {
		cpu, err := m.CPU()
		files, failed := m.OpenFiles()
		if err = errors.Join(err, failed); err != nil {
			return row, err
		}
		row.Core = max(row.Core, 100*(cpu-before[i]).Seconds()/time.Since(began).Seconds())
		row.Files = max(row.Files, float64(files))
	}
	return row, nil
}
