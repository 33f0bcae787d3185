package member

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
)

// A logRepairs follows the groups that started with a damaged log or state. Their protocol repairs them. It reports
// what they wait for and when they are done, and passes on the operator's override.
type logRepairs struct {
	host    *deploy.Host
	advice  *advisor
	discard []string // see Config.DiscardDamagedLog

	groups map[uint32]*logRepair
}

type logRepair struct {
	process.Damage        // at the start
	seen, logged   string // what it waited for at the last check, and in the last log line
}

// open makes the first check. The only member of a cluster has no peer to wait for, so it fails instead.
func (l *logRepairs) open(ctx context.Context) error {
	l.groups = make(map[uint32]*logRepair)
	for group, d := range l.host.Node.DamagedAtOpen() {
		l.groups[group] = &logRepair{Damage: d}
	}
	for _, group := range slices.Sorted(maps.Keys(l.groups)) {
		if d := l.check(ctx, group); d != nil && d.Lost && l.advice.isOnly() {
			return fmt.Errorf("the data in %s are damaged: %s", l.host.Dir.Path, l.describe(group, d))
		}
	}
	return nil
}

// checkLosses lets a forced new cluster cut off damaged logs only with the overrides for those losses. One token can
// cover several groups, so the error names them all.
func (l *logRepairs) checkLosses(losses map[uint32]process.Damage) error {
	var logs, flags []string
	for _, group := range slices.Sorted(maps.Keys(losses)) {
		d := losses[group]
		if d.Unbounded {
			logs = append(logs, "the end of "+logName(group)+" is lost")
		} else {
			logs = append(logs, fmt.Sprintf("%s is unreadable from entry %d on", logName(group), d.Index))
		}
		flag := "--discard-damaged-log=" + lossToken(d.ID)
		if !slices.Contains(l.discard, lossToken(d.ID)) && !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	if len(flags) == 0 {
		return nil
	}
	what := strings.Join(logs, "; ")
	if !l.host.Self.Identity().Alone {
		what += ". Nothing was changed"
	}
	return fmt.Errorf("--force-new-cluster: %s. Try another remaining member, or restore the latest backup. To "+
		"continue without the writes from there on, which may have been acknowledged, add %s", what,
		strings.Join(flags, " "))
}

// acceptLoss is checkLosses for a caller that cuts one log off at once.
func (l *logRepairs) acceptLoss(group uint32, d process.Damage) error {
	err := l.checkLosses(map[uint32]process.Damage{group: d})
	if err == nil {
		l.host.Log.Warn("a damaged log is cut off, as --discard-damaged-log allows; acknowledged writes may be lost",
			"group", group, "entry", d.Index)
	}
	return err
}

// run checks the repairs until all are complete.
func (l *logRepairs) run(ctx context.Context) {
	for range l.host.NowAndEvery(ctx, l.host.Election) {
		for group := range l.groups {
			if d := l.check(ctx, group); d != nil {
				l.reportWaiting(group, d)
			}
		}
		if len(l.groups) == 0 {
			return
		}
	}
}

// check returns what a group still lacks. If that is nothing, it reports the repair and forgets the group.
func (l *logRepairs) check(ctx context.Context, group uint32) *process.Damage {
	h, was := l.host, l.groups[group]
	override := was.ID != 0 && slices.Contains(l.discard, lossToken(was.ID))
	r, err := node.Repair{}, error(node.ErrClosed)
	if g := h.Node.Group(group); g != nil {
		r, err = g.Repair(ctx, override)
	}
	if r.Damage != nil {
		return r.Damage
	}
	delete(l.groups, group)
	h.Repairs.SetUnfinished(repairKey(group), "")
	switch {
	case err != nil, was.ID == 0: // The replica has moved away, or only its store was damaged, which reports itself.
	case r.Discarded == 0:
		h.Repaired("wal", logName(group)+" had unreadable entries, which were fetched from the other members")
	case override:
		h.Repaired("wal", fmt.Sprintf("%s was cut off before entry %d, as --discard-damaged-log allows; "+
			"acknowledged writes may be lost", logName(group), r.Discarded))
	default:
		h.Repaired("wal", fmt.Sprintf("%s had unreadable entries; those from %d on were discarded, because the other "+
			"members' logs lack them: they were never committed, unless an operator has discarded them there",
			logName(group), r.Discarded))
	}
	return nil
}

// reportWaiting publishes why a repair makes no progress. It logs a reason once it has been the same in two checks,
// because a peer that is being repaired itself has no copy for a moment.
func (l *logRepairs) reportWaiting(group uint32, d *process.Damage) {
	h, r, text := l.host, l.groups[group], l.describe(group, d)
	h.Repairs.SetUnfinished(repairKey(group), text)
	if text == r.seen && text != r.logged {
		switch r.logged = text; {
		case d.Lost && d.State:
			h.Log.Error("every copy of a store is damaged, and the cluster cannot continue", "detail", text)
		case d.Lost:
			h.Log.Error("every copy of a log entry is damaged, and the cluster cannot continue", "detail", text)
		case len(d.Absent) > 0:
			h.Log.Warn("a repair waits for another member", "detail", text)
		}
	}
	r.seen = text
}

// describe says what a replica lacks, and what the operator can do.
func (l *logRepairs) describe(group uint32, d *process.Damage) string {
	what := fmt.Sprintf("entry %d (term %d) of %s is unreadable", d.Index, d.Epoch, logName(group))
	switch {
	case d.State:
		what = fmt.Sprintf("the store that %s continues is damaged or outdated", logName(group))
	case d.Unbounded:
		what = fmt.Sprintf("the end of %s is lost, so this member does not vote", logName(group))
	}
	override := "restart this member with --discard-damaged-log=" + lossToken(d.ID)
	switch {
	case d.Lost && l.advice.isOnly():
		what += ": " + l.advice.recovery()
	case d.Lost:
		what += ", and no member has a copy: " + l.advice.capabilities().LostAll()
		if d.State && group != kv.MetaGroup {
			what += ". A restore also drops the later writes to the other ranges. To keep those and give up " +
				"this range instead, stop all members, and restart one with --force-new-cluster, which first lists " +
				"the keys that it lacks"
		}
		override += ", and a majority of the members likewise, each with the token in its own message"
	case len(d.Absent) > 0:
		what += ", and only " + l.names(d.Absent) + " may have a copy: start that member"
		override = "if it is permanently lost, " + override + " and never start the lost member with its old data"
	case !d.Discardable:
		return what + "; it is being repaired from the other members"
	default:
		what += "; no other member can become the leader"
	}
	if !d.Discardable {
		return what
	}
	return what + ". To continue without the writes from there on, which may have been acknowledged: " + override
}

// names returns the names of members. The store may be too old to list them, so their addresses stand in.
func (l *logRepairs) names(ids []process.ID) string {
	h := l.host
	known, addresses := h.Names(), h.Self.Identity().Peers
	var names []string
	for _, id := range ids {
		switch {
		case known[id] != "":
			names = append(names, "member "+known[id])
		case addresses[id] != "":
			names = append(names, "the member at "+addresses[id])
		default:
			names = append(names, "replica "+strconv.Itoa(int(id)))
		}
	}
	return strings.Join(names, " or ")
}

// lossToken ties an override to one loss, so that a flag which was left in place does not discard another.
func lossToken(id uint64) string { return core.Hex(id) }

func repairKey(group uint32) string { return "log " + strconv.Itoa(int(group)) }

func logName(group uint32) string {
	if group == kv.MetaGroup {
		return "the log"
	}
	return fmt.Sprintf("the log of range %d", group)
}
