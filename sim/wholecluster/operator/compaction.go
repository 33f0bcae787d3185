package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Compaction compacts the history and defragments a member. Each member that answers must then refuse earlier
// revisions, and still have the keys of the compaction revision.
func Compaction(c *rig.Cluster) rig.Procedure {
	return rig.Procedure{Name: "compaction", Run: func(ctx context.Context, r *rng.Source) error {
		var options []clientv3.CompactOption
		if r.Below(2) == 0 {
			options = append(options, clientv3.WithCompactPhysical())
		}
		var before *clientv3.GetResponse
		if err := c.Ask(ctx, func(ctx context.Context, client *clientv3.Client) (err error) {
			// The put makes sure that the revision is above that of any earlier compaction.
			if _, err = client.Put(ctx, "compaction", ""); err != nil {
				return err
			}
			if before, err = keysAsOf(ctx, client, 0); err == nil {
				_, err = client.Compact(ctx, before.Header.Revision, options...)
			}
			return err
		}); err != nil {
			return err
		}
		atEachMachine(ctx, c, func(ctx context.Context, m *rig.Machine) { checkCompacted(ctx, c, m, before) })
		return c.Retry(ctx, func(ctx context.Context) error {
			url := c.Pick(r).ClientURL()
			client, err := c.EtcdAt(url)
			if err == nil {
				_, err = client.Defragment(ctx, url)
			}
			return err
		})
	}}
}

// atEachMachine calls f for all machines at once, with the cluster's RequestTimeout.
func atEachMachine(ctx context.Context, c *rig.Cluster, f func(context.Context, *rig.Machine)) {
	ctx, cancel := context.WithTimeout(ctx, c.RequestTimeout())
	defer cancel()
	var all sync.WaitGroup
	for _, m := range c.Machines() {
		all.Go(func() { f(ctx, m) })
	}
	all.Wait()
}

func keysAsOf(ctx context.Context, client *clientv3.Client, revision int64) (*clientv3.GetResponse, error) {
	return client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithRev(revision))
}

func checkCompacted(ctx context.Context, c *rig.Cluster, m *rig.Machine, before *clientv3.GetResponse) {
	client, err := c.Etcd(m)
	if err != nil {
		return
	}
	revision := before.Header.Revision
	switch _, err := keysAsOf(ctx, client, revision-1); {
	case err == nil:
		c.Failf("%s serves revision %d after the compaction at %d", m, revision-1, revision)
	case errors.Is(err, rpctypes.ErrCompacted):
		c.Reach("etcd: compacted revision refused")
	}
	after, err := keysAsOf(ctx, client, revision) // Automatic compaction may have overtaken it.
	if err == nil && !slices.Equal(versionsOf(before.Kvs), versionsOf(after.Kvs)) {
		c.Failf("the compaction at revision %d has changed its keys at %s from %q to %q",
			revision, m, versionsOf(before.Kvs), versionsOf(after.Kvs))
	}
}

func versionsOf(kvs []*mvccpb.KeyValue) (versions []string) {
	for _, kv := range kvs {
		versions = append(versions, fmt.Sprintf("%s@%d", kv.Key, kv.ModRevision))
	}
	return versions
}
