package sharded

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/ranges"
)

// A Roster lists the range replicas of a member. It is saved in the identity.
type Roster core.Replicas

func (r Roster) clone() Roster {
	c := Roster{Running: make(map[uint32]process.ID), Gone: make(map[uint32]process.ID)}
	maps.Copy(c.Running, r.Running)
	maps.Copy(c.Gone, r.Gone)
	return c
}

// replicaDir returns the name of the directory of a replica's store.
func replicaDir(group uint32, id process.ID) string { return fmt.Sprintf("%d-%d", group, id) }

// parseReplicaDir is the inverse of replicaDir.
func parseReplicaDir(name string) (group uint32, id process.ID, ok bool) {
	_, err := fmt.Sscanf(name, "%d-%d", &group, &id)
	return group, id, err == nil && name == replicaDir(group, id)
}

// replicaSet has the replicas of a member.
type replicaSet struct {
	// files is held while a store is made or opened, and while Roster changes.
	files         sync.Mutex
	replicas      atomic.Pointer[map[uint32]*replica]
	reconcile     chan struct{}     // buffers one wake-up
	reconcileIdle atomic.Bool       // the loop waits for idleReconcileEvery
	swept         *ranges.Directory // for which stale stores were last removed
	salvaging     bool              // the logs are applied for a forced new cluster, before the node opens
}

type replica struct {
	*kv.Store
	id     process.ID
	closed chan struct{}
}

func (s *replicaSet) allReplicas() map[uint32]*replica {
	if all := s.replicas.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *replicaSet) replica(group uint32) *replica { return s.allReplicas()[group] }

// setReplica adds a replica, or removes it if x is nil.
func (s *replicaSet) setReplica(group uint32, x *replica) {
	next := make(map[uint32]*replica)
	maps.Copy(next, s.allReplicas())
	if next[group] = x; x == nil {
		delete(next, group)
	}
	s.replicas.Store(&next)
}

func (r *Ranges) path(group uint32, id process.ID) string {
	return filepath.Join(r.Dir, replicaDir(group, id))
}

// Child is kv.Options.Child, for the meta store too.
func (r *Ranges) Child(c kv.Child, build func(dir string) error) error {
	if r.salvaging {
		return r.salvageChild(c, build)
	}
	r.files.Lock()
	defer r.files.Unlock()
	id := ranges.ChildOn(c, r.Self, r.replica(c.Group) != nil, r.Roster.Gone)
	if id == 0 {
		return nil
	}
	if err := r.makeDir(); err != nil {
		return err
	}
	return build(r.path(c.Group, id))
}

