package api

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/bench/result"
)

// LargePart is what rows of large requests are of. Its gap is the longest time
// without an answer to a client that puts 100 bytes every 10 ms meanwhile.
const LargePart = "large requests, three processes, durable, with small puts beside them"

// A LargeLoad is what clients with large requests do.
type LargeLoad struct {
	Name    string
	Clients int
	Bytes   int  // of a request
	Txn     bool // a transaction of ten puts, not one put
	Once    bool // each client asks once, all simultaneously
	Keys    int  // that are there before, with 100 bytes each
	Delete  bool // them, by one request
	Range   bool // over all of them
}

// LargeLoads are what is measured. Each asks for a little less than both servers
// take in by default, 1.5 MiB.
var LargeLoads = []LargeLoad{
	{Name: "put of 10 KB, 64 clients", Clients: 64, Bytes: 10_000},
	{Name: "put of 100 KB, 16 clients", Clients: 16, Bytes: 100_000},
	{Name: "put of 1 MB, 16 clients", Clients: 16, Bytes: 1_000_000},
	{Name: "transaction of 1.4 MB, 16 clients", Clients: 16, Bytes: 1_400_000, Txn: true},
	{Name: "1000 simultaneous puts of 100 KB", Clients: 1000, Bytes: 100_000, Once: true},
	{Name: "deletion of 300,000 keys", Clients: 1, Once: true, Keys: 300_000, Delete: true},
	{Name: "4 simultaneous ranges over 1,000,000 keys", Clients: 4, Once: true, Keys: 1_000_000, Range: true},
	{Name: "transaction of 1.4 MB beside 1,000,000 keys, 16 clients", Clients: 16, Bytes: 1_400_000, Txn: true,
		Keys: 1_000_000},
}

const (
	largeKeys     = 64 // written again and again, so that the quota is no limit
	largePuts     = 10 // of a transaction
	largeTimeout  = 5 * time.Second
	probeInterval = 10 * time.Millisecond
	probeTimeout  = 10 * time.Second
	megabyte      = 1e6
)

