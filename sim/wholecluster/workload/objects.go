package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Objects is the workload of the leaderless stores, through the Riak and Redis APIs.
//
// It treats every kind of key as a set of numbered elements, each of which is added once and removed at most once. One
// checker then finds lost writes, writes that were applied twice, and deletes that came back. A key takes few writes
// and is then left alone, because a later write would hide the loss of an earlier one.
type Objects struct {
	cluster *rig.Cluster
	// dynamo says that the store has quorums, data types and the Redis API. The multi-leader stores do not.
	dynamo bool
	riak   riakClient
	redis  *redisPool
	// register is the encoding of the keys that overwriteDuringHandoff writes.
	register *encoding
	history  io.Writer
	// everywhere has the documents that Check has found at every member.
	everywhere []*document
	// expired has the paths of the Riak objects that expireObjects has seen expire.
	expired []string
	bursts  sync.WaitGroup

	mu        sync.Mutex
	encodings []*encoding
	documents []*document
	open      map[*encoding]*document
	buckets   int
	doomed    *rig.Machine // whose disk is being lost
}

// An encoding stores a set of elements in one key.
type encoding struct {
	name     string
	capacity int // elements per key
	// strict says that a read sees every write that was acknowledged before it. Otherwise only the final state does.
	strict bool
	// disks is how many disks have an acknowledged write, unless the encoding is strict.
	disks int
	// ordered says that each element overwrites the previous one, so that a read shows only the last.
	ordered bool
	// copies is the replication factor in a Dynamo store; 0: the default.
	copies int
	// replicas is the Riak path below which the replicas of a key can be inspected; "" if there is none.
	replicas string

	add, remove func(ctx context.Context, m *rig.Machine, d *document, e int) error // remove may be nil
	read        func(ctx context.Context, m *rig.Machine, d *document) ([]int, error)
}

// A document is a key with the history of its elements.
type document struct {
	*encoding
	key      string
	elements []element
	closed   bool   // it takes no element now
	vclock   string // of the last write of an ordered document
}

type element struct{ added, removed write }

type writeOutcome int

const (
	notAttempted writeOutcome = iota
	unknownOutcome
	acknowledgedWrite
	refusedWrite
)

// errNoEffect marks the errors with which the store guarantees that it has changed nothing.
var errNoEffect = errors.New("nothing was done")

// errCorrupt marks a response that no history explains.
var errCorrupt = errors.New("invalid response")

// NewObjects returns the workload for the cluster's protocol.
func NewObjects(c *rig.Cluster) *Objects {
	o := &Objects{cluster: c, dynamo: c.Row.Protocol == "dynamo", riak: riakClient{c},
		redis: &redisPool{cluster: c, idle: make(map[*rig.Machine]*redisConn)},
		open:  make(map[*encoding]*document), history: c.File("objects.txt")}
	c.ReachOnLog(RingChange, "changing the ring")
	if !o.dynamo {
		local := riakBucket{riakClient: o.riak, name: "local", disks: 1}
		o.register = local.register()
		o.encodings = []*encoding{local.value(), o.register}
		if c.Row.Protocol == "multileader" {
			o.encodings = append(o.encodings, local.siblings())
		}
		return o
	}
	o.register = o.redis.register()
	o.encodings = append(o.redis.encodings(), o.register)
	for _, b := range []riakBucket{
		{riakClient: o.riak, name: "sloppy", disks: 2},
		{riakClient: o.riak, name: "one", quorums: "r=1&w=1", disks: 1},
		{riakClient: o.riak, name: "strict", quorums: strictQuorums, strict: true},
	} {
		o.encodings = append(o.encodings, b.value(), b.register(), b.siblings(), b.counter(), b.set(), b.nestedMap())
	}
	return o
}

