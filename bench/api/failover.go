package api

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/bench/result"
)

// FailoverPart is the part of the rows that say how long writes pause when the leader crashes.
const FailoverPart = "time until writes resume after SIGKILL of the leader, three processes, default settings"

// The rows of FailoverPart.
const (
	MedianFailover  = "failover, median of 7 kills"
	LongestFailover = "failover, longest of 7 kills"
)

const (
	kills = 7
	// A write starts every writeInterval, whether or not earlier ones were answered. A write that was forwarded to the
	// dead leader therefore delays no other, and writeDeadline does not show in the result.
	writeInterval, writeDeadline = 10 * time.Millisecond, 250 * time.Millisecond
	// beforeKill is the shortest time of writes before a kill. Up to as much again is added at random, so that the kill
	// has no fixed phase relative to the heartbeats.
	beforeKill = 500 * time.Millisecond
)

// measureFailover kills the leaders of fresh clusters in turns.
func measureFailover(ctx context.Context, servers []Server, o Options) ([]result.Row, error) {
	if !o.wants(MedianFailover) {
		return nil, nil
	}
	return withClusters(ctx, servers, o, func(clusters []*Cluster) (rows []result.Row, err error) {
		seconds := make([][]float64, len(clusters))
		for kill := range kills {
			for i, c := range clusters {
				took, err := c.failOver(ctx, kill)
				if err != nil {
					return nil, fmt.Errorf("%s, failover: %w", c.name, c.told(err))
				}
				progress("kill %d of %d: %s resumed after %.2f s", kill+1, kills, c.name, took.Seconds())
				seconds[i] = append(seconds[i], took.Seconds())
			}
		}
		for i, c := range clusters {
			slices.Sort(seconds[i])
			rows = append(rows,
				result.Row{Part: FailoverPart, System: c.name, Load: MedianFailover, Seconds: seconds[i][kills/2]},
				result.Row{Part: FailoverPart, System: c.name, Load: LongestFailover, Seconds: seconds[i][kills-1]})
		}
		return rows, nil
	})
}

// failOver kills the leader, and returns the time from the signal until a follower acknowledges a write that was sent
// after the leader's exit. It then restarts the member. Successive turns alternate between the followers.
func (c *Cluster) failOver(ctx context.Context, turn int) (time.Duration, error) {
	endpoint, err := c.Leader(ctx)
	if err != nil {
		return 0, err
	}
	leader, n := slices.Index(c.endpoints, endpoint), len(c.endpoints)
	clients, stop, err := connect(c.endpoints[(leader+1+turn%(n-1))%n], 1)
	if err != nil {
		return 0, err
	}
	defer stop()
	for until := time.Now().Add(beforeKill + rand.N(beforeKill)); time.Now().Before(until); {
		if _, err := firstWrite(ctx, clients[0]); err != nil {
			return 0, err
		}
		time.Sleep(writeInterval)
	}
	if now, err := c.ask(ctx, clients[0]); err != nil || now != endpoint {
		return 0, errors.Join(errors.New("the leader changed before it was killed"), err)
	}
	killed := time.Now()
	if err := c.members[leader].Kill(); err != nil {
		return 0, err
	}
	resumed, err := firstWrite(ctx, clients[0])
	_, failed := c.restart(ctx, leader)
	return resumed.Sub(killed), errors.Join(err, failed)
}

// firstWrite starts a put every writeInterval, and returns when the first one was acknowledged.
func firstWrite(ctx context.Context, client clientv3.KV) (time.Time, error) {
	var writes sync.WaitGroup
	defer writes.Wait()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	acknowledged := make(chan time.Time, 1)
	tick := time.NewTicker(writeInterval)
	defer tick.Stop()
	for {
		writes.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, writeDeadline)
			defer cancel()
			if _, err := client.Put(ctx, "failover", "value"); err != nil {
				return
			}
			select {
			case acknowledged <- time.Now():
			default: // An earlier write was acknowledged.
			}
		})
		select {
		case at := <-acknowledged:
			return at, nil
		case <-tick.C:
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("wait for an acknowledged write: %w", ctx.Err())
		}
	}
}
