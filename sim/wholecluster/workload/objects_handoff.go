package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	protocol "althing/protocol/dynamo"
	"althing/server/mode/dynamo"
	"althing/sim/wholecluster/rig"
)

// The rare paths that Objects counts.
const (
	RingChange        = "ring change"
	HintedHandoff     = "hinted handoff"
	ReadRepair        = "read repair"
	AntiEntropyRepair = "anti-entropy repair"
	PartitionTransfer = "partition transfer"
	ClockCorrection   = "clock correction"
	SiblingsRead      = "siblings read"

	WriteDuringBucketChange = "write during a change of bucket properties"
	WriteOutlivesDisk       = "write checked beyond the loss of its disks"
)

func (o *Objects) ringChanges() int {
	_, reached := o.cluster.Outcome()
	return reached[RingChange]
}

// overwriteDuringHandoff writes a batch of keys when a member has gone down, which leaves hints, and when the ring
// changes. At each change it also overwrites half of the earlier keys, while former owners hand off the old values.
// The steady clients are too slow to hit that window.
func (o *Objects) overwriteDuringHandoff(ctx context.Context) {
	const batch, backlog, poll, downPolls = 32, 128, 50 * time.Millisecond, 20
	var writes sync.WaitGroup
	defer writes.Wait()
	r := o.cluster.Random("handoff")
	write := func(d *document) {
		m := o.cluster.Pick(r)
		if up := slices.DeleteFunc(o.cluster.Machines(), isDown); len(up) > 0 {
			m = up[r.Below(len(up))]
		}
		writes.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), o.cluster.RequestTimeout())
			defer cancel()
			_ = o.addTo(ctx, m, d) // Faults make requests fail.
		})
	}
	var earlier []*document
	for changes, down := 0, 0; rig.Sleep(ctx, poll); {
		if down++; !slices.ContainsFunc(o.cluster.Machines(), isDown) {
			down = 0
		}
		if now := o.ringChanges(); now != changes {
			changes = now
			earlier = slices.DeleteFunc(earlier, func(d *document) bool {
				chosen := r.Below(2) == 0
				if chosen {
					write(d)
				}
				return chosen
			})
		} else if down != downPolls {
			continue
		}
		for range batch {
			earlier = append(earlier, o.create(o.register))
			write(earlier[len(earlier)-1])
		}
		earlier = earlier[max(0, len(earlier)-backlog):]
	}
}

func isDown(m *rig.Machine) bool { return m.Member() == nil }

// countRarePaths samples the statistics of the members.
func (o *Objects) countRarePaths(ctx context.Context) {
	for r := o.cluster.Random("statistics"); rig.Sleep(ctx, 2*time.Second); {
		request, cancel := context.WithTimeout(ctx, time.Second)
		_, _ = o.hintsAt(request, o.cluster.Pick(r)) // It counts the paths, unless the member is down.
		for _, m := range o.cluster.Machines() {
			if time.Until(m.Clock.Date()).Abs() < 10*time.Second {
				continue
			}
			page, err := o.cluster.Get(request, m.MetricsURL()+"/metrics")
			if err == nil && correctedClock.Match(page) {
				o.cluster.Reach(ClockCorrection)
			}
		}
		cancel()
	}
}

// hintsAt returns how many keys and partitions a member still has to hand off, and counts the rare paths it has taken.
func (o *Objects) hintsAt(ctx context.Context, m *rig.Machine) (int, error) {
	body, err := o.cluster.Get(ctx, m.ClientURL()+"/stats")
	if err != nil {
		return 0, err
	}
	var stats struct {
		Hints      int
		Leaving    int `json:"places_leaving"`
		Siblings   int `json:"siblings_total"`
		Repairs    int `json:"read_repairs_total"`
		Exchanged  int `json:"keys_exchanged_total"`
		HandedOver int `json:"hints_handed_over_total"`
	}
	if err := json.Unmarshal(body, &stats); err != nil {
		return 0, err
	}
	// A hinted handoff exchanges its key too.
	for event, n := range map[string]int{HintedHandoff: stats.HandedOver, ReadRepair: stats.Repairs,
		AntiEntropyRepair: stats.Exchanged - stats.HandedOver, SiblingsRead: stats.Siblings} {
		if n > 0 {
			o.cluster.Reach(event)
		}
	}
	return stats.Hints + stats.Leaving, nil
}