// Run implements rig.Workload.
func (o *Objects) Run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { o.overwriteDuringHandoff(ctx) })
	all.Go(func() { o.countRarePaths(ctx) })
	if o.dynamo {
		all.Go(func() { o.expireObjects(ctx) })
	}
	clients(ctx, o.cluster, "objects", 6, 400*time.Millisecond, func(ctx context.Context, _ int, r *rng.Source) {
		m := o.cluster.Pick(r)
		// Faults make requests fail, and violations are reported where they are found.
		switch d, n := o.recent(r), r.Below(10); {
		case d != nil && n < 2:
			_, _ = o.observe(ctx, m, d, d.strict)
		case d != nil && n < 5 && d.remove != nil:
			o.removeOne(ctx, m, d, r)
		default:
			_ = o.addTo(ctx, m, o.current(r))
		}
	})
	all.Wait()
}

func (o *Objects) create(e *encoding) *document {
	o.mu.Lock()
	defer o.mu.Unlock()
	d := &document{encoding: e, key: fmt.Sprint("k", len(o.documents))}
	o.documents = append(o.documents, d)
	return d
}

// current returns the document that takes the elements of a random encoding.
func (o *Objects) current(r *rng.Source) *document {
	o.mu.Lock()
	e := rng.Pick(r, o.encodings)
	d := o.open[e]
	usable := d != nil && !d.closed
	o.mu.Unlock()
	if usable {
		return d
	}
	d = o.create(e)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open[e] = d
	return d
}

// recent returns a random document, and prefers new ones. It returns nil if there is none.
func (o *Objects) recent(r *rng.Source) *document {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.documents) == 0 {
		return nil
	}
	return o.documents[len(o.documents)-1-r.Below(min(len(o.documents), r.Scale(16, 1024)))]
}

// addTo adds the next element to a document.
func (o *Objects) addTo(ctx context.Context, m *rig.Machine, d *document) error {
	o.mu.Lock()
	if d.closed {
		o.mu.Unlock()
		return errNoEffect
	}
	e := len(d.elements)
	d.elements = append(d.elements, element{added: o.begin(m)})
	d.closed = d.ordered || e+1 == d.capacity
	o.mu.Unlock()

	err := d.add(ctx, m, d, e)

	o.mu.Lock()
	defer o.mu.Unlock()
	d.elements[e].added.outcome = o.record(m, d, fmt.Sprint("add ", e), err)
	if d.ordered { // A write with an unknown outcome could still overwrite its successor.
		d.closed = err != nil || e+1 == d.capacity
	}
	return err
}

// removeOne removes a random element, if its addition was acknowledged.
func (o *Objects) removeOne(ctx context.Context, m *rig.Machine, d *document, r *rng.Source) {
	o.mu.Lock()
	e := r.Below(max(1, len(d.elements)))
	if e >= len(d.elements) || d.elements[e].added.outcome != acknowledgedWrite ||
		d.elements[e].removed.outcome != notAttempted {
		o.mu.Unlock()
		return
	}
	d.elements[e].removed = o.begin(m)
	o.mu.Unlock()

	err := d.remove(ctx, m, d, e)

	o.mu.Lock()
	defer o.mu.Unlock()
	if d.elements[e].removed.outcome = o.record(m, d, fmt.Sprint("remove ", e), err); errors.Is(err, errNoEffect) {
		d.elements[e].removed = write{}
	}
}

// Rebalanced announces that a membership change is complete. After Check, that change has followed the loss of all
// members but one, and the documents that every member had must have survived.
func (o *Objects) Rebalanced(ctx context.Context) error {
	o.mu.Lock()
	o.doomed = nil
	o.mu.Unlock()
	return o.verify(ctx, o.everywhere)
}

// record adds a write to the history, and returns its outcome.
func (o *Objects) record(m *rig.Machine, d *document, what string, err error) writeOutcome {
	o.log(m, d, what, err)
	switch {
	case err == nil:
		return acknowledgedWrite
	case errors.Is(err, errNoEffect):
		return refusedWrite
	}
	return unknownOutcome
}