// MeasureLarge starts a cluster of each server, gives each load to one after the
// other, and returns a row for each.
func MeasureLarge(ctx context.Context, servers []Server, o Options) (rows []result.Row, err error) {
	dir, err := os.MkdirTemp(o.Dir, "large-")
	if err != nil {
		return nil, fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	for _, l := range LargeLoads {
		if !o.wants(l.Name) {
			continue
		}
		for i, s := range servers {
			// A cluster for each load: memory is then that of the load, and no load
			// pays for what the one before it left.
			c, err := Start(ctx, s, filepath.Join(dir, strconv.Itoa(len(rows)), strconv.Itoa(i)))
			if err != nil {
				return rows, err
			}
			row, err := c.large(ctx, l, o)
			if err != nil {
				err = fmt.Errorf("%s, %s: %w", c.name, l.Name, c.told(err))
			}
			if err = errors.Join(err, c.Stop()); err != nil {
				return rows, err
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// large gives the cluster one load.
func (c *Cluster) large(ctx context.Context, l LargeLoad, o Options) (row result.Row, err error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return row, err
	}
	clients, stop, err := connect(leader, 1+min(l.Clients, 16))
	if err != nil {
		return row, err
	}
	defer stop()
	before, err := clients[0].Status(ctx, leader)
	if err != nil {
		return row, err
	}
	if err := fill(ctx, clients, l.Keys); err != nil {
		return row, fmt.Errorf("put the keys that are there before: %w", err)
	}
	noise := make([]byte, l.Bytes+l.Clients)
	rand.NewChaCha8([32]byte{}).Read(noise)
	began := time.Now()
	running, end := context.WithCancel(ctx)
	defer end()
	var gap time.Duration
	var beside sync.WaitGroup
	beside.Go(func() { gap = probe(running, clients[0]) })
	w := &largeWork{l: l, until: began.Add(o.Measure), noise: string(noise)}
	var work sync.WaitGroup
	for i := range l.Clients {
		work.Go(func() { w.run(ctx, clients[1+i%(len(clients)-1)], i) })
	}
	work.Wait()
	took := time.Since(began)
	end()
	beside.Wait()
	after, err := clients[0].Status(ctx, leader)
	if err != nil {
		return row, fmt.Errorf("status afterwards: %w", err)
	}
	row = result.Row{
		Part: LargePart, System: c.name, Load: l.Name, PerSecond: float64(w.answered.Load()) / took.Seconds(),
		Errors: w.failed.Load(), Gap: float64(gap) / float64(time.Millisecond),
		Elections: float64(after.RaftTerm - before.RaftTerm),
	}
	if l.Once {
		row.PerSecond, row.Answered = 0, float64(w.answered.Load())
	}
	for _, m := range c.members {
		bytes, err := m.PeakMemory()
		if err != nil {
			return row, err
		}
		row.Memory = max(row.Memory, float64(bytes)/megabyte)
	}
	return row, nil
}

// there is what keys begin with that are there before.
const there = "there/"

// fill puts n keys, as many in a transaction as servers take by default.
func fill(ctx context.Context, clients []*clientv3.Client, n int) error {
	value := string(make([]byte, 100))
	return fillWith(ctx, clients, n, func(key int) clientv3.Op {
		return clientv3.OpPut(fmt.Sprintf("%s%08d", there, key), value)
	})
}

// fillWith is fill with other keys and values.
func fillWith(ctx context.Context, clients []*clientv3.Client, n int, put func(int) clientv3.Op) error {
	const most = 128
	var next atomic.Int64
	var work sync.WaitGroup
	errs := make([]error, len(clients))
	for i, c := range clients {
		work.Go(func() {
			for errs[i] == nil {
				at := int(next.Add(most)) - most
				if at >= n {
					return
				}
				var ops []clientv3.Op
				for key := at; key < min(at+most, n); key++ {
					ops = append(ops, put(key))
				}
				_, errs[i] = c.Txn(ctx).Then(ops...).Commit()
			}
		})
	}
	work.Wait()
	return errors.Join(errs...)
}

// connect returns clients with a connection each.
func connect(endpoint string, n int) (clients []*clientv3.Client, stop func(), err error) {
	stop = func() {
		for _, c := range clients {
			c.Close()
		}
	}
	for range n {
		c, err := clientv3.New(clientv3.Config{
			Endpoints: []string{endpoint}, Logger: zap.NewNop(), MaxCallSendMsgSize: 4 << 20,
		})
		if err != nil {
			stop()
			return nil, nil, err
		}
		clients = append(clients, c)
	}
	return clients, stop, nil
}

// probe puts 100 bytes again and again until ctx ends, and returns the longest
// time that passed between two answers.
func probe(ctx context.Context, c *clientv3.Client) (gap time.Duration) {
	value := string(make([]byte, 100))
	last := time.Now()
	tick := time.NewTicker(probeInterval)
	defer tick.Stop()
	for {
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
		_, err := c.Put(one, "small", value)
		cancel()
		gap = max(gap, time.Since(last))
		if err == nil {
			last = time.Now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return gap
		}
	}
}

// largeWork is what the clients of one load share.
type largeWork struct {
	l                LargeLoad
	until            time.Time
	noise            string // for values, or a store would compress them away
	answered, failed atomic.Uint64
}

// run is one client.
func (w *largeWork) run(ctx context.Context, c *clientv3.Client, i int) {
	value := w.noise[i : i+w.l.Bytes] // of each client another one
	for n := 0; ctx.Err() == nil && time.Now().Before(w.until) && (n == 0 || !w.l.Once); n++ {
		timeout := largeTimeout
		if w.l.Delete || w.l.Range {
			timeout = time.Minute
		}
		one, cancel := context.WithTimeout(ctx, timeout)
		err := w.ask(one, c, fmt.Sprintf("large/%d", (i*7+n)%largeKeys), value)
		cancel()
		if err != nil {
			w.failed.Add(1)
			continue
		}
		w.answered.Add(1)
	}
}

func (w *largeWork) ask(ctx context.Context, c *clientv3.Client, key, value string) error {
	switch {
	case w.l.Delete:
		r, err := c.Delete(ctx, there, clientv3.WithPrefix())
		if err == nil && int(r.Deleted) != w.l.Keys {
			err = fmt.Errorf("deleted %d keys, of %d", r.Deleted, w.l.Keys)
		}
		return err
	case w.l.Range:
		r, err := c.Get(ctx, there, clientv3.WithPrefix())
		if err == nil && len(r.Kvs) != w.l.Keys {
			err = fmt.Errorf("got %d keys, of %d", len(r.Kvs), w.l.Keys)
		}
		return err
	}
	if !w.l.Txn {
		_, err := c.Put(ctx, key, value)
		return err
	}
	var ops []clientv3.Op
	part := len(value) / largePuts
	for i := range largePuts {
		ops = append(ops, clientv3.OpPut(fmt.Sprintf("%s/%d", key, i), value[i*part:(i+1)*part]))
	}
	_, err := c.Txn(ctx).Then(ops...).Commit()
	return err
}
