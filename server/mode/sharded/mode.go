package sharded

import (
	"context"
	"fmt"
	"sync"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode/sharded/admin"
	"althing/server/node"
	"althing/server/ranges"
	"althing/server/telemetry"
	"althing/server/zones"
)

const (
	// wireVersionRanges is the first wire version of members that support ranges.
	wireVersionRanges = 5
	// wireVersionRelays is the first wire version of members that relay the packets of ranges.
	wireVersionRelays = 6
)

// Settings are a member's settings for ranges.
type Settings struct {
	// Shard makes the member shard the cluster, unless it is sharded. Nil: the cluster stays as it is.
	Shard *ranges.Settings
	// Uncertainty is that of this member's clock; see Options.
	Uncertainty time.Duration
	// DiscardMissing lets a forced new cluster continue without some keys; see MissingError.
	DiscardMissing string
}

// Mode is the deployment mode of a Raft cluster, whether it is sharded yet or not.
type Mode struct {
	deploy.Base
	settings Settings
	ranges   *Ranges // nil before Init
}

// Runs reports whether p is Raft, the only protocol that ranges support.
func Runs(p process.Protocol) bool { return p.Name == raft.Protocol.Name }

// New returns the mode for a member.
func New(h *deploy.Host, s Settings) *Mode { return &Mode{Base: deploy.Base{Host: h}, settings: s} }

// Directory returns the range directory as this member has applied it; nil if the cluster is not sharded.
func (m *Mode) Directory() *ranges.Directory { return m.ranges.Directory() }

// ConfigureStore lets the store create the stores of the first ranges.
func (m *Mode) ConfigureStore(o *kv.Options) {
	o.Child = func(c kv.Child, build func(dir string) error) error { return m.ranges.Child(c, build) }
}

// Init creates the member's ranges, of which there may be none yet.
func (m *Mode) Init() {
	h := m.Host
	election := 2 * h.Election
	m.ranges = newRanges(Options{
		Self: h.Self.Replica(), Dir: h.Dir.Join(deploy.RangesDir), Protocol: h.Protocol, FS: h.FS, Clock: h.Clock,
		Roster: Roster(h.Self.Identity().Replicas), Save: m.saveRoster, Election: election, Timeout: timeout(h),
		Uncertainty: m.settings.Uncertainty, MayShard: m.mayShard, Coming: m.settings.Shard, Log: h.Log,
		Repairs: h.Repairs, Full: h.Space.Low, Slow: h.Stalls.Degraded, Resign: h.LeaveFullDisk,
		Relays: func(id process.ID) bool { return h.Node.WireVersion(id) >= wireVersionRelays },
	})
}

// timeout returns how long an operation is tried: five seconds and two of the longest election timeouts.
func timeout(h *deploy.Host) time.Duration { return 5*time.Second + 4*h.Election }

func (m *Mode) saveRoster(r Roster) error {
	return m.Host.Self.Update(func(id *core.Identity) bool {
		id.Replicas = core.Replicas(r)
		return true
	})
}

// ConfigureNode opens the range replicas as dynamic groups. The logs and metrics about leaders and terms remain those
// of the meta group.
func (m *Mode) ConfigureNode(o *node.Options) (err error) {
	meta := o.Hooks
	o.Hooks.Status = func(group uint32, was, is process.Status) {
		if m.ranges.Changed(); group == kv.MetaGroup {
			meta.Status(group, was, is)
		}
	}
	o.Hooks.Applied = func(group uint32, entries int, index uint64, took time.Duration) {
		if group == kv.MetaGroup {
			meta.Applied(group, entries, index, took)
		}
	}
	o.FirstDynamicGroup, o.OnNote = ranges.SequencerGroup, m.ranges.OnNote
	o.DynamicGroups, err = m.ranges.Open(m.Host.Store)
	return err
}

// Start starts the ranges.
func (m *Mode) Start() { m.ranges.Start(m.Host.Node) }

// ConfigureServer gives the server the ranges, which it uses once the cluster is sharded.
func (m *Mode) ConfigureServer(o *etcd.Options) { o.Ranges = m.ranges }

// Register adds the admin service.
func (m *Mode) Register(e deploy.Endpoints) { admin.Register(e.GRPC, m.ranges) }

