package api

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/bench/child"
	"althing/bench/result"
	"althing/internal/load"
)

const (
	keyBytes = 24 // as loads have them by default
	// restartPatience bounds the wait for a member that reads all its keys at the start.
	restartPatience = 10 * time.Minute
)

// MeasureStored fills a cluster of each server with so many keys, writes and reads them at random, and restarts a
// member. One cluster runs at a time, for the memory that it takes.
func MeasureStored(ctx context.Context, servers []Server, o Options, keys int) (rows []result.Row, err error) {
	for _, s := range servers {
		s.Args = append(slices.Clip(s.Args), fmt.Sprint("--quota-backend-bytes=", int64(32)<<30))
		s.Profiled = s.Profiled && o.Profile != ""
		got, failed := stored(ctx, s, o, keys)
		if rows = append(rows, got...); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s with %d keys: %w", s.Name, keys, failed))
		}
	}
	return rows, err
}

func stored(ctx context.Context, s Server, o Options, keys int) (rows []result.Row, err error) {
	part := fmt.Sprintf("etcd API, three processes, durable, %d keys with values of 100 B", keys)
	dir, err := os.MkdirTemp(o.Dir, "stored-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	c, err := Start(ctx, s, dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Stop()) }()
	add := func(r result.Row) {
		peak, _ := c.members[0].PeakMemory() // without it, the cell stays empty
		r.Part, r.System, r.Memory = part, s.Name, float64(peak)/1e6
		rows = append(rows, r)
	}
	leader, err := c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	clients, stop, err := connect(leader, 8)
	if err != nil {
		return nil, err
	}
	defer stop()
	fmt.Fprintf(os.Stderr, "filling %s with %d keys\n", s.Name, keys)
	began := time.Now()
	if err := fillWith(ctx, clients, keys, randomPut); err != nil {
		return nil, c.told(err)
	}
	add(result.Row{Load: "filling, 128 keys at a time", Seconds: time.Since(began).Seconds()})
	for _, w := range []load.Workload{load.Put, load.Get} {
		name := fmt.Sprintf("%s of any key, 1000 clients", w)
		report, err := c.run(ctx, name, load.Options{Endpoints: []string{leader}, Workload: w, Clients: 1000,
			Keys:   keys,
			Filled: true, Seed: uint64(len(rows)), ValueBytes: 100}, o)
		if err != nil {
			return rows, err
		}
		add(row(report, part, s.Name, name))
	}
	for _, r := range []struct {
		load string
		stop func(*child.Child) error
	}{
		{"restart of a member after kill -9", (*child.Child).Kill},
		{"restart of a member after SIGINT", func(m *child.Child) error { return m.Interrupt(time.Minute) }},
	} {
		if err := r.stop(c.members[0]); err != nil {
			return rows, err
		}
		took, err := c.restart(ctx, 0)
		if err != nil {
			return rows, err
		}
		add(result.Row{Load: r.load, Seconds: took.Seconds()})
	}
	return rows, nil
}

// randomPut has a value that no store can compress.
func randomPut(n int) clientv3.Op { return clientv3.OpPut(load.Key(n, keyBytes), randomValue(100)) }

func randomValue(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return string(value)
}

// restart starts member i again, and returns the time until it answers a linearizable read.
func (c *Cluster) restart(ctx context.Context, i int) (time.Duration, error) {
	began := time.Now()
	m, err := child.Start(ctx, c.log, c.path, c.args[i]...)
	if err != nil {
		return 0, err
	}
	c.members[i] = m
	for ctx.Err() == nil && time.Since(began) < restartPatience {
		clients, stop, err := connect(c.endpoints[i], 1) // a new one, which does not wait to dial again
		if err != nil {
			return 0, err
		}
		try, cancel := context.WithTimeout(ctx, 2*look)
		_, err = clients[0].Get(try, load.Key(0, keyBytes))
		cancel()
		if stop(); err == nil {
			return time.Since(began), nil
		}
	}
	return 0, c.told(errors.New("the member does not answer after its restart"))
}
