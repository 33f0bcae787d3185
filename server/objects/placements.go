package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"althing/process"
	"althing/protocol/dynamo"
	"althing/server/kv"
	"althing/server/zones"
)

// The keys of a bucket that declares its copies per zone name the declaration by a number: see dynamo.Placement.
// Numbers are assigned by consensus and never reused. Buckets with equal declarations share one.

// placementsPrefix precedes the numbers of placements in the store that all members agree on. The values are
// ZoneCopies.
const (
	placementsPrefix = "/althing/placements/"
	placementsEnd    = "/althing/placements0" // the first key behind them
)

// MaxCopies bounds the copies of a key, as package dynamo does.
const MaxCopies = 15

// Unplaced is the Placement of properties whose ZoneCopies have no number yet. Buckets.Update assigns one.
const Unplaced = -1

// ZoneCopies are the copies of a bucket in each zone, in the canonical form "eu=3,us=2". It is a string so that
// Properties are comparable.
type ZoneCopies string

// NewZoneCopies returns the canonical form of a declaration, or what is wrong with it.
func NewZoneCopies(copies map[string]int) (ZoneCopies, error) {
	var words []string
	total := 0
	for _, zone := range slices.Sorted(maps.Keys(copies)) {
		if err := zones.CheckName(zone); err != nil || zone == "" {
			return "", fmt.Errorf("%q is not the name of a zone", zone)
		}
		n := copies[zone]
		if total += n; n < 1 || n > MaxCopies || total > MaxCopies {
			return "", fmt.Errorf("expected at least one copy in each zone, and at most %d in total", MaxCopies)
		}
		words = append(words, zone+"="+strconv.Itoa(n))
	}
	return ZoneCopies(strings.Join(words, ",")), nil
}

// Map returns the copies by zone.
func (z ZoneCopies) Map() map[string]int {
	copies := map[string]int{}
	for word := range strings.SplitSeq(string(z), ",") {
		if zone, n, ok := strings.Cut(word, "="); ok {
			copies[zone], _ = strconv.Atoi(n) // NewZoneCopies refuses the 0 of a malformed number.
		}
	}
	return copies
}

// Placement returns the declaration under a number.
func (z ZoneCopies) Placement(number int) dynamo.Placement {
	p, copies := dynamo.Placement{Number: number}, z.Map()
	for _, zone := range slices.Sorted(maps.Keys(copies)) {
		p.Zones = append(p.Zones, dynamo.ZoneCopies{Zone: zone, Copies: copies[zone]})
	}
	return p
}

// Shortage returns an error that names each zone with fewer members in a ring than copies, or nil.
func (z ZoneCopies) Shortage(ring *dynamo.Ring) error {
	members := map[string]int{}
	for _, id := range ring.Members {
		members[ring.Zoning.Zone(id)]++
	}
	var short []string
	for _, c := range z.Placement(0).Zones {
		if members[c.Zone] < c.Copies {
			short = append(short, fmt.Sprintf("zone %s has %d of the %d members that it needs in the ring", c.Zone,
				members[c.Zone], c.Copies))
		}
	}
	if len(short) == 0 {
		return nil
	}
	return errors.New(strings.Join(short, ", and "))
}

// Placements returns the placements that the members have agreed on.
func (a *Agreed) Placements() (all []dynamo.Placement, err error) {
	r, err := a.store.Range(&kv.Range{Key: []byte(placementsPrefix), End: []byte(placementsEnd)})
	if err != nil {
		return nil, fmt.Errorf("read the placements: %w", err)
	}
	// Clients of the etcd API can write and delete these keys. So they are checked, and what a bucket says comes last
	// and prevails: a restored ring must get the placements that the keys of the buckets name.
	declared := map[int]ZoneCopies{}
	for i := range r.KVs {
		number, _ := strconv.Atoi(strings.TrimPrefix(string(r.KVs[i].Key), placementsPrefix))
		declared[number] = ZoneCopies(r.KVs[i].Value)
	}
	for _, b := range a.now() {
		declared[b.Placement] = b.ZoneCopies
	}
	for _, number := range slices.Sorted(maps.Keys(declared)) {
		z, err := NewZoneCopies(declared[number].Map())
		if err == nil && z != "" && number >= 1 && number <= dynamo.MaxPlacements {
			all = append(all, z.Placement(number))
		}
	}
	return all, nil
}

// place returns the number of a declaration, and tells the ring of it.
func (a *Agreed) place(ctx context.Context, z ZoneCopies) (int, error) {
	if a.local.text {
		return 0, &Refusal{Why: Invalid, Text: "zone_n_val works only with --protocol=dynamo: here every member has " +
			"all data"}
	}
	ring, err := a.local.Ring()
	if err != nil {
		return 0, explain(err)
	}
	if err := z.Shortage(&ring); err != nil {
		return 0, &Refusal{Why: Invalid, Text: "zone_n_val: " + err.Error() + ": start enough members with that " +
			"--zone, and let `althing ring --wait` return"}
	}
	agreed, err := a.Placements()
	if err != nil {
		return 0, err
	}
	// The ring comes first: it still has a number whose key a client has deleted or overwritten.
	p, isNew := numberPlacement(z, slices.Concat(ring.Zoning.Placements, agreed))
	if p.Number > dynamo.MaxPlacements {
		return 0, &Refusal{Why: Invalid, Text: fmt.Sprintf("zone_n_val: a cluster can use %d different values, and "+
			"this one has: choose one that a bucket has or had", dynamo.MaxPlacements)}
	}
	if isNew {
		key := []byte(placementsPrefix + strconv.Itoa(p.Number))
		if _, err := a.compareAndSwap(ctx, key, 0, &kv.Put{Key: key, Value: []byte(z)}); err != nil {
			return 0, err
		}
	}
	return p.Number, a.local.Rezone(ctx, dynamo.Zoning{Placements: []dynamo.Placement{p}}, nil)
}

// numberPlacement returns the known placement with a declaration, or else one with the next number. Of several known
// placements with one number, the first counts.
func numberPlacement(z ZoneCopies, known []dynamo.Placement) (p dynamo.Placement, isNew bool) {
	p = z.Placement(1)
	taken := map[int]bool{}
	for _, k := range known {
		if !taken[k.Number] && slices.Equal(k.Zones, p.Zones) {
			return k, false
		}
		taken[k.Number], p.Number = true, max(p.Number, k.Number+1)
	}
	return p, true
}

// Ring returns the members and zones that this node's Dynamo process knows. It is empty for other stores.
func (l *Local) Ring() (ring dynamo.Ring, err error) {
	err = l.data.Inspect(func(p process.Process) {
		if d, ok := p.(*dynamo.Replica); ok {
			ring = d.Ring()
		}
	})
	return ring, err
}

// Rezone adds labels and placements to the ring. If there are members, they become those of the ring in the same
// change.
func (l *Local) Rezone(ctx context.Context, z dynamo.Zoning, members []process.ID) error {
	if _, err := l.data.Do(ctx, process.Members, z.Request(members)); err != nil {
		return fmt.Errorf("change the ring: %w", explain(err))
	}
	return nil
}
