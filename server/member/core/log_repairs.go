package core

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/process"
	"althing/server/node"
)

// LogRepairs follows the groups that started with a damaged log or state. Their protocol repairs them. It reports what
// they wait for and when they are done, and passes on the operator's override.
type LogRepairs struct {
	Log *slog.Logger
	// Discard has the tokens of the losses that the operator accepts.
	Discard []string
	// ForceSetting and DiscardSetting name the settings that force a new cluster and fill Discard, for advice.
	ForceSetting, DiscardSetting string

	Identity func() *Identity
	// Names returns the names of the members, as far as they are known.
	Names func() map[process.ID]string
	// LogName says which log a group has, as in "the log".
	LogName func(group uint32) string
	// IsOnly reports whether the cluster has no other member.
	IsOnly func() bool
	// Recovery says what to do when no member has a copy of what a group lacks.
	Recovery func(group uint32, d *process.Damage) string
	// Repaired reports a completed repair. Unfinished says what one waits for, and "" at its end.
	Repaired   func(detail string)
	Unfinished func(group uint32, why string)

	node   *node.Node
	groups map[uint32]*logRepair
}

type logRepair struct {
	process.Damage        // at the start
	seen, logged   string // what it waited for at the last check, and in the last log line
}

// Open makes the first check. The only member of a cluster has no peer to wait for, so it fails instead.
func (l *LogRepairs) Open(ctx context.Context, n *node.Node) error {
	l.node, l.groups = n, make(map[uint32]*logRepair)
	for group, d := range n.DamagedAtOpen() {
		l.groups[group] = &logRepair{Damage: d}
	}
	for _, group := range slices.Sorted(maps.Keys(l.groups)) {
		if d := l.check(ctx, group); d != nil && d.Lost && l.IsOnly() {
			return errors.New(l.describe(group, d))
		}
	}
	return nil
}

// CheckLosses lets a forced new cluster cut off damaged logs only with the overrides for those losses. One token can
// cover several groups, so the error names them all.
func (l *LogRepairs) CheckLosses(losses map[uint32]process.Damage) error {
	var logs, flags []string
	for _, group := range slices.Sorted(maps.Keys(losses)) {
		d := losses[group]
		if d.Unbounded {
			logs = append(logs, "the end of "+l.LogName(group)+" is lost")
		} else {
			logs = append(logs, fmt.Sprintf("%s is unreadable from entry %d on", l.LogName(group), d.Index))
		}
		flag := l.override(&d)
		if !slices.Contains(l.Discard, lossToken(d.ID)) && !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	if len(flags) == 0 {
		return nil
	}
	what := strings.Join(logs, "; ")
	if !l.Identity().Alone {
		what += ". Nothing was changed"
	}
	return fmt.Errorf("%s: %s. Try another remaining member, or restore the latest backup. To continue without the "+
		"writes from there on, which may have been acknowledged, add %s", l.ForceSetting, what,
		strings.Join(flags, " "))
}

// AcceptLoss is CheckLosses for a caller that cuts one log off at once.
func (l *LogRepairs) AcceptLoss(group uint32, d process.Damage) error {
	err := l.CheckLosses(map[uint32]process.Damage{group: d})
	if err == nil {
		l.Log.Warn("a damaged log is cut off, as "+l.DiscardSetting+" allows; acknowledged writes may be lost",
			"group", group, "entry", d.Index)
	}
	return err
}

// Run checks the repairs until all are complete.
func (l *LogRepairs) Run(ctx context.Context, env Env, every time.Duration) {
	for range env.NowAndEvery(ctx, every) {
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
func (l *LogRepairs) check(ctx context.Context, group uint32) *process.Damage {
	was := l.groups[group]
	override := was.ID != 0 && slices.Contains(l.Discard, lossToken(was.ID))
	r, err := node.Repair{}, error(node.ErrClosed)
	if g := l.node.Group(group); g != nil {
		r, err = g.Repair(ctx, override)
	}
	if r.Damage != nil {
		return r.Damage
	}
	delete(l.groups, group)
	l.Unfinished(group, "")
	switch {
	case err != nil, was.ID == 0: // The replica has moved away, or only its store was damaged, which reports itself.
	case r.Discarded == 0:
		l.Repaired(l.LogName(group) + " had unreadable entries, which were fetched from the other members")
	case override:
		l.Repaired(fmt.Sprintf("%s was cut off before entry %d, as %s allows; acknowledged writes may be lost",
			l.LogName(group), r.Discarded, l.DiscardSetting))
	default:
		l.Repaired(fmt.Sprintf("%s had unreadable entries; those from %d on were discarded, because the other "+
			"members' logs lack them: they were never committed, unless an operator has discarded them there",
			l.LogName(group), r.Discarded))
	}
	return nil
}

// reportWaiting publishes why a repair makes no progress. It logs a reason once it has been the same in two checks,
// because a peer that is being repaired itself has no copy for a moment.
func (l *LogRepairs) reportWaiting(group uint32, d *process.Damage) {
	r, text := l.groups[group], l.describe(group, d)
	l.Unfinished(group, text)
	if text == r.seen && text != r.logged {
		switch r.logged = text; {
		case d.Lost && d.State:
			l.Log.Error("every copy of a store is damaged, and the cluster cannot continue", "detail", text)
		case d.Lost:
			l.Log.Error("every copy of a log entry is damaged, and the cluster cannot continue", "detail", text)
		case len(d.Absent) > 0:
			l.Log.Warn("a repair waits for another member", "detail", text)
		}
	}
	r.seen = text
}

// describe says what a replica lacks, and what the operator can do.
func (l *LogRepairs) describe(group uint32, d *process.Damage) string {
	what := fmt.Sprintf("entry %d (term %d) of %s is unreadable", d.Index, d.Epoch, l.LogName(group))
	switch {
	case d.State:
		what = fmt.Sprintf("the store that %s continues is damaged or outdated", l.LogName(group))
	case d.Unbounded:
		what = fmt.Sprintf("the end of %s is lost, so this member does not vote", l.LogName(group))
	}
	override := "restart this member with " + l.override(d)
	switch {
	case d.Lost && l.IsOnly():
		what += ": " + l.Recovery(group, d)
	case d.Lost:
		what += ", and no member has a copy: " + l.Recovery(group, d)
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
func (l *LogRepairs) names(ids []process.ID) string {
	known, addresses := l.Names(), l.Identity().Peers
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

func (l *LogRepairs) override(d *process.Damage) string {
	return l.DiscardSetting + "=" + lossToken(d.ID)
}

// lossToken ties an override to one loss, so that a flag which was left in place does not discard another.
func lossToken(id uint64) string { return Hex(id) }