// RingAt returns the ring as a member sees it.
func RingAt(ctx context.Context, c *rig.Cluster, m *rig.Machine) (*dynamo.Ring, error) {
	body, err := c.Get(ctx, m.ClientURL()+dynamo.RingPath)
	if err != nil {
		return nil, err
	}
	ring := new(dynamo.Ring)
	if err := json.Unmarshal(body, ring); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(ring.Members, func(m dynamo.RingMember) bool { return m.Leaving+m.Sending > 0 }) {
		c.Reach(PartitionTransfer)
	}
	return ring, nil
}

// Check implements rig.Workload.
func (o *Objects) Check(ctx context.Context) error {
	o.bursts.Wait()
	// The replicas of Redis keys cannot be inspected, and their strict quorums need no convergence.
	opaque := slices.DeleteFunc(slices.Clone(o.documents), func(d *document) bool { return d.replicas != "" })
	if err := o.verify(ctx, opaque); err != nil {
		return err
	}
	machines := o.cluster.Machines()
	for _, m := range machines {
		if err := o.cluster.Retry(ctx, func(ctx context.Context) error {
			n, err := o.hintsAt(ctx, m)
			if n > 0 {
				return fmt.Errorf("%d hints and partitions are not handed off", n)
			}
			return err
		}); err != nil {
			return fmt.Errorf("%s: %w", m, err)
		}
	}
	inspectable := slices.DeleteFunc(slices.Clone(o.documents), func(d *document) bool { return d.replicas == "" })
	if err := o.verify(ctx, inspectable); err != nil {
		return err
	}
	o.everywhere = slices.DeleteFunc(slices.Clone(o.documents), func(d *document) bool {
		return o.dynamo && cmp.Or(d.copies, protocol.Copies) < len(machines)
	})
	if !o.dynamo {
		return nil
	}
	m := o.cluster.Pick(o.cluster.Random("tour"))
	return errors.Join(o.stillExpired(ctx), o.riak.tour(ctx, m), o.redis.tour(ctx, m))
}

// verify checks the final state of some documents. Their replicas must converge before the first read, which would
// repair them.
func (o *Objects) verify(ctx context.Context, documents []*document) error {
	machines := o.cluster.Machines()
	for _, check := range []func(context.Context, *rig.Machine, *document) error{o.replicasAgree, o.finalState} {
		for i, d := range documents {
			m := machines[i%len(machines)]
			if err := o.cluster.Retry(ctx, func(ctx context.Context) error { return check(ctx, m, d) }); err != nil {
				return fmt.Errorf("%s (%s) at %s: %w", d.key, d.name, m, err)
			}
		}
	}
	return nil
}

// replicasAgree returns an error unless all replicas of a document are equal.
func (o *Objects) replicasAgree(ctx context.Context, m *rig.Machine, d *document) error {
	if !o.dynamo {
		_, err := o.membersAgree(ctx, d, o.cluster.Machines())
		return err
	}
	if d.replicas == "" {
		return nil
	}
	_, err := o.ownersOf(ctx, m, d)
	return err
}

// membersAgree is replicasAgree for a store whose members answer reads on their own. It returns their elements.
func (o *Objects) membersAgree(ctx context.Context, d *document, members []*rig.Machine) (first []int, err error) {
	for i, m := range members {
		got, err := o.observe(ctx, m, d, false)
		switch {
		case err != nil:
			return nil, err
		case i == 0:
			first = got
		case !slices.Equal(got, first):
			return nil, fmt.Errorf("the replicas have not converged: %s has %v, and another has %v", m, got, first)
		}
	}
	return first, nil
}

func (o *Objects) finalState(ctx context.Context, m *rig.Machine, d *document) error {
	_, err := o.observe(ctx, m, d, true)
	return err
}
