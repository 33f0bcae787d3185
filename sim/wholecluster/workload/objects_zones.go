package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"

	protocol "althing/protocol/dynamo"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// The events of a Dynamo store with zones.
const (
	LocalQuorumAlone  = "local quorum without the other zones"
	StrictWithoutZone = "strict quorums without a zone"
)

// ringZones returns the machines of each zone of the ring, or rig.ErrSkipped unless all have one.
func (o *Objects) ringZones(ctx context.Context, r *rng.Source) (zones map[string][]*rig.Machine, err error) {
	zoneOf := make(map[string]string)
	if err := o.cluster.Retry(ctx, func(ctx context.Context) error {
		ring, err := RingAt(ctx, o.cluster, o.cluster.Pick(r))
		for i := 0; err == nil && i < len(ring.Members); i++ {
			zoneOf[ring.Members[i].Name] = ring.Members[i].Zone
		}
		return err
	}); err != nil {
		return nil, err
	}
	zones = make(map[string][]*rig.Machine)
	for _, m := range o.cluster.Machines() {
		if zoneOf[m.Name] == "" {
			return nil, rig.ErrSkipped
		}
		zones[zoneOf[m.Name]] = append(zones[zoneOf[m.Name]], m)
	}
	return zones, nil
}

// declareZones creates a bucket with copies in each zone. Its reads default to a quorum of all zones, so that any
// member can inspect it, whatever becomes of the zones.
func (o *Objects) declareZones(ctx context.Context, r *rng.Source, zones map[string][]*rig.Machine) (
	riakBucket, error,
) {
	copies := make(map[string]int)
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		copies[zone] = max(1, len(zones[zone])-r.Below(2))
	}
	text, _ := json.Marshal(copies) // Strings and numbers always marshal.
	o.buckets++
	b := riakBucket{riakClient: o.riak, name: fmt.Sprint("zoned", o.buckets), disks: 1, copies: 1}
	o.cluster.Logf("bucket %s: %s", b.name, text)
	return b, o.cluster.Retry(ctx, func(ctx context.Context) error {
		_, err := o.riak.expect(ctx, o.cluster.Pick(r), riakRequest{http.MethodPut, "/buckets/" + b.name + "/props",
			fmt.Sprintf(`{"props":{"zone_n_val":%s,"r":"quorum"}}`, text), nil}, http.StatusNoContent)
		return err
	})
}

// DeclareZones adds a bucket with copies per zone to those that the clients use: with local quorums for some keys, and
// strict ones of all zones for others.
func (o *Objects) DeclareZones(ctx context.Context, r *rng.Source) error {
	zones, err := o.ringZones(ctx, r)
	if err != nil {
		return err
	}
	local, err := o.declareZones(ctx, r, zones)
	if err != nil {
		return err
	}
	global := local
	global.quorums, global.strict = "w=quorum&"+strictQuorums, len(zones) > 1
	o.mu.Lock()
	defer o.mu.Unlock()
	o.encodings = append(o.encodings, local.value(), local.siblings(), global.value(), global.register())
	return nil
}

// IsolateZones cuts all links between the zones of a healthy cluster. Each member must then write with a local quorum,
// and the others of its zone read that. Check verifies that the zones converge.
func (o *Objects) IsolateZones(ctx context.Context, r *rng.Source) error {
	zones, err := o.ringZones(ctx, r)
	if err != nil {
		return err
	}
	writer, err := o.declareZones(ctx, r, zones)
	if err != nil {
		return err
	}
	reader := writer
	writer.quorums, reader.quorums = "pw=local_quorum", "r=local_quorum&pr=local_quorum"
	for _, zone := range zones {
		for _, m := range zone {
			defer m.Impair()()
			for _, other := range o.cluster.Machines() {
				if !slices.Contains(zone, other) {
					defer o.cluster.Net.Cut(m.Addr, other.Addr)()
				}
			}
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		for _, m := range zones[zone] {
			if err := o.writeAndRead(ctx, writer, m, reader, rng.Pick(r, zones[zone])); err != nil {
				return fmt.Errorf("zone %s alone: %w", zone, err)
			}
		}
	}
	o.cluster.Reach(LocalQuorumAlone)
	return nil
}

// writeAndRead writes a new key at one member, and requires that the first answer of another has it.
func (o *Objects) writeAndRead(ctx context.Context, writer riakBucket, at *rig.Machine, reader riakBucket,
	from *rig.Machine,
) error {
	var d *document
	var values []string
	err := o.cluster.Retry(ctx, func(ctx context.Context) error {
		d = o.create(writer.value())
		return o.addTo(ctx, at, d)
	})
	if err == nil {
		err = o.cluster.Retry(ctx, func(ctx context.Context) (err error) {
			values, _, err = reader.get(ctx, from, d)
			return err
		})
	}
	if err == nil && len(values) == 0 {
		return fmt.Errorf("%s misses %s, which %s has acknowledged", from, d.key, at)
	}
	return err
}

// LoseZones cuts the power of each zone of a healthy cluster in turn, if it has three. Every key with the default
// number of copies must stay readable and writable with two owners.
func (o *Objects) LoseZones(ctx context.Context, r *rng.Source) error {
	zones, err := o.ringZones(ctx, r)
	if err != nil {
		return err
	}
	if len(zones) < protocol.Copies {
		return rig.ErrSkipped
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		if err := o.loseZone(ctx, r, zones[zone]); err != nil {
			return fmt.Errorf("without zone %s: %w", zone, err)
		}
		for _, m := range zones[zone] {
			if err := o.cluster.AwaitReady(ctx, m); err != nil {
				return err
			}
		}
	}
	o.cluster.Reach(StrictWithoutZone)
	return nil
}

func (o *Objects) loseZone(ctx context.Context, r *rng.Source, lost []*rig.Machine) error {
	const keys = 16
	for _, m := range lost {
		defer m.Down(rig.PowerLoss)()
	}
	rest := slices.DeleteFunc(o.cluster.Machines(), func(m *rig.Machine) bool { return slices.Contains(lost, m) })
	e := riakBucket{riakClient: o.riak, name: "strict", quorums: "pr=2&pw=2", strict: true}.siblings()
	e.capacity = math.MaxInt // Retries keep their key, for another one could have luckier owners.
	for range keys {
		d, at := o.create(e), rng.Pick(r, rest)
		if err := o.cluster.Retry(ctx, func(ctx context.Context) error {
			if err := o.addTo(ctx, at, d); err != nil {
				return err
			}
			_, err := o.observe(ctx, rng.Pick(r, rest), d, true)
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}
