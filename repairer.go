package althing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"althing/process"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/node/wal"
	"althing/server/rsm"
)

// A repairer follows the repairs of the member's files, and says what to do about those that are beyond repair.
type repairer struct {
	*host
	logs      core.LogRepairs
	refusals  core.Refusals
	sawLeader atomic.Bool
	refilling bool // the state was lost before this start

	mu         sync.Mutex
	count      uint64
	unfinished map[string]string // by part
}

const (
	// scrubPace is how much of the log a scrub reads, in bytes per second.
	scrubPace = 8 << 20

	restoreAdvice = "restore the latest backup with Restore"
	replaceAdvice = "call ReplaceMember at another member, and open this one with Config.Join and an empty directory"
)

func (r *repairer) init(roster *rosterService) {
	r.logs = core.LogRepairs{
		Log: r.log, Discard: r.config.DiscardDamagedLog, Identity: r.self.Identity, Names: r.names,
		ForceSetting: "Config.ForceNewCluster", DiscardSetting: "Config.DiscardDamagedLog",
		LogName:    func(uint32) string { return "the log" },
		IsOnly:     func() bool { return !r.self.Identity().HasOtherReplica() },
		Recovery:   func(uint32, *process.Damage) string { return restoreAdvice },
		Repaired:   func(detail string) { r.report("wal", detail) },
		Unfinished: func(_ uint32, why string) { r.setUnfinished("wal", why) },
	}
	r.refusals.Peers, r.refusals.Byzantine, r.refusals.Believe = r.peers, r.byzantine, r.onRefusal
	r.refusals.Witnesses = func() int {
		_, needed := roster.witnesses()
		return needed
	}
	roster.claimsRemoval = r.refusals.ClaimRemoval
}

func (r *repairer) names() map[process.ID]string {
	names := make(map[process.ID]string)
	for _, m := range r.store.Summary().Members {
		names[m.Replica] = m.Name
	}
	return names
}

// report logs and counts a repair, unless detail is empty.
func (r *repairer) report(part, detail string) {
	if detail != "" {
		r.log.Warn("repaired corrupted data", "part", part, "detail", detail)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.count++
	}
}

// setUnfinished records what the repair of a part waits for, and reports whether that is new. "" ends it.
func (r *repairer) setUnfinished(part, why string) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unfinished == nil {
		r.unfinished = make(map[string]string)
	}
	changed = r.unfinished[part] != why
	if r.unfinished[part] = why; why == "" {
		delete(r.unfinished, part)
	}
	return changed
}

func (r *repairer) status() (count uint64, unfinished []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count, slices.Sorted(maps.Values(r.unfinished))
}

// beginRefill notes that the member starts without its state, which a peer's snapshot is to replace.
func (r *repairer) beginRefill(cause error) {
	r.refilling = true
	r.setUnfinished("state", fmt.Sprintf("%v; the state is being fetched from the other members", cause))
	r.log.Warn("the state is lost, and will be fetched from the other members", "cause", cause)
}

func (r *repairer) configure(o *node.Options) {
	o.Refused, o.AcceptLoss, o.Hooks.LogRepaired = r.refusals.Add, r.logs.AcceptLoss, r.logs.Repaired
	r.refusals.FirstContact.Store(len(o.First) > 0)
	if !r.refilling {
		return
	}
	o.Refill = func(why string) {
		if why != "" {
			why = "no snapshot can replace the damaged state yet: " + why + ". If no member has one, " + restoreAdvice
		}
		if r.setUnfinished("refill", why) && why != "" {
			r.log.Error(why)
		}
	}
}

// replay follows the opening of the node. It waits for the log's entries unless they need a peer's snapshot first.
func (r *repairer) replay() error {
	r.refusals.FirstContact.Store(false)
	if err := r.logs.Open(context.Background(), r.Node); err != nil {
		return fmt.Errorf("the data in %s are damaged: %w", r.dir.Path, err)
	}
	if !r.refilling && r.Node.DamagedAtOpen()[group].State {
		r.beginRefill(errors.New("the snapshot is older than the log"))
	}
	if r.refilling {
		return nil
	}
	return r.AwaitReplay(context.Background(), r.config.env.Clock, r.log)
}

func (r *repairer) start() {
	r.life.Go(func(ctx context.Context) { r.logs.Run(ctx, r.config.env, r.config.ElectionTimeout) })
	r.life.Go(r.refusals.Run)
	r.life.Go(r.scrub)
	if r.refilling {
		r.life.Go(r.awaitRefill)
	}
}

func (r *repairer) awaitRefill(ctx context.Context) {
	if _, err := r.Group.Barrier(ctx); err == nil {
		r.setUnfinished("state", "")
		r.report("state", "the state was replaced by a peer's snapshot")
	}
}

// scrub reads the member's files from the disk. What is damaged is written again from memory.
func (r *repairer) scrub(ctx context.Context) {
	for range r.config.env.Ticks(ctx, r.config.ScrubInterval) {
		identity, identityErr := r.self.Scrub()
		r.report("identity", identity)
		state, stateErr := r.store.Scrub()
		r.report("state", state)
		err := errors.Join(identityErr, stateErr, r.Node.ScrubLog(ctx, scrubPace))
		if err != nil && r.life.Err() == nil {
			r.log.Warn("could not check all files", "error", err)
		}
	}
}

// onRefusal stops a member that its peers refuse permanently.
func (r *repairer) onRefusal(by process.ID, why error) {
	switch {
	case r.sawLeader.Load() && (errors.Is(why, transport.ErrLeftBehind) || errors.Is(why, transport.ErrLost)):
		r.log.Error("a peer refuses this member, which has had a leader since it was opened. If that peer has "+
			"forced a new cluster, close this member", "peer", r.nameOf(by), "error", why)
	case errors.Is(why, transport.ErrRemoved):
		r.life.Fail(ErrRemoved)
	case errors.Is(why, transport.ErrLeftBehind):
		r.life.Fail(fmt.Errorf("%w: %s continues with Config.ForceNewCluster", ErrRemoved, r.nameOf(by)))
	case errors.Is(why, transport.ErrCopied):
		r.life.Fail(fmt.Errorf("another process runs with a copy of %s: stop one of them", r.dir.Path))
	default:
		r.life.Fail(fmt.Errorf("%s reports that this member has lost data, or has an older copy of them: set "+
			"Config.Dir to the right directory, or else %s", r.nameOf(by), replaceAdvice))
	}
}

// explain adds the remedy to the error of a member whose files are beyond repair.
func (r *repairer) explain(err error) error {
	_, corrupt := errors.AsType[*wal.CorruptError](err)
	switch {
	case errors.Is(err, process.ErrStateLost):
		return fmt.Errorf("%w: delete %s and the data of a Persistent machine, so that the other members replace them",
			err, r.dir.Join(stateDir))
	case corrupt, errors.Is(err, core.ErrLost), errors.Is(err, core.ErrUnreadable), errors.Is(err, node.ErrLogGone),
		errors.Is(err, rsm.ErrDamaged):
		return fmt.Errorf("%w. If the other members have a quorum, %s. Otherwise, %s", err, replaceAdvice,
			restoreAdvice)
	}
	return err
}
