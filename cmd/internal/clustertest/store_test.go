package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"althing/cmd/internal/clustertest/client"
)

// A store is a system in memory that serves every workload. Between 0:10 and 0:20 it is flaky, and has its bug.
type store struct {
	workload, bug string
	began         time.Time

	mu       sync.Mutex
	r        *rand.Rand
	current  data
	snapshot *data // from 0:10
	restored bool
}

type data struct {
	numbers map[string]int64
	lists   map[string][]any
	expires map[string]time.Time
}

func (d data) clone() *data {
	return &data{maps.Clone(d.numbers), maps.Clone(d.lists), maps.Clone(d.expires)}
}

func newStore(workload, bug string) *store {
	return &store{workload: workload, bug: bug, began: time.Now(), r: rand.New(rand.NewPCG(1, 2)),
		current: data{map[string]int64{}, map[string][]any{}, map[string]time.Time{}}}
}

type conn struct {
	*store
	node string
}

func (s *store) open(_ context.Context, c *client.Config) (client.Conn, error) {
	return conn{s, c.Nodes[0].Name}, nil
}

func (conn) Close() {}

func (c conn) Do(_ context.Context, op client.Op) (any, error) {
	time.Sleep(time.Millisecond)
	defer time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Since(c.began)
	faulty, over := now > 10*time.Second && now < 20*time.Second, now >= 20*time.Second
	if faulty && c.snapshot == nil {
		c.snapshot = c.current.clone()
	}
	if over && c.bug == "rollback" && !c.restored {
		c.current, c.restored = *c.snapshot.clone(), true
	}
	switch {
	case c.bug == "dies" && over, c.bug == "one dies" && over && c.node == "a",
		c.bug == "read-only" && op.F != "read", c.bug == "no "+op.F:
		return nil, errors.New("unavailable")
	case c.bug == "stale" && faulty && op.F == "read", c.bug == "diverges" && over && op.F == "read" && c.node == "a":
		return c.snapshot.apply(c.workload, op)
	case faulty && c.r.IntN(10) == 0:
		if c.r.IntN(2) == 0 {
			_, _ = c.current.apply(c.workload, op)
		}
		return nil, errors.New("connection reset")
	}
	return c.current.apply(c.workload, op)
}

func (d *data) apply(workload string, op client.Op) (any, error) {
	n, exists := d.numbers[op.Key]
	switch v := op.Value.(type) {
	case nil:
		return d.read(workload, op.Key), nil
	case client.Swap:
		if !exists || n != v[0] {
			return nil, client.ErrRefused
		}
		d.numbers[op.Key] = v[1]
	case client.Balances:
		for account, balance := range v {
			d.numbers[op.Key+account] = balance.(int64)
		}
	case client.Transfer:
		if d.numbers[op.Key+v.From] < v.Amount {
			return nil, client.ErrRefused
		}
		d.numbers[op.Key+v.From] -= v.Amount
		d.numbers[op.Key+v.To] += v.Amount
	case []client.Action:
		v = slices.Clone(v)
		for i, a := range v {
			if key := fmt.Sprint(a[1]); a[0] == "append" {
				d.lists[key] = append(slices.Clip(d.lists[key]), a[2])
			} else {
				v[i][2] = append([]any{}, d.lists[key]...)
			}
		}
		return v, nil
	case int64:
		switch held := time.Now().Before(d.expires[op.Key]); {
		case op.F == "write":
			d.numbers[op.Key] = v
		case workload == "set":
			d.lists[op.Key] = append(slices.Clip(d.lists[op.Key]), v)
		case workload == "counter":
			d.numbers[op.Key] += v
		case op.F == "acquire" && !held:
			d.numbers[op.Key], d.expires[op.Key] = n+1, time.Now().Add(time.Duration(v)*time.Millisecond)
			return n + 1, nil
		case op.F == "release" && v == n:
			delete(d.expires, op.Key)
		default:
			return nil, client.ErrRefused
		}
	}
	return nil, nil
}

func (d *data) read(workload, key string) any {
	switch n, exists := d.numbers[key]; {
	case workload == "set":
		return append([]any{}, d.lists[key]...)
	case workload == "bank":
		all := client.Balances{}
		for _, account := range client.Accounts {
			all[account] = d.numbers[key+account]
		}
		return all
	case exists:
		return n
	}
	return nil
}
