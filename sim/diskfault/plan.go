package diskfault

import (
	"slices"
	"strings"

	"althing/sim/rng"
)

// A State is the condition of all members when their faults are injected.
type State int

// The states.
const (
	Running    State = iota
	Stopped          // by a signal, so the identifier of every batch survives
	PoweredOff       // the identifiers of the last batches may be lost
)

func (s State) String() string { return [...]string{"running", "stopped", "powered off"}[s] }

// attempts is the largest number of faults that Plan tries to add, for each member.
const attempts = 4

// Plan returns faults for each member of a Raft cluster, within what it must recover from by itself. Each group keeps
//
//   - one intact store;
//   - one copy of every log record after that store's index;
//   - a majority that knows where its log ended.
//
// The last member of the list that has a replica of a group keeps the store, so it must not lag behind the others: stop
// the members in the order of the list. A member's position is also the owner in its markers.
func Plan(r *rng.Source, members []*Member, s State) [][]Fault {
	p := &plan{members: members, state: s, faults: make([][]Fault, len(members))}
	if r.Below(3) > 0 {
		for i := range members {
			p.try(r, i, Record)
		}
	}
	if r.Below(3) == 0 {
		for i := range members {
			p.try(r, i, Store)
		}
	}
	for range 1 + r.Below(attempts*len(members)) {
		p.try(r, r.Below(len(members)), rng.Pick(r, []Part{Segment, Segment, Store, Store, Identifiers, Identity}))
	}
	return p.faults
}

type plan struct {
	members []*Member
	state   State
	faults  [][]Fault
}

// try adds a fault, unless that would leave the guarantee.
func (p *plan) try(r *rng.Source, i int, part Part) {
	var f Fault
	var ok bool
	if part == Record {
		f, ok = p.inOwnRecord(r, i)
	} else {
		f, ok = p.members[i].draw(r, part)
	}
	if !ok || !compatible(p.faults[i], f) {
		return
	}
	p.faults[i] = append(p.faults[i], f)
	for group := range p.members[i].stores {
		if !p.recoverable(group) {
			p.faults[i] = p.faults[i][:len(p.faults[i])-1]
			return
		}
	}
}

// inOwnRecord damages a batch whose markers all belong to the member, and have reached the other replicas. No two
// members thus lose the same record.
func (p *plan) inOwnRecord(r *rng.Source, i int) (Fault, bool) {
	batches := slices.DeleteFunc(slices.Clone(p.members[i].batches), func(b batch) bool {
		return len(b.markers) == 0 || b.checkpoint || !replicated(p.members, b) ||
			slices.ContainsFunc(b.markers, func(m marker) bool { return m.owner != i })
	})
	if len(batches) == 0 {
		return Fault{}, false
	}
	b := rng.Pick(r, batches)
	f := Fault{Part: Record, Kind: rng.Pick(r, []Kind{FlipBit, ZeroBlock}), Path: b.path}
	return place(r, f, b.from, b.to, b.from, b.to), true
}

func (p *plan) recoverable(group uint32) bool {
	var replicas []int
	unbounded := 0
	for i, m := range p.members {
		if m.stores[group] != "" {
			if replicas = append(replicas, i); p.unbounded(i) {
				unbounded++
			}
		}
	}
	others, keeper := replicas[:len(replicas)-1], replicas[len(replicas)-1]
	if unbounded > (len(replicas)-1)/2 || hit(p.faults[keeper], Segment) || !p.storeIntact(keeper, group) {
		return false
	}
	// The record that the keeper has lost is in another replica's WAL, or, after a checkpoint, only in its store.
	return !hit(p.faults[keeper], Record) || slices.ContainsFunc(others, func(i int) bool {
		return !hit(p.faults[i], Segment) &&
			(p.storeIntact(i, group) || p.state != Running && p.members[i].keepsMarkers())
	})
}

// unbounded reports whether a member may no longer know where its log ended.
func (p *plan) unbounded(i int) bool {
	return slices.ContainsFunc(p.faults[i], func(f Fault) bool {
		return f.Part == Segment && p.state != Stopped || f.Part == Identifiers && f.Kind >= Truncate
	})
}

func (p *plan) storeIntact(i int, group uint32) bool {
	dir := p.members[i].stores[group]
	return !slices.ContainsFunc(p.faults[i], func(f Fault) bool { return strings.HasPrefix(f.Path+"/", dir+"/") })
}
