package workload

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/process"
	"althing/sim/wholecluster/rig"
)

// A write is the addition or the removal of an element.
type write struct {
	outcome writeOutcome
	via     string // the member that took it
	// lostDisks counts the lost disks that may have had it, without those whose loss it was seen to survive.
	lostDisks int
}

// begin returns a write that a machine is about to take. The caller holds mu.
func (o *Objects) begin(m *rig.Machine) write {
	w := write{outcome: unknownOutcome, via: m.Name}
	if o.doomed != nil && o.mayHold(o.doomed, &w) {
		w.lostDisks = 1
	}
	return w
}

// mayHold reports whether the acknowledgement of a write may rest on a machine's disk. A multi-leader store writes
// where the client asks, whereas Dynamo's clients are not told which disks have their write.
func (o *Objects) mayHold(m *rig.Machine, w *write) bool {
	return w.outcome != notAttempted && (o.dynamo || w.via == m.Name)
}

// excused reports whether the store is allowed to have lost a write.
func (d *document) excused(w *write) bool { return !d.strict && w.lostDisks >= d.disks }

// ExpectDiskLoss announces that the data of a machine are about to be lost. replica is its ID, or 0 if that is unknown.
//
// A write may be lost with as many disks as have acknowledged it, but not once it has been replicated to others. So
// the writes that this loss would excuse are looked up, and stay checked if a surviving member has them. Further writes
// count the disk as lost until Rebalanced is called.
func (o *Objects) ExpectDiskLoss(ctx context.Context, m *rig.Machine, replica process.ID) {
	const lookups, lookupTime = 32, time.Second
	atRisk := o.doom(m)
	survivors := slices.DeleteFunc(o.cluster.Machines(), func(s *rig.Machine) bool { return s == m })
	if len(survivors) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var all sync.WaitGroup
	for first := range lookups {
		all.Go(func() {
			for i := first; i < len(atRisk) && ctx.Err() == nil; i += lookups {
				d := atRisk[i]
				before := o.elementsOf(d)
				if got, ok := o.surviving(ctx, d, survivors, i, replica); ok {
					o.spare(d, before, got)
				}
			}
		})
	}
	all.Wait()
}

// doom counts a machine's disk as lost, and returns the documents with a write that this excuses.
func (o *Objects) doom(m *rig.Machine) (atRisk []*document) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.doomed = m
	for _, d := range o.documents {
		risk := false
		for i := range d.elements {
			for _, w := range []*write{&d.elements[i].added, &d.elements[i].removed} {
				if !d.excused(w) && o.mayHold(m, w) {
					w.lostDisks++
					risk = risk || d.excused(w)
				}
			}
		}
		if risk {
			atRisk = append(atRisk, d)
		}
	}
	return atRisk
}

// surviving returns the elements of a document that are on the disks of the survivors, if these agree. turn chooses the
// member that coordinates the requests.
func (o *Objects) surviving(ctx context.Context, d *document, survivors []*rig.Machine, turn int, doomed process.ID) (
	got []int, ok bool,
) {
	if !o.dynamo {
		got, err := o.membersAgree(ctx, d, survivors)
		return got, err == nil
	}
	// If the owners have the same versions before and after a read, the read has returned these.
	m := survivors[turn%len(survivors)]
	before, err := o.ownersOf(ctx, m, d)
	if err != nil || len(before) == 1 && (doomed == 0 || before[0].name == fmt.Sprint("node ", doomed)) {
		return nil, false
	}
	// Owners that never had a key look like those that have deleted it, and a fallback could bring it back.
	if before[0].versions == "{}" {
		return nil, false
	}
	if got, err = o.observe(ctx, m, d, false); err != nil {
		return nil, false
	}
	after, err := o.ownersOf(ctx, m, d)
	return got, err == nil && slices.Equal(before, after)
}

// spare takes back the last loss of a disk for the acknowledged writes that a later read of the survivors shows.
func (o *Objects) spare(d *document, before []element, got []int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for e := range before {
		was, w := before[e].added, &d.elements[e].added
		if !d.shows(got, e) {
			was, w = before[e].removed, &d.elements[e].removed
		}
		if was.outcome == acknowledgedWrite && d.excused(w) {
			w.lostDisks--
			o.cluster.Reach(WriteOutlivesDisk)
		}
	}
}

// An owner is a node with the versions that it has of a key.
type owner struct{ name, versions string }

// ownersOf returns the owners of a document by name, or an error unless all have answered and have the same versions.
func (o *Objects) ownersOf(ctx context.Context, m *rig.Machine, d *document) (owners []owner, err error) {
	r, err := o.riak.expect(ctx, m, riakRequest{method: http.MethodGet, path: d.replicas + d.key + "?who=true"}, 200)
	if err != nil {
		return nil, err
	}
	for _, line := range slices.Sorted(strings.Lines(r.body)) {
		name, versions, _ := strings.Cut(strings.TrimSpace(line), ": ")
		owners = append(owners, owner{name, versions})
	}
	if len(owners) == 0 || slices.ContainsFunc(owners, func(x owner) bool {
		return x.versions != owners[0].versions || x.versions == "no answer" || strings.Contains(x.name, ", for ")
	}) {
		return nil, fmt.Errorf("the replicas have not converged: %q", r.body)
	}
	return owners, nil
}
