package dynamo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node/transport"
)

// clockCheckPolls is the number of polls between two comparisons of the members' clocks.
const clockCheckPolls = 10

// yieldTimeout bounds one attempt to transfer the leadership, because its target may fail meanwhile.
const yieldTimeout = 10 * time.Second

// followMembers compares clocks, and on the leader keeps the ring in step with the member list and its zones, and
// lifts abandoned fences of buckets.
func (m *Mode) followMembers(ctx context.Context) {
	h := m.Host
	polls, stopwatch := 0, h.Stopwatch()
	for range h.Ticks(ctx, core.PollInterval) {
		if polls%clockCheckPolls == 0 || m.objects.ClockInDoubt() {
			m.objects.Survey(ctx, h.Names(), h.MemberID)
		}
		if polls++; !h.Leads() {
			continue
		}
		if err := m.alignRing(ctx); err != nil && ctx.Err() == nil {
			h.Log.Warn("could not change the ring; retrying every second", "error", err)
		}
		if err := m.alignZones(ctx); err != nil && ctx.Err() == nil {
			h.Log.Warn("could not change the zones of the ring; retrying every second", "error", err)
		}
		if err := m.buckets.LiftAbandonedFences(ctx, stopwatch()); err != nil && ctx.Err() == nil {
			h.Log.Warn("could not cancel an abandoned change of bucket properties", "error", err)
		}
	}
}

// partitioned reports whether each key has its own owners. In the multi-leader stores, every member has all data.
func (m *Mode) partitioned() bool { return m.Host.Protocol.Name == protocol.Protocol.Name }

// holders returns the members of the store, as this member knows them.
func (m *Mode) holders() (all []process.ID, err error) {
	err = m.replica.Inspect(func(p process.Process) {
		g := p.(process.Store).Group()
		all = g.Members()
	})
	return all, err
}

// alignRing adds members that have started, and removes those that have left.
func (m *Mode) alignRing(ctx context.Context) error {
	now, err := m.holders()
	if err != nil {
		return err
	}
	want := slices.Clone(now)
	known := make(map[process.ID]bool)
	for _, r := range m.Host.Store.Members() {
		id := process.ID(r.Replica)
		known[id] = true
		if r.Name != "" && !slices.Contains(want, id) && !m.leaving(&r) {
			want = append(want, id)
		}
	}
	want = slices.DeleteFunc(want, func(id process.ID) bool { return !known[id] })
	slices.Sort(want)
	if slices.Equal(want, now) || len(want) == 0 {
		return nil
	}
	if err := m.mayChangeRing(); err != nil {
		return err
	}
	err = m.setRing(ctx, want)
	if err != nil && !slices.Contains(now, m.Host.Self.Replica()) {
		return errors.Join(err, m.yieldLeadership(ctx))
	}
	return err
}

// yieldLeadership transfers the leadership to a member of the ring. A new member can be elected before it has joined
// the ring, which only the leader changes, and only if it knows the ring.
func (m *Mode) yieldLeadership(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	return m.Host.TransferLeadership(ctx, func(id process.ID) bool {
		held, err := m.objects.HoldingOf(ctx, id)
		return err == nil && held.Role != "blank" && held.Role != "removed"
	})
}

// mayChangeRing returns why members cannot be added to the store or removed from it now, or nil.
func (m *Mode) mayChangeRing() error {
	h := m.Host
	if !m.partitioned() {
		return nil
	}
	return refuseRingChange(h.Store.Members(), h.Node.Peers())
}

// wireVersionRebalance is the first wire version of members that keep all writes when the owners of a key change.
const wireVersionRebalance = 6

// refuseRingChange returns an error if a member runs a release that loses writes when the ring changes. A member that
// is down does not count, whatever it last ran: it may be the one to be replaced.
func refuseRingChange(members []kv.Member, peers []transport.Peer) error {
	for _, p := range peers {
		i := slices.IndexFunc(members, func(r kv.Member) bool { return process.ID(r.Replica) == p.ID })
		if i >= 0 && p.Connected && p.WireVersion >= 0 && p.WireVersion < wireVersionRebalance {
			return status.Errorf(codes.FailedPrecondition, "member %s (%x) runs an earlier release, which can lose "+
				"writes when the members change: upgrade it first", members[i].Name, members[i].ID)
		}
	}
	return nil
}