// makeDir makes the directory of the stores, durably.
func (r *Ranges) makeDir() error {
	if err := r.FS.Mkdir(r.Dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return r.FS.SyncDir(filepath.Dir(r.Dir))
}

// Open opens the stores of the roster, and returns them as the dynamic groups of the member's node.
func (r *Ranges) Open(meta *kv.Store) (map[uint32]node.DynamicGroup, error) {
	r.meta = meta
	groups := make(map[uint32]node.DynamicGroup)
	for group, id := range r.Roster.Running {
		g, err := r.open(group, id, false)
		if err != nil {
			return nil, err
		}
		groups[group] = g
	}
	return groups, nil
}

func (r *Ranges) open(group uint32, id process.ID, eager bool) (node.DynamicGroup, error) {
	r.files.Lock()
	defer r.files.Unlock()
	if err := r.makeDir(); err != nil {
		return node.DynamicGroup{}, err
	}
	x := &replica{id: id, closed: make(chan struct{})}
	o := kv.Options{Dir: r.path(group, id), Meta: r.meta, FullBuffers: group == ranges.SequencerGroup+1, Child: r.Child}
	if err := r.openStore(group, x, o); err != nil {
		return node.DynamicGroup{}, fmt.Errorf("range %d: %w", group, err)
	}
	r.setReplica(group, x)
	go func() {
		select {
		case <-x.Failed():
			r.fail(fmt.Errorf("range %d: %w", group, x.Err()))
		case <-x.closed:
		}
	}()
	protocol := ranges.Protocol(r.Protocol, id, eager)
	return node.DynamicGroup{Machine: x.Store, Protocol: protocol, DeferApply: kv.IsSteps}, nil
}

// Close closes the stores, after the node.
func (r *Ranges) Close() error {
	replicas := slices.Collect(maps.Values(r.allReplicas()))
	errs := make([]error, len(replicas))
	var work sync.WaitGroup
	for i, x := range replicas {
		close(x.closed)
		work.Go(func() { errs[i] = x.Stop() })
	}
	work.Wait()
	return errors.Join(errs...)
}

// reconcileEvery is how often the replicas are reconciled without a new directory, since a split may have made a store.
// While no replica is missing and nothing is written, idleReconcileEvery applies.
const (
	reconcileEvery     = 100 * time.Millisecond
	idleReconcileEvery = time.Second
)

func (r *Ranges) reconcileLoop() {
	var last [3]int64
	for busyUntil := time.Duration(0); ; {
		var tick <-chan time.Time
		if d := r.directory.Load(); d != nil {
			if err := r.reconcileReplicas(d); err != nil {
				r.fail(err)
				return
			}
			if now := [...]int64{r.known.Load(), r.here.Load(), r.all.Load()}; now != last || r.lacksReplica(d) {
				last, busyUntil = now, r.clock()+2*idleReconcileEvery
			}
			idle := r.clock() >= busyUntil
			if r.reconcileIdle.Store(idle); idle {
				tick = time.After(idleReconcileEvery)
			} else {
				tick = time.After(reconcileEvery)
			}
		}
		select {
		case <-tick:
		case <-r.reconcile:
		case <-r.life.Done():
			return
		}
	}
}

// lacksReplica reports whether a directory names a replica on this member that does not run.
func (r *Ranges) lacksReplica(d *ranges.Directory) bool {
	for i := range d.Groups {
		if g := &d.Groups[i]; g.On(r.Self) != 0 && r.replica(g.Group) == nil {
			return true
		}
	}
	return false
}

// reconcileReplicas runs the replicas that a directory names, and no others.
func (r *Ranges) reconcileReplicas(d *ranges.Directory) error {
	held, inUse := make(map[uint32]ranges.Held), int64(0)
	for group, x := range r.allReplicas() {
		held[group] = ranges.Held{ID: x.id, Descriptor: x.RangeState().RangeDescriptor}
		inUse += x.InUse()
	}
	r.here.Store(inUse)
	r.post(r.aggregateReports)
	start, remove := ranges.Arrange(d, r.Self, held, func(group uint32, id process.ID) bool {
		_, err := r.FS.Stat(r.path(group, id))
		return err == nil
	}, r.Roster.Gone)
	for _, group := range remove {
		if err := r.remove(group); err != nil {
			return fmt.Errorf("remove the replica of range %d: %w", group, err)
		}
	}
	for _, group := range start {
		if err := r.start(d.Group(group)); err != nil {
			return fmt.Errorf("start a replica of range %d: %w", group, err)
		}
	}
	if r.swept == d {
		return nil
	}
	r.persistSharing(r.swept, d)
	r.swept = d
	return r.removeStaleStores(d)
}

// aggregateReports adds up what the leaders have reported.
func (r *Ranges) aggregateReports(n *ranges.Node) {
	all, reports := int64(0), n.Survey().Reports
	for _, report := range reports {
		all += max(report.Bytes, 0)
	}
	r.all.Store(all)
	r.leaderless.Store(int64(max(0, len(r.Directory().Groups)-len(reports))))
}

// Count returns how many ranges the cluster has, and how many groups have no known leader.
func (r *Ranges) Count() (all, leaderless int) {
	if d := r.directory.Load(); d != nil {
		all = len(d.WithKeys())
	}
	return all, int(r.leaderless.Load())
}

// record changes the roster durably.
func (r *Ranges) record(change func(Roster)) error {
	r.files.Lock()
	defer r.files.Unlock()
	next := r.Roster.clone()
	change(next)
	if err := r.Save(next); err != nil {
		return err
	}
	r.Roster = next
	return nil
}

func (r *Ranges) start(of *ranges.Range) error {
	id := of.On(r.Self)
	guest, err := r.open(of.Group, id, of.Leader == r.Self)
	if err != nil {
		return err
	}
	r.Log.Info("starting a replica", "range", of.Group, "keys", of.Span.String())
	return r.node.Add(of.Group, guest, func() error {
		return r.record(func(next Roster) { next.Running[of.Group] = id })
	})
}

func (r *Ranges) remove(group uint32) error {
	x := r.replica(group)
	r.Log.Info("removing a replica that has moved to another member", "range", group)
	if err := r.record(func(next Roster) {
		delete(next.Running, group)
		next.Gone[group] = x.id
	}); err != nil {
		return err
	}
	if err := r.node.Remove(group); err != nil {
		return err
	}
	r.setReplica(group, nil)
	r.Changed()
	close(x.closed)
	return errors.Join(r.Repairs.Forget(storeDir(group, x.id)), x.Close(), r.FS.RemoveAll(r.path(group, x.id)))
}

// removeStaleStores removes the stores of replicas that have moved away before they ran, or whose removal a crash has
// interrupted.
func (r *Ranges) removeStaleStores(d *ranges.Directory) error {
	r.files.Lock()
	defer r.files.Unlock()
	entries, err := r.FS.ReadDir(r.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		name, _, _ := strings.Cut(e.Name(), ".") // A repair leaves files with a suffix.
		group, id, ok := parseReplicaDir(name)
		if !ok {
			continue // This is not a replica's store.
		}
		if of := d.Group(group); of != nil && of.Retired(id) && r.Roster.Running[group] != id {
			err = errors.Join(err, r.FS.RemoveAll(filepath.Join(r.Dir, e.Name())))
		}
	}
	return err
}
