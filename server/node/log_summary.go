package node

import (
	"slices"

	"althing/process"
	"althing/server/node/wal"
)

// repairWireVersion is the first wire version whose members take part in repairs.
const repairWireVersion = 7

func summarize(p process.Repairer) wal.Summary {
	return wal.Summary{Body: p.Summary(), Promise: p.Promise()}
}

func isSave(e *process.Effect) bool { return e.Kind == process.Save || e.Kind == process.Checkpoint }

// save appends the record of effect i of the last step to the WAL.
//
// The Summary of a Repairer describes the end of the step, and must reach the disk with everything that it identifies.
// So the step's first save appends all of them, and the others do nothing. A save may always happen earlier, except
// that it must follow a LoadState; see saveAfterLoad.
func (g *Group) save(i int) {
	g.needsFlush = true
	effects := g.out.Effects
	p, ok := g.proc.(process.Repairer)
	if !ok {
		g.lsn = g.n.log.Append(g.id, effects[i].Kind == process.Checkpoint, effects[i].Msg)
		return
	}
	for j := i - 1; j >= 0; j-- {
		if isSave(&effects[j]) {
			return
		}
	}
	var room [4]wal.Record
	records := room[:0]
	for j := i; j < len(effects); j++ {
		if e := &effects[j]; isSave(e) {
			records = append(records, wal.Record{Body: e.Msg, IsCheckpoint: e.Kind == process.Checkpoint})
		}
	}
	g.lsn = g.n.log.AppendAll(g.id, records, summarize(p))
}

// saveAfterLoad moves the saves of a Repairer's step, and the sends that wait for them, behind its last LoadState. That
// is no different from a slow disk.
func (g *Group) saveAfterLoad() {
	effects := g.out.Effects
	load := len(effects) - 1
	for load > 0 && effects[load].Kind != process.LoadState {
		load--
	}
	if _, ok := g.proc.(process.Repairer); load <= 0 || !ok {
		return
	}
	waits := func(e *process.Effect) int {
		if isSave(e) || e.Kind == process.Send || e.Kind == process.SendState {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(effects[:load+1], func(a, b process.Effect) int { return waits(&a) - waits(&b) })
}

// tooOldFor reports whether m would start a repair with a peer that does not take part in repairs.
func (n *Node) tooOldFor(peer process.ID, m process.Msg) bool {
	return m.Kind() == process.RepairQuery && n.WireVersion(peer) < repairWireVersion
}
