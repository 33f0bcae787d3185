package operator

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/mode/sharded/admin"
	"althing/server/ranges"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// Ranges has the procedures of althing ranges. They need a sharded cluster.
type Ranges struct {
	*rig.Cluster
	Layout *workload.RangeLayout
}

// Procedures returns one for each request of the admin API. There is none for merges, since ranges are never merged.
func (o Ranges) Procedures() []rig.Procedure {
	return []rig.Procedure{
		{Name: "split ranges", Run: o.split},
		{Name: "pin a prefix", Run: o.pin},
		{Name: "move a range", Run: o.move},
		{Name: "transfer a range's leadership", Run: o.transfer},
		{Name: "drain a member", Run: o.drainAndKeep},
		{Name: "change the range settings", Run: o.changeSettings},
	}
}

// DrawRangeSettings returns settings whose thresholds the workloads reach.
func DrawRangeSettings(r *rng.Source) ranges.Settings {
	return ranges.Settings{Ranges: 1 + r.Below(5), Copies: rng.Pick(r, []int{1, 2, 3, 3, 3, 3, 3, 3, 3, 4, 5}),
		SplitBytes: int64(r.Scale(256<<10, 4<<20)), SplitRate: float64(r.Scale(1, 200))}
}

// request retries a request until it succeeds.
func (o Ranges) request(ctx context.Context, q admin.Request) (listing *admin.Listing, _ error) {
	if q.Verb != admin.List {
		o.Logf("ranges %s: key %q, range %d, members %v, %+v", q.Verb, q.Key, q.Range, q.Members, q.Settings.Settings)
	}
	err := o.Ask(ctx, func(ctx context.Context, client *clientv3.Client) (err error) {
		listing, err = o.Layout.Ask(ctx, client, q)
		return err
	})
	return listing, err
}

// Set changes the settings, and shards the cluster unless it is sharded.
func (o Ranges) Set(ctx context.Context, s ranges.Settings) error {
	if _, err := o.request(ctx, admin.Request{Verb: admin.Set, Settings: admin.Settings{Settings: s}}); err != nil {
		return err
	}
	return o.Layout.Rebalanced(ctx)
}

func (o Ranges) changeSettings(ctx context.Context, r *rng.Source) error {
	return o.Set(ctx, DrawRangeSettings(r))
}

// liveKey returns a key that some workload uses. Each group of keys with the same first letter is as likely.
func (o Ranges) liveKey(ctx context.Context, r *rng.Source) (key []byte, _ error) {
	var all *clientv3.GetResponse
	if err := o.Ask(ctx, func(ctx context.Context, client *clientv3.Client) (err error) {
		all, err = client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		return err
	}); err != nil {
		return nil, fmt.Errorf("list the keys: %w", err)
	}
	var groups [][][]byte
	for i, kv := range all.Kvs {
		if i == 0 || kv.Key[0] != all.Kvs[i-1].Key[0] {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], kv.Key)
	}
	if len(groups) == 0 {
		return nil, rig.ErrSkipped
	}
	return rng.Pick(r, rng.Pick(r, groups)), nil
}

// awaitBoundaries waits until a range begins at each key.
func (o Ranges) awaitBoundaries(ctx context.Context, keys ...[]byte) error {
	_, err := o.Layout.Await(ctx, func(l *admin.Listing) error {
		for _, key := range keys {
			if !slices.ContainsFunc(l.Ranges, func(r admin.Range) bool { return bytes.Equal(r.First, key) }) {
				return fmt.Errorf("no range begins at %q", key)
			}
		}
		return nil
	})
	return err
}

// split asks for several splits at once, between the keys of the workloads.
func (o Ranges) split(ctx context.Context, r *rng.Source) error {
	var keys [][]byte
	for range 1 + r.Below(3) {
		key, err := o.liveKey(ctx, r)
		if err == nil {
			_, err = o.request(ctx, admin.Request{Verb: admin.Split, Key: key})
		}
		if keys = append(keys, key); err != nil {
			return err
		}
	}
	return o.awaitBoundaries(ctx, keys...)
}

func (o Ranges) pin(ctx context.Context, r *rng.Source) error {
	key, err := o.liveKey(ctx, r)
	if err != nil {
		return err
	}
	prefix := key[:1+r.Below(len(key))]
	if _, err := o.request(ctx, admin.Request{Verb: admin.Pin, Key: prefix}); err != nil {
		return err
	}
	if err := o.awaitBoundaries(ctx, prefix, ranges.PrefixSpan(prefix).End); err != nil {
		return err
	}
	return o.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := o.Layout.Ask(ctx, client, admin.Request{Verb: admin.Unpin, Key: prefix})
		if err != nil && strings.Contains(err.Error(), "is not among those that are pinned") {
			return nil // An earlier attempt has taken effect.
		}
		return err
	})
}