// Run shards the cluster if the settings ask for it, and reports a failure of the ranges.
func (m *Mode) Run(ctx context.Context) {
	var sharding sync.WaitGroup
	defer sharding.Wait()
	sharding.Go(func() { m.finishRepairs(ctx) })
	if s := m.settings.Shard; s != nil {
		sharding.Go(func() { m.shard(ctx, s) })
	}
	select {
	case <-m.ranges.Failed():
		m.Host.Fail(m.ranges.Err())
	case <-ctx.Done():
	}
}

// Stop stops the ranges.
func (m *Mode) Stop() {
	if m.ranges != nil {
		m.ranges.Stop()
	}
}

// Close closes the stores of the ranges.
func (m *Mode) Close() error {
	if err := m.ranges.Close(); err != nil {
		return fmt.Errorf("close ranges: %w", err)
	}
	return nil
}

// Applied wakes the ranges, because the directory may have changed.
func (m *Mode) Applied() {
	if m.Host.Store.Sharded() {
		m.ranges.Changed()
	}
}

// BeforeRemove moves a member's range replicas to the other members.
func (m *Mode) BeforeRemove(ctx context.Context, r *kv.Member) error {
	if !m.Host.Store.Sharded() {
		return nil
	}
	return m.ranges.Release(ctx, process.ID(r.Replica), m.Host.NameOf(r))
}

// HandOver transfers the leadership of the ranges that this member leads.
func (m *Mode) HandOver(ctx context.Context) { m.ranges.HandOver(ctx) }

// Stores returns the stores of the member's range replicas.
func (m *Mode) Stores() []*kv.Store { return m.ranges.Stores() }

// Sample adds the number of ranges, and of those without a leader.
func (m *Mode) Sample(s *telemetry.Sample) { s.Ranges, s.Leaderless = m.ranges.Count() }

// ReplicaSets returns the ranges and the sequencer.
func (m *Mode) ReplicaSets() []zones.Set {
	if d := m.Directory(); d != nil {
		return d.ReplicaSets()
	}
	return nil
}

// mayShard returns why the store cannot be sharded now. A member of an earlier release would stop at the entry.
func (m *Mode) mayShard() error {
	h := m.Host
	versions := h.WireVersions()
	for _, r := range h.Store.Members() {
		switch version, met := versions[process.ID(r.Replica)]; {
		case process.ID(r.Replica) == h.Self.Replica():
		case !met || version < 0:
			return fmt.Errorf("member %s has not been reached yet, so its release is unknown: start it, or remove it",
				h.NameOf(&r))
		case version < wireVersionRanges:
			return fmt.Errorf("member %s runs an earlier release, which does not support ranges: upgrade it first",
				h.NameOf(&r))
		}
	}
	return nil
}

// shard shards the cluster as soon as that is possible.
func (m *Mode) shard(ctx context.Context, s *ranges.Settings) {
	h, logged := m.Host, ""
	for range h.NowAndEvery(ctx, h.Heartbeat/2) {
		if d := m.Directory(); d != nil {
			if has := d.Settings; has.Ranges != s.Ranges || has.Clock != s.Clock {
				h.Log.Warn("the cluster was sharded with other settings than --ranges and --range-order say, and "+
					"keeps them: see \"althing ranges set\"", "ranges", has.Ranges, "by clock", has.Clock)
			}
			return
		}
		if err := m.tryShard(ctx, s); err != nil && err.Error() != logged && ctx.Err() == nil {
			logged = err.Error()
			h.Log.Warn("the cluster is not sharded yet", "reason", logged)
		}
	}
}

// tryShard makes one attempt, if there is a leader.
func (m *Mode) tryShard(ctx context.Context, s *ranges.Settings) error {
	h := m.Host
	if st, _ := h.Group.Status(); st.Leader == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*h.Election)
	defer cancel()
	// After the barrier, the store has the current members, and shows whether there are keys.
	if _, err := h.Group.Barrier(ctx); err != nil || m.Directory() != nil {
		return err
	}
	if m.mayShard() == nil {
		m.awaitZones(ctx)
	}
	return m.ranges.Shard(ctx, *s)
}

// awaitZones gives the members of a cluster with zones a moment to publish theirs. Otherwise the first ranges would be
// placed without them, and then moved.
func (m *Mode) awaitZones(ctx context.Context) {
	h := m.Host
	ctx, cancel := context.WithTimeout(ctx, 4*h.Election)
	defer cancel()
	for range h.NowAndEvery(ctx, h.Heartbeat/2) {
		known, _ := h.Store.Labels()
		if len(known) == len(h.Store.Members()) || len(known) == 0 && h.Server.Zone == "" {
			return
		}
	}
}
