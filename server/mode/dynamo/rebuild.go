package dynamo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

const (
	// lostDir keeps lostReport and the damaged database, if a rebuild could not recover everything. The member reports
	// the loss until an operator deletes it.
	lostDir    = deploy.DataDir + ".lost"
	lostReport = "report.txt"
	// rebuildKey identifies the unfinished repair of the partitions.
	rebuildKey = "partitions"
)

// watchRebuild reports the progress of a rebuild, and ends the repair of the database with it.
func (m *Mode) watchRebuild(ctx context.Context) error {
	h, lost := m.Host, []int(nil)
	for range h.NowAndEvery(ctx, h.Heartbeat) {
		var now protocol.Rebuild
		var unfinished bool
		if m.replica.Inspect(func(p process.Process) {
			if r, ok := p.(*protocol.Replica); ok {
				now, unfinished = r.Rebuild(), r.Rebuilding()
			}
		}) != nil {
			return nil // The node has stopped, and reports why.
		}
		if len(now.Unrecovered) > len(lost) {
			if err := m.reportLoss(now.Unrecovered); err != nil {
				return err
			}
			lost = now.Unrecovered
		}
		if !unfinished {
			return m.finishRebuild(&now)
		}
		if len(now.Awaited) > 0 {
			h.Repairs.SetUnfinished(rebuildKey, "partitions are being rebuilt, and do not count for read quorums "+
				"yet; this waits for "+m.names(now.Awaited)+": start or upgrade them, or remove those that are gone")
		}
	}
	return nil
}

func (m *Mode) names(ids []process.ID) string {
	known, names := m.Host.Names(), []string(nil)
	for _, id := range ids {
		if name, ok := known[id]; ok {
			names = append(names, "member "+name)
		} else {
			names = append(names, fmt.Sprint("replica ", id))
		}
	}
	return strings.Join(names, ", ")
}

// reportLoss records that partitions lack writes for good.
func (m *Mode) reportLoss(partitions []int) error {
	h, dir := m.Host, core.Dir{FS: m.Host.FS, Path: m.Host.Dir.Join(lostDir)}
	text := fmt.Sprintf("disk damage may have lost writes in the partitions %v, because no other member had them "+
		"(n_val=1, w=1, or damage to every replica): write the keys again that are missing there", partitions)
	h.Log.Error(text, "report", dir.Join(lostReport))
	earlier, _ := h.FS.ReadFile(dir.Join(lostReport)) // There is usually none.
	err := dir.Create()
	if err == nil {
		err = h.FS.WriteFile(dir.Join(lostReport), fmt.Appendf(earlier, "%s: %s\n", h.Clock.Date().UTC(), text))
	}
	if err != nil {
		return fmt.Errorf("report lost writes: %w", err)
	}
	return nil
}

// finishRebuild reports the repair, if there was one.
func (m *Mode) finishRebuild(r *protocol.Rebuild) error {
	h := m.Host
	if m.hasLoss() && h.Repairs.Pending(deploy.DataDir) {
		if err := m.keepDamaged(); err != nil {
			return fmt.Errorf("keep the damaged store: %w", err)
		}
	}
	cause, err := m.storage.FinishRepair()
	h.Repairs.SetUnfinished(rebuildKey, "")
	if err == nil && (r.Began || cause != "") {
		h.Repaired("partition", describeRebuild(r, cause))
	}
	return err
}

func describeRebuild(r *protocol.Rebuild, cause string) string {
	var parts []string
	if len(r.Damaged) > 0 {
		parts = append(parts, fmt.Sprintf("the partitions %v were rebuilt from the other replicas", r.Damaged))
	}
	if r.All {
		parts = append(parts, "all partitions were compared with the other replicas, which restores every write "+
			"that had another copy")
	}
	if len(parts) == 0 {
		parts = append(parts, "all records were recovered from this member's own files")
	}
	if r.LostHints > 0 {
		parts = append(parts, fmt.Sprintf("%d hints were lost, whose writes keep their other copies", r.LostHints))
	}
	if cause != "" {
		parts = append(parts, "the cause: "+cause)
	}
	return strings.Join(parts, "; ")
}

func (m *Mode) hasLoss() bool {
	_, err := m.Host.FS.Stat(m.Host.Dir.Join(lostDir))
	return err == nil
}

// keepDamaged moves the damaged database, which may have the only copy of some records, to lostDir. It replaces that of
// an earlier loss.
func (m *Mode) keepDamaged() error {
	h := m.Host
	from, to := h.Repairs.DamagedDir(deploy.DataDir), filepath.Join(h.Dir.Join(lostDir), deploy.DataDir)
	if _, err := h.FS.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := h.FS.RemoveAll(to); err != nil {
		return err
	}
	if err := h.FS.Rename(from, to); err != nil {
		return err
	}
	return h.FS.SyncDir(filepath.Dir(to))
}