// someNames returns n of the names, in a random order.
func someNames(r *rng.Source, names []string, n int) []string {
	names = slices.Clone(names)
	for i := range names {
		j := i + r.Below(len(names)-i)
		names[i], names[j] = names[j], names[i]
	}
	return names[:min(n, len(names))]
}

// move moves a range or the sequencer. It may change the destination while the first move is in progress.
func (o Ranges) move(ctx context.Context, r *rng.Source) error {
	listing, err := o.request(ctx, admin.Request{Verb: admin.List})
	if err != nil {
		return err
	}
	var names []string
	for _, m := range o.Machines() {
		names = append(names, m.Name)
	}
	x := rng.Pick(r, listing.Ranges)
	if r.Below(2) == 0 {
		first := admin.Request{Verb: admin.Move, Range: x.Range, Members: someNames(r, names, len(x.Members)),
			IgnoreZones: true}
		if _, err := o.request(ctx, first); err != nil {
			return err
		}
		rig.Sleep(ctx, r.Between(0, o.Election))
	}
	return o.place(ctx, r, x.Range, someNames(r, names, len(x.Members)))
}

// transfer names another leader among the replicas that a range has.
func (o Ranges) transfer(ctx context.Context, r *rng.Source) error {
	listing, err := o.request(ctx, admin.Request{Verb: admin.List})
	if err != nil {
		return err
	}
	x := rng.Pick(r, listing.Ranges)
	members := someNames(r, x.Members, len(x.Members))
	if members[0] == x.Leader {
		members = append(members[1:], members[0])
	}
	return o.place(ctx, r, x.Range, members)
}

// place waits until a group is on some members and the first leads it. Then it may restore automatic placement.
func (o Ranges) place(ctx context.Context, r *rng.Source, group uint32, members []string) error {
	move := admin.Request{Verb: admin.Move, Range: group, Members: members, IgnoreZones: true}
	if _, err := o.request(ctx, move); err != nil {
		return err
	}
	_, err := o.Layout.Await(ctx, func(l *admin.Listing) error {
		x := l.Ranges[slices.IndexFunc(l.Ranges, func(x admin.Range) bool { return x.Range == group })]
		if x.Leader != members[0] ||
			!slices.Equal(slices.Sorted(slices.Values(x.Members)), slices.Sorted(slices.Values(members))) {
			return fmt.Errorf("range %d is not on %v with the first as its leader", group, members)
		}
		return nil
	})
	if err == nil && r.Below(2) == 0 {
		_, err = o.request(ctx, admin.Request{Verb: admin.Move, Range: group})
	}
	return err
}

// drain waits until a member has no replica.
func (o Ranges) drain(ctx context.Context, m *rig.Machine) error {
	if _, err := o.request(ctx, admin.Request{Verb: admin.Drain, Members: []string{m.Name}}); err != nil {
		return err
	}
	_, err := o.Layout.Await(ctx, func(l *admin.Listing) error {
		if slices.ContainsFunc(l.Ranges, func(x admin.Range) bool { return slices.Contains(x.Members, m.Name) }) {
			return fmt.Errorf("%s is drained, but has a replica", m)
		}
		return nil
	})
	return err
}

func (o Ranges) drainAndKeep(ctx context.Context, r *rng.Source) error {
	if len(o.Machines()) == 1 {
		return rig.ErrSkipped
	}
	m := o.Pick(r)
	if err := o.drain(ctx, m); err != nil {
		return err
	}
	if _, err := o.request(ctx, admin.Request{Verb: admin.Keep, Members: []string{m.Name}}); err != nil {
		return err
	}
	return o.Layout.Rebalanced(ctx)
}

// BeforeRemove is rig.Hooks.BeforeRemove. The removal itself moves a member's replicas away, but only a range with
// three or more survives the loss of a disk, so a member that has a replica of a smaller one is drained first.
func (o Ranges) BeforeRemove(ctx context.Context, m *rig.Machine, destroyed bool) error {
	if !destroyed || !o.Layout.Sharded() {
		return nil
	}
	listing, err := o.Layout.Await(ctx, nil)
	if err == nil && slices.ContainsFunc(listing.Ranges, func(x admin.Range) bool { return len(x.Members) < 3 }) {
		return o.drain(ctx, m)
	}
	return err
}
