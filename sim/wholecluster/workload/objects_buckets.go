package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	protocol "althing/protocol/dynamo"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// A bucketChange gives a new bucket its properties while clients already write to it. Whether the change succeeds or is
// refused, the acknowledged writes must stay readable.
type bucketChange struct {
	*Objects
	name, props string
	early       *encoding // of the keys that are written during the change
	written     bool      // such a write has been attempted
	writes      sync.WaitGroup
}

// ConfigureBucket gives a new bucket random properties. The clients then write to it at once, and rely on its default
// quorums.
func (o *Objects) ConfigureBucket(ctx context.Context, r *rng.Source) error {
	o.buckets++
	name, copies, siblings := fmt.Sprint("configured", o.buckets), rng.Pick(r, []int{1, 2, 3, 5}), r.Below(2) == 0
	x := &bucketChange{Objects: o, name: name,
		props: fmt.Sprintf(`{"props":{"n_val":%d,"allow_mult":%t,"pr":"quorum","pw":"quorum"}}`, copies, siblings),
		early: riakBucket{riakClient: o.riak, name: name, quorums: "r=1&w=1", disks: 1, copies: 1}.value()}
	defer x.writes.Wait()
	o.cluster.Logf("bucket %s: %s", name, x.props)
	switch r.Below(3) {
	case 0:
		x.writeBehindPartition(ctx, r)
	case 1:
		for range 3 {
			x.write(ctx, o.cluster.Pick(r), r.Between(0, 16*(o.cluster.NetLatency+o.cluster.DiskLatency)))
		}
	}
	var status int
	if err := o.cluster.Retry(ctx, func(ctx context.Context) (err error) {
		status, err = x.put(ctx, o.cluster.Pick(r))
		return err
	}); err != nil {
		return err
	}
	if status == http.StatusConflict {
		if !x.written {
			return errors.New("the properties of an empty bucket were refused")
		}
		return nil
	}
	if r.Below(2) == 0 {
		x.writeAfterPowerLoss(ctx, o.cluster.Pick(r))
	}
	b := riakBucket{riakClient: o.riak, name: name, strict: copies > 1, disks: 1, copies: copies}
	if copies == protocol.Copies && siblings { // A change of the quorums alone does not wait for all members.
		b.quorums = strictQuorums
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.encodings = append(o.encodings, b.value(), b.register()); siblings {
		o.encodings = append(o.encodings, b.siblings())
	}
	return nil
}

func (x *bucketChange) put(ctx context.Context, m *rig.Machine) (status int, err error) {
	r, err := x.riak.expect(ctx, m, riakRequest{http.MethodPut, "/buckets/" + x.name + "/props", x.props, nil},
		http.StatusNoContent, http.StatusConflict)
	x.cluster.Logf("bucket %s at %s: status %d, %v", x.name, m, r.status, err)
	return r.status, err
}

// write writes a new key in the background, after a delay.
func (x *bucketChange) write(ctx context.Context, m *rig.Machine, delay time.Duration) {
	x.written = true
	x.writes.Go(func() {
		rig.Sleep(ctx, delay)
		ctx, cancel := context.WithTimeout(ctx, x.cluster.RequestTimeout())
		defer cancel()
		if x.addTo(ctx, m, x.create(x.early)) == nil {
			x.cluster.Reach(WriteDuringBucketChange)
		}
	})
}

// writeBehindPartition attempts the change while a member is isolated, and then writes at that member.
func (x *bucketChange) writeBehindPartition(ctx context.Context, r *rng.Source) {
	m := x.cluster.Pick(r)
	defer x.isolate(m)()
	attempt, cancel := context.WithTimeout(ctx, x.cluster.RequestTimeout())
	defer cancel()
	_, _ = x.put(attempt, x.cluster.Pick(r)) // It may be refused.
	x.write(ctx, m, 0)
	x.writes.Wait()
}

// writeAfterPowerLoss writes at a member that knows only what its disk had when the change was acknowledged.
func (x *bucketChange) writeAfterPowerLoss(ctx context.Context, m *rig.Machine) {
	defer x.isolate(m)()
	m.Down(rig.PowerLoss)()
	x.write(ctx, m, time.Second)
	x.writes.Wait()
}

// isolate partitions a machine from the other members, until the result is called.
func (x *bucketChange) isolate(m *rig.Machine) (heal func()) {
	x.cluster.Logf("isolate %s", m)
	var ends []func()
	restore := m.Impair()
	for _, other := range x.cluster.Machines() {
		if other != m {
			ends = append(ends, x.cluster.Net.Cut(m.Addr, other.Addr), x.cluster.Net.Cut(other.Addr, m.Addr))
		}
	}
	return func() {
		for _, end := range ends {
			end()
		}
		restore()
	}
}
