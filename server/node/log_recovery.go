package node

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"althing/process"
	"althing/server/node/transport"
	"althing/server/node/wal"
)

// A logRecovery feeds what the WAL holds to the replicas of a node that has not started yet.
type logRecovery struct {
	n      *Node
	out    process.Output
	losses map[uint32]*wal.Loss // of the groups that salvage what is left
	left   map[uint32]bool      // the dynamic groups that were removed, and still have records
}

// openLog recovers every group from the log.
func (n *Node) openLog() error {
	r := &logRecovery{n: n, losses: make(map[uint32]*wal.Loss), left: make(map[uint32]bool)}
	r.out.Chooser = rand.IntN
	disk := n.o.OpenDir(filepath.Join(n.o.Dir, "wal"))
	boot := wal.Boot(disk)
	if n.o.Disk != nil {
		disk = n.o.Disk(disk)
	}
	groups := slices.Collect(maps.Keys(n.leaderless))
	for g := range n.all {
		groups = append(groups, g.id)
	}
	log, err := wal.Open(disk, wal.Options{
		SegmentBytes: n.o.SegmentBytes, Durable: n.onDurable, Written: n.o.Hooks.Written,
		Synced: n.o.Hooks.Synced, Crowded: n.onCrowded,
		Failed: func(err error) { n.fail(fmt.Errorf("log: %w", err)) },
		Boot:   boot, Groups: groups, Damaged: r.accept, Recovered: r.finish, Repaired: n.reportLogRepair,
		Noted: func(detail string) { n.o.Log.Warn("write-ahead log: " + detail) },
	}, r.replay)
	if err != nil {
		return err
	}
	for _, s := range n.leaderless {
		if err := s.applyReplayed(); err != nil {
			return errors.Join(err, log.Close())
		}
	}
	for group := range r.left {
		log.Drop(group)
	}
	n.log = log
	n.durable.Store(log.Stats().Durable)
	n.diskState = transport.DiskState{Incarnation: n.o.Incarnation, Process: rand.Uint64() | 1, End: n.durable.Load()}
	for g := range n.all {
		// A machine that founds a group is at 1, and one that joins at 0. A joiner of a Byzantine fault-tolerant group
		// saves nothing, and casts no vote, before its machine has a state.
		index := g.machine.State().Index
		g.blank = g.req.direct && index == 0
		if !g.recovered && (n.o.Started && !g.blank || g.dynamic || index > 1) {
			return errors.Join(ErrLogGone, log.Close())
		}
	}
	if err := n.holdForRefills(); err != nil {
		return errors.Join(err, log.Close())
	}
	return nil
}

// group returns the group of a record, or nil if it was removed.
func (r *logRecovery) group(id uint32) (*Group, error) {
	g := r.n.Group(id)
	if g != nil {
		return g, nil
	}
	if first := r.n.o.FirstDynamicGroup; first == 0 || id < first {
		return nil, fmt.Errorf("the log has records of group %d, which this node does not have", id)
	}
	r.left[id] = true
	return nil, nil
}

// replay steps a replica with one of its records.
func (r *logRecovery) replay(group uint32, rec []byte) error {
	if s := r.n.leaderless[group]; s != nil {
		return s.recover(rec)
	}
	g, err := r.group(group)
	if g == nil {
		return err
	}
	m, err := g.decode(slices.Clone(rec))
	if err != nil {
		return fmt.Errorf("group %d: a record: %w", group, err)
	}
	g.proc.Step(process.Input{Kind: process.Recover, Msg: m}, &r.out)
	r.out.Reset()
	g.recovered = true
	return nil
}

// accept returns an error unless a replica can start although records of it may be lost.
func (r *logRecovery) accept(group uint32, loss *wal.Loss) error {
	if s := r.n.leaderless[group]; s != nil {
		return s.acceptLoss(loss)
	}
	g, err := r.group(group)
	if g == nil {
		return err
	}
	if _, ok := g.proc.(process.Repairer); !ok {
		return loss.Err
	}
	if loss.Summary == nil {
		return fmt.Errorf("no identifier tells what group %d has promised and saved: %w", group, loss.Err)
	}
	r.losses[group] = loss
	return nil
}

// finish recovers the groups with a loss, and returns the summaries of all that have run before.
func (r *logRecovery) finish() (map[uint32]wal.Summary, error) {
	summaries := make(map[uint32]wal.Summary)
	for g := range r.n.all {
		p, ok := g.proc.(process.Repairer)
		if loss := r.losses[g.id]; loss != nil {
			if err := r.salvage(g, p, loss); err != nil {
				return nil, err
			}
		}
		if ok && g.recovered {
			summaries[g.id] = summarize(p)
		}
	}
	return summaries, nil
}

func (r *logRecovery) salvage(g *Group, p process.Repairer, loss *wal.Loss) error {
	summary, err := g.decode(loss.Summary)
	if err != nil {
		return fmt.Errorf("group %d: its summary: %w", g.id, err)
	}
	records := make([]process.Msg, len(loss.Records))
	for i, rec := range loss.Records {
		if records[i], err = g.decode(rec); err != nil {
			return fmt.Errorf("group %d: a record: %w", g.id, err)
		}
	}
	p.Salvage(process.Loss{ID: loss.ID, Summary: summary, Records: records, Unbounded: loss.Unbounded})
	g.recovered = true
	for _, rec := range loss.Later {
		if err := r.replay(g.id, rec); err != nil {
			return err
		}
	}
	return nil
}
