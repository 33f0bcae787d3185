package workload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/mode/sharded/admin"
	"althing/server/ranges"
	"althing/sim/wholecluster/rig"
)

const (
	// listEvery is how often a RangeLayout lists the ranges. No change of the replicas comes and goes in less time.
	listEvery = time.Second
	// nearlyFull is less free space than the reserve of a member on a simulated disk, which is 8 MiB.
	nearlyFull = 7 << 20
	// absentSuffix turns the first key of a range into a key of that range which no workload writes.
	absentSuffix = "\x00probe"
)

// A RangeLayout follows the directory of a sharded cluster through the admin API. It checks that the ranges tile the
// key space, that each of them serves, that a member with a full disk leads none, and that the placement converges.
type RangeLayout struct {
	cluster *rig.Cluster

	mu      sync.Mutex
	sharded bool
	fewest  int // voters that some group may have at the least
}

// NewRangeLayout returns the workload for a cluster that is not sharded yet.
func NewRangeLayout(c *rig.Cluster) *RangeLayout {
	return &RangeLayout{cluster: c, fewest: ranges.MaxCopies}
}

// Sharded reports whether the cluster has been seen with ranges.
func (l *RangeLayout) Sharded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sharded
}

// Tolerates is rig.Settings.Tolerates: the meta group and every range must keep a majority.
func (l *RangeLayout) Tolerates(members int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return (min(members, l.fewest) - 1) / 2
}

