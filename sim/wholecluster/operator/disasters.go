package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/server/capability"
	"althing/server/kv"
	"althing/server/member"
	"althing/server/mode/sharded"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/simdisk"
	"althing/sim/wholecluster/workload"
)

// write puts a key of the ledger at some member, and returns its revision. The ledger's clients must have stopped.
func (x *matrix) write(ctx context.Context, r *rng.Source) (revision int64, err error) {
	if err := x.Retry(ctx, func(ctx context.Context) error { return x.ledger.Probe(ctx, x.Pick(r)) }); err != nil {
		return 0, fmt.Errorf("write: %w", err)
	}
	writes := x.ledger.Acknowledged()
	return writes[len(writes)-1].Revision, nil
}

// requireRevisionAbove returns an error if a new write does not get a higher revision than the old cluster's last.
func (x *matrix) requireRevisionAbove(ctx context.Context, r *rng.Source, last int64) error {
	next, err := x.write(ctx, r)
	if err == nil && next <= last {
		err = fmt.Errorf("revision %d follows revision %d of the old cluster", next, last)
	}
	return err
}

// restore takes a backup, loses all machines after a further write, and creates a new cluster from the backup.
func (x *matrix) restore(ctx context.Context, r *rng.Source) error {
	writes := x.ledger.Acknowledged()
	verifyMode := func(context.Context) error { return nil }
	if x.BeforeRestore != nil {
		var err error
		if verifyMode, err = x.BeforeRestore(ctx); err != nil {
			return err
		}
	}
	file, err := x.saveSnapshot(ctx, r)
	if err != nil {
		return fmt.Errorf("back up: %w", err)
	}
	last, err := x.write(ctx, r)
	if err != nil {
		return err
	}
	rig.Sleep(ctx, r.Between(0, 5*time.Second)) // This lets the faults fall on any step.
	for _, m := range x.Machines() {
		m.Down(rig.PowerLoss)
	}
	founders := x.Plan("r")
	for _, m := range founders {
		if err := x.restoreTo(m, file); err != nil {
			return fmt.Errorf("restore %s: %w", m, err)
		}
	}
	for _, m := range founders {
		m.Boot()
	}
	for _, m := range founders {
		if err := x.AwaitReady(ctx, m); err != nil {
			return err
		}
		if err := x.ledger.Verify(ctx, m, writes); err != nil {
			return err
		}
	}
	if err := verifyMode(ctx); err != nil {
		return err
	}
	return x.requireRevisionAbove(ctx, r, last)
}

// restoreTo runs althing restore for a machine, which loses power as soon as the command has succeeded. The command
// writes to a disk of its own, because a fault of the machine would not stop it as it stops a member.
func (x *matrix) restoreTo(m *rig.Machine, file string) error {
	disk := simdisk.New(*x.Random("restore " + m.Name), rig.DiskBytes, x.DiskLatency, func(string) {})
	mount := disk.Mount()
	restoration := member.Restoration{File: file, Dir: rig.DataDir, FS: mount.MemberFS(x.TempDir()), Name: m.Name,
		Founders: m.Founders}
	if _, err := restoration.Run(); err != nil {
		return err
	}
	mount.Fence()
	disk.LosePower()
	disk.CopyTo(m.Disk)
	return nil
}

// forceNewCluster loses all members but the one with the longest log, and then lets the cluster grow again.
func (x *matrix) forceNewCluster(ctx context.Context, r *rng.Source) error {
	// The ledger's check has read these writes at every member, so the survivor must keep them.
	writes := x.ledger.Acknowledged()
	last := int64(0)
	for _, w := range writes {
		last = max(last, w.Revision)
	}
	rig.Sleep(ctx, r.Between(time.Second, 6*time.Second)) // This lets the faults fall on any step.
	survivor, longest := x.Pick(r), uint64(0)
	for _, m := range x.Machines() {
		if running := m.Member(); running != nil {
			if status, _ := running.Status(); status.Last > longest {
				survivor, longest = m, status.Last
			}
		}
	}
	x.Logf("lose all members but %s", survivor)
	for _, m := range x.others(survivor) {
		m.Down(rig.PowerLoss)
		x.Swap(m, nil)
	}
	// The flag stays, as in a service file: later starts must ignore it.
	release := survivor.Down(rig.Kill)
	survivor.ForceNewCluster = true
	missing, err := x.startAlone(ctx, survivor, release)
	if err != nil {
		return err
	}
	writes = slices.DeleteFunc(writes, func(w workload.Write) bool {
		return slices.ContainsFunc(missing, func(s kv.Span) bool { return s.Contains([]byte(w.Key)) })
	})
	if err := x.requireRevisionAbove(ctx, r, last); err != nil {
		return err
	}
	if err := x.add(ctx, r); err != nil {
		return err
	}
	survivor.Down(rig.Terminate)()
	for _, m := range x.Machines() {
		if err := x.ledger.Verify(ctx, m, writes); err != nil {
			return err
		}
	}
	return nil
}

// startAlone starts the survivor with release, and waits until it is ready. If it lacks ranges, startAlone adds the
// flag that it prints, and returns their keys.
func (x *matrix) startAlone(ctx context.Context, m *rig.Machine, release func()) (missing []kv.Span, err error) {
	if x.Row.Cells[capability.ForceNewCluster] != capability.Ranged {
		release()
		return nil, x.AwaitReady(ctx, m)
	}
	endExcuse := m.Excuse()
	release()
	refusal := new(sharded.MissingError)
	for m.Member() == nil && !errors.As(m.Exit(), &refusal) {
		if !rig.Sleep(ctx, 100*time.Millisecond) {
			return nil, errors.Join(fmt.Errorf("%s neither starts nor names the missing keys", m), m.Exit())
		}
	}
	if refusal.Resumed {
		return nil, fmt.Errorf("%s left its cluster before it refused: %w", m, refusal)
	}
	if refusal.Token == "" {
		x.Reach("forced with all ranges")
	} else {
		x.Logf("continue without %v", refusal.Spans)
		x.Reach("forced without some ranges")
		x.discardMissing.Store(refusal.Token)
	}
	endExcuse()
	return refusal.Spans, x.AwaitReady(ctx, m)
}