// leftPrefix is the key prefix, in the replicated log's store, for the member IDs that have left the ring or are
// draining. Replica IDs would not do, because a restored cluster assigns them again.
const leftPrefix = "/althing/left/"

func (m *Mode) leaving(r *kv.Member) bool {
	found, err := m.Host.Store.Range(&kv.Range{Key: []byte(leftPrefix + core.Hex(r.ID))})
	return err != nil || found.Count > 0
}

// setRing changes the members of the store.
func (m *Mode) setRing(ctx context.Context, want []process.ID) error {
	m.Host.Log.Info("changing the ring", "replicas", want)
	ring, err := m.objects.Ring()
	if err != nil {
		return err
	}
	var z protocol.Zoning
	if m.partitioned() {
		var agreed []protocol.Placement
		if m.supportsZones() {
			if agreed, err = m.buckets.Placements(); err != nil {
				return err
			}
		}
		z = joinZoning(&ring, want, m.Host.Store.Members(), agreed)
	}
	_, err = m.replica.Do(ctx, process.Members, z.Request(want))
	return err
}

// BeforeRemove drains a member: it must hand off its data first. An unreachable member counts as having lost its
// data, which are copied from the other replicas afterwards.
func (m *Mode) BeforeRemove(ctx context.Context, r *kv.Member) error {
	h := m.Host
	id := process.ID(r.Replica)
	now, err := m.holders()
	if err == nil && slices.Contains(now, id) {
		err = m.mayChangeRing()
	}
	if err != nil || id != h.Self.Replica() && !h.Node.Connected(id) {
		return err
	}
	if len(now) == 0 && id != h.Self.Replica() {
		return status.Errorf(codes.FailedPrecondition, "member %s has not joined the ring yet, so it cannot have %s "+
			"hand over its data; try again soon", h.Name, h.NameOf(r))
	}
	if slices.Contains(now, id) && !m.leaving(r) {
		if err := m.refuseSecondDrain(); err != nil {
			return err
		}
	}
	// The heirs take over its data. A repeated request finds a ring that has only them.
	heirs := slices.DeleteFunc(slices.Clone(now), func(o process.ID) bool { return o == id })
	if slices.Contains(now, id) && len(heirs) > 0 {
		mark := &kv.Put{Key: []byte(leftPrefix + core.Hex(r.ID)), Value: []byte(h.NameOf(r))}
		if _, err := h.Group.Do(ctx, process.Command, kv.Encode(h.Store.AsRoot(mark))); err != nil {
			return err
		}
		if err := m.setRing(ctx, heirs); err != nil {
			return err
		}
	}
	held, err := m.objects.HoldingOf(ctx, id)
	if err != nil {
		return fmt.Errorf("ask member %s what it holds: %w", h.NameOf(r), err)
	}
	if len(heirs) > 0 && (held.Role != "removed" || held.Leaving > 0 || held.Hints > 0) {
		return status.Errorf(codes.FailedPrecondition, "member %s is handing over its data: %d parts and %d other "+
			"keys are left; try again soon. It has left the ring for good, so repeat the command until it succeeds. "+
			"The other members must be up. If its data are lost, stop it first",
			h.NameOf(r), held.Leaving, held.Hints)
	}
	return nil
}

// refuseSecondDrain returns an error while a member's removal is unfinished. A member never returns to the ring, so
// each abandoned removal would silently cost a copy of the data.
func (m *Mode) refuseSecondDrain() error {
	h := m.Host
	for _, r := range h.Store.Members() {
		if m.leaving(&r) {
			return status.Errorf(codes.FailedPrecondition, "the removal of member %s has begun and cannot be undone: "+
				"finish it first with `althing member remove %[1]s --endpoints=%s`", h.NameOf(&r), m.adviceURL(&r))
		}
	}
	return nil
}

// adviceURL returns a client URL of a member that stays when r is removed.
func (m *Mode) adviceURL(r *kv.Member) string {
	h := m.Host
	if r.ID == h.Self.Member() {
		return cmp.Or(h.OtherClientURL(), h.ClientURLs[0])
	}
	return h.ClientURLs[0]
}