// Ask makes one request of the admin API.
func (l *RangeLayout) Ask(ctx context.Context, client *clientv3.Client, q admin.Request) (*admin.Listing, error) {
	listing, err := admin.Ask(ctx, client.ActiveConnection(), &q)
	if err != nil {
		return nil, fmt.Errorf("ranges %s: %w", q.Verb, err)
	}
	keyed := listing.Ranges[1:]
	for i, r := range keyed {
		next := keyed[(i+1)%len(keyed)]
		if !bytes.Equal(r.End, next.First) || (len(r.End) == 0) != (i == len(keyed)-1) {
			l.cluster.Failf("the ranges do not tile the key space: %s", DescribeRanges(listing))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	fewest := ranges.MaxCopies
	for _, r := range listing.Ranges {
		if fewest = min(fewest, len(r.Members)); r.Moving { // It may still have only its previous voters.
			fewest = min(fewest, l.fewest)
		}
	}
	l.sharded, l.fewest = true, fewest
	return listing, nil
}

// Await returns the first listing that is settled, as althing ranges --wait does, and that accept returns nil for.
func (l *RangeLayout) Await(ctx context.Context, accept func(*admin.Listing) error) (listing *admin.Listing, _ error) {
	var unmet error // It says more than the timeout of the last request.
	err := l.cluster.Ask(ctx, func(ctx context.Context, client *clientv3.Client) (err error) {
		if listing, err = l.Ask(ctx, client, admin.Request{Verb: admin.List}); err != nil {
			return err
		}
		if !listing.Settled {
			err = errors.New("the ranges are not settled")
		} else if accept != nil {
			err = accept(listing)
		}
		if err != nil {
			unmet = fmt.Errorf("%w: %s", err, DescribeRanges(listing))
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(unmet, err)
	}
	return listing, nil
}

// DescribeRanges returns a listing as one line.
func DescribeRanges(l *admin.Listing) string {
	text := fmt.Sprintf("%+v, draining %v", l.Settings, l.Draining)
	for _, r := range l.Ranges {
		text += fmt.Sprintf("; %d from %q on %v, leader %q, %d bytes", r.Range, r.First, r.Members, r.Leader, r.Bytes)
		if r.Moving {
			text += fmt.Sprintf(", moving from %v", r.Leaving)
		}
		if r.SplitAt != nil {
			text += fmt.Sprintf(", splitting at %q", r.SplitAt)
		}
	}
	return text
}

func (l *RangeLayout) listAt(ctx context.Context, m *rig.Machine) (*admin.Listing, error) {
	client, err := l.cluster.Etcd(m)
	if err != nil {
		return nil, err
	}
	return l.Ask(ctx, client, admin.Request{Verb: admin.List})
}

// Run implements rig.Workload.
func (l *RangeLayout) Run(ctx context.Context) {
	c := l.cluster
	var previous *admin.Listing
	version, since := int64(0), time.Now()
	for r := c.Random("range layout"); rig.Sleep(ctx, listEvery); {
		if !l.Sharded() {
			continue
		}
		request, cancel := context.WithTimeout(ctx, listEvery)
		listing, err := l.listAt(request, c.Pick(r))
		cancel()
		serving, now := c.Health()
		if now != version || len(serving) == 0 {
			version, since = now, time.Now()
		}
		if err != nil {
			continue
		}
		if previous != nil && len(listing.Ranges) > len(previous.Ranges) {
			c.Reach("range split")
		}
		if previous = listing; time.Since(since) > c.Patience/2 {
			l.checkFullDisks(listing, serving)
		}
	}
}

// checkFullDisks fails the run if a member whose disk has been full for long leads a range that a majority of healthy
// replicas could take over. Its stores may stall at any time while it sends heartbeats, and the range with them.
func (l *RangeLayout) checkFullDisks(listing *admin.Listing, serving []*rig.Machine) {
	for _, m := range l.cluster.Machines() {
		if m.Member() == nil || m.Disk.Free() > nearlyFull {
			continue
		}
		for _, r := range listing.Ranges {
			healthy := slices.DeleteFunc(slices.Clone(serving), func(o *rig.Machine) bool {
				return o == m || !slices.Contains(r.Members, o.Name)
			})
			if r.Leader == m.Name && !r.Moving && 2*len(healthy) > len(r.Members) {
				l.cluster.Failf("%s leads range %d although its disk is full: %s", m, r.Range, DescribeRanges(listing))
				return
			}
		}
	}
}

// Probe implements rig.Prober. It writes to and reads from each range alone, and then writes to all in one
// transaction. The writes delete absent keys, which goes through the log and is invisible to other workloads.
func (l *RangeLayout) Probe(ctx context.Context, m *rig.Machine) error {
	if !l.Sharded() {
		return nil
	}
	listing, err := l.listAt(ctx, m)
	if err != nil {
		return err
	}
	client, err := l.cluster.Etcd(m)
	if err != nil {
		return err
	}
	var all sync.WaitGroup
	var deletions []clientv3.Op
	errs := make([]error, len(listing.Ranges))
	for i, r := range listing.Ranges[1:] {
		key := string(r.First) + absentSuffix
		deletions = append(deletions, clientv3.OpDelete(key))
		all.Go(func() {
			_, err := client.Delete(ctx, key)
			if err == nil {
				_, err = client.Get(ctx, key)
			}
			if err != nil {
				errs[i] = fmt.Errorf("range %d: %w", r.Range, err)
			}
		})
	}
	all.Wait()
	if err = errors.Join(errs...); err == nil {
		// The ranges are locked one after the other, so a transaction over very many would not finish in time.
		_, err = client.Txn(ctx).Then(deletions[:min(len(deletions), 16)]...).Commit()
	}
	if err != nil {
		return fmt.Errorf("%w (%s)", err, DescribeRanges(listing))
	}
	return nil
}

// Check implements rig.Workload.
func (l *RangeLayout) Check(ctx context.Context) error {
	if !l.Sharded() {
		return nil
	}
	return l.Rebalanced(ctx)
}

// Rebalanced waits until every range has its number of replicas, all of them on members, and spread over the zones.
func (l *RangeLayout) Rebalanced(ctx context.Context) error {
	_, err := l.Await(ctx, func(listing *admin.Listing) error {
		machines := l.cluster.Machines()
		copies := min(listing.Settings.Copies, len(machines)-len(listing.Draining))
		for _, r := range listing.Ranges {
			for _, name := range r.Members {
				if !slices.ContainsFunc(machines, func(m *rig.Machine) bool { return m.Name == name }) {
					return fmt.Errorf("range %d is on %s, which is no member", r.Range, name)
				}
			}
			if !r.Placed && len(r.Members) != copies {
				return fmt.Errorf("range %d has %d replicas, not %d", r.Range, len(r.Members), copies)
			}
			if r.FatalZone != "" && !r.Placed && spreadable(listing) {
				return fmt.Errorf("range %d needs zone %s", r.Range, r.FatalZone)
			}
		}
		return nil
	})
	return err
}

// spreadable reports whether some range with the default number of replicas needs no zone, so that all can.
func spreadable(listing *admin.Listing) bool {
	return slices.ContainsFunc(listing.Ranges[1:], func(r admin.Range) bool {
		return r.FatalZone == "" && len(r.Members) == listing.Settings.Copies
	})
}
