package workload

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/sim/wholecluster/rig"
)

// EtcdReplicas checks that the replicas converge: in the end, all members have the same keys and the same hash at one
// revision. It asks each member directly, since a proxy would outvote one that differs.
type EtcdReplicas struct{ cluster *rig.Cluster }

// NewEtcdReplicas returns the workload.
func NewEtcdReplicas(c *rig.Cluster) *EtcdReplicas { return &EtcdReplicas{c} }

// Run implements rig.Workload. The other workloads write the data.
func (*EtcdReplicas) Run(context.Context) {}

// Check implements rig.Workload.
func (w *EtcdReplicas) Check(ctx context.Context) error {
	for {
		if err := w.compare(ctx); !errors.Is(err, rpctypes.ErrCompacted) || ctx.Err() != nil {
			return err
		}
	}
}

// compare returns ErrCompacted if a compaction has overtaken it.
func (w *EtcdReplicas) compare(ctx context.Context) error {
	var want []string
	var revision int64
	machines := w.cluster.Machines()
	for i, m := range machines {
		var got []string
		var compacted error
		err := w.cluster.Retry(ctx, func(ctx context.Context) (err error) {
			if got, err = w.contents(ctx, m, &revision); errors.Is(err, rpctypes.ErrCompacted) {
				compacted, err = err, nil
			}
			return err
		})
		if err = errors.Join(err, compacted); err != nil {
			return fmt.Errorf("read all keys of %s at revision %d: %w", m, revision, err)
		}
		if i == 0 {
			want = got
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the replicas differ at revision %d: only %s has %q, and only %s has %q",
				revision, machines[0], firstMissing(want, got), m, firstMissing(got, want))
		}
	}
	return nil
}

// contents describes each key of a member, and then its hash. If the revision is 0, it sets it to the current one.
func (w *EtcdReplicas) contents(ctx context.Context, m *rig.Machine, revision *int64) (lines []string, err error) {
	client, err := w.cluster.EtcdAt(m.ClientURL())
	if err != nil {
		return nil, err
	}
	all, err := client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(*revision))
	if err != nil {
		return nil, err
	}
	if *revision == 0 {
		*revision = all.Header.Revision
	}
	for _, kv := range all.Kvs {
		lines = append(lines, fmt.Sprintf("%s: created %d, modified %d, version %d, lease %x, checksum %x",
			kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, crc32.ChecksumIEEE(kv.Value)))
	}
	hash, err := client.HashKV(ctx, m.ClientURL(), *revision)
	if refusesHash(err) {
		return lines, nil
	}
	if err != nil {
		return nil, err
	}
	w.cluster.Reach("etcd: hashes compared")
	return append(lines, fmt.Sprint("hash ", hash.Hash)), nil
}

// refusesHash reports whether err is the answer of a sharded cluster, whose members hold different keys.
func refusesHash(err error) bool { return status.Code(err) == codes.Unimplemented }

// firstMissing returns the first line of a that b lacks.
func firstMissing(a, b []string) string {
	for _, line := range a {
		if !slices.Contains(b, line) {
			return line
		}
	}
	return ""
}