// log adds a completed request to the history, and fails the run if its response was invalid.
func (o *Objects) log(m *rig.Machine, d *document, what string, err error) {
	fmt.Fprintf(o.history, "%s %s %s at %s: %s: %v\n", time.Now().UTC().Format("15:04:05.000"), d.key, d.name, m,
		what, err)
	if errors.Is(err, errCorrupt) {
		o.cluster.Failf("%s (%s) at %s: %s: %v", d.key, d.name, m, what, err)
	}
}

// observe reads a document, and fails the run if the result violates a guarantee. fresh says that the read must
// reflect the writes that were acknowledged before it.
func (o *Objects) observe(ctx context.Context, m *rig.Machine, d *document, fresh bool) ([]int, error) {
	before := o.elementsOf(d)
	got, err := d.read(ctx, m, d)
	if err == nil {
		slices.Sort(got)
		if err = d.explain(got, o.elementsOf(d)); err == nil && fresh {
			err = d.reflects(got, before, o.elementsOf(d))
		}
		if err != nil {
			err = fmt.Errorf("%w: %w", errCorrupt, err)
		}
	}
	o.log(m, d, fmt.Sprint("read ", got), err)
	return got, err
}

func (o *Objects) elementsOf(d *document) []element {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(d.elements)
}

// explain returns an error unless each of the sorted elements of a read comes from one write that may have happened.
func (d *document) explain(got []int, all []element) error {
	for i, e := range got {
		switch {
		case e < 0 || e >= len(all):
			return fmt.Errorf("element %d was never written", e)
		case all[e].added.outcome == refusedWrite:
			return fmt.Errorf("element %d was refused, but took effect", e)
		case i > 0 && got[i-1] == e:
			return fmt.Errorf("element %d was applied twice", e)
		case i > 0 && d.ordered:
			return fmt.Errorf("element %d is still there, although %d has overwritten it", got[i-1], e)
		}
	}
	return nil
}

// shows reports whether the sorted elements of a read have an element, or one that has overwritten it.
func (d *document) shows(got []int, e int) bool {
	return slices.Contains(got, e) || d.ordered && len(got) > 0 && got[0] > e
}

// reflects returns an error unless a read shows the writes that were acknowledged before it. after is the history at
// the end of the read.
func (d *document) reflects(got []int, before, after []element) error {
	for e := range before {
		switch present := d.shows(got, e); {
		case present && before[e].removed.outcome == acknowledgedWrite && !d.excused(&after[e].removed):
			return fmt.Errorf("element %d is back after its acknowledged removal", e)
		case !present && before[e].added.outcome == acknowledgedWrite && after[e].removed.outcome == notAttempted &&
			!d.excused(&after[e].added):
			return fmt.Errorf("the acknowledged element %d is lost", e)
		}
	}
	return nil
}

// Probe implements rig.Prober. It uses a new key each time, because some keys have no quorum of owners.
func (o *Objects) Probe(ctx context.Context, m *rig.Machine) error {
	probed := []*encoding{riakBucket{riakClient: o.riak, name: "probe", disks: 1}.value()}
	// After a change of the ring, strict quorums may have to wait for a member that is down.
	if o.dynamo && o.ringChanges() == 0 {
		probed = append(probed, o.register)
	}
	for _, e := range probed {
		d := o.create(e)
		if err := o.addTo(ctx, m, d); err != nil {
			return err
		}
		if _, err := o.observe(ctx, m, d, d.strict); err != nil {
			return err
		}
	}
	return nil
}

// Burst writes some keys concurrently, and returns as soon as one write is acknowledged, or all have failed.
func (o *Objects) Burst(r *rng.Source) (acknowledged bool) {
	const writes = 8
	results := make(chan error, writes)
	for range writes {
		m, d := o.cluster.Pick(r), o.current(r)
		o.bursts.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), o.cluster.RequestTimeout())
			defer cancel()
			results <- o.addTo(ctx, m, d)
		})
	}
	for range writes {
		if <-results == nil {
			return true
		}
	}
	return false
}
