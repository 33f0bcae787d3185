package consortium

import (
	"slices"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/receipts"
	"althing/server/member/deploy"
)

// checkpointElections is how long a checkpoint of the WAL waits for the archive, in election timeouts.
const checkpointElections = 4

// A recorder passes the store's decisions to the archive of receipts. It runs on the store's event loop.
//
// A decision is durable in the WAL before it is acknowledged, and a restart reports it again, until a checkpoint drops
// it. Only the decisions before a barrier are dropped, so the archive is synced at each barrier, in the background. A
// checkpoint waits in the rare case that this has not finished.
type recorder struct {
	host    *deploy.Host
	archive *receipts.Archive
	latest  []recorded // since the last sync began
	syncs   []syncing  // that may not have finished
}

type recorded struct {
	id   pnyx.ID
	void bool
}

type syncing struct {
	done    <-chan struct{}
	records []recorded
}

func (c *recorder) stepped(r *pnyx.Replica, effects []process.Effect) {
	for _, result := range r.Finished() {
		d := result.Decision
		b, _ := d.AppendBinary(nil) // It never fails, by its contract.
		c.archive.Add(&receipts.Record{ID: d.ID, Void: result.Void, Decision: b})
		c.latest = append(c.latest, recorded{d.ID, result.Void})
		if d.Case != nil && d.Case.Transaction.Upto != nil {
			c.sync()
		}
	}
	for i := range effects {
		if effects[i].Kind == process.Checkpoint {
			c.beforeCheckpoint(effects[i].Msg)
		}
	}
}

func (c *recorder) sync() {
	c.syncs = slices.DeleteFunc(c.syncs, func(s syncing) bool {
		select {
		case <-s.done:
			return true
		default:
			return false
		}
	})
	c.syncs, c.latest = append(c.syncs, syncing{c.archive.Sync(), c.latest}), nil
}

// beforeCheckpoint waits until the archive has durably what the checkpoint lacks, or the disk has proved too slow.
func (c *recorder) beforeCheckpoint(checkpoint process.Msg) {
	kept := make(map[pnyx.ID]bool)
	if s, ok := checkpoint.(*pnyx.Snapshot); ok {
		for _, d := range s.Decided {
			kept[d.ID] = true
		}
	}
	dropped := func(x recorded) bool { return x.void || !kept[x.id] } // A snapshot does not say what was void.
	if slices.ContainsFunc(c.latest, dropped) {
		c.sync()
	}
	for i, s := range slices.Backward(c.syncs) { // A sync covers the earlier ones.
		if !slices.ContainsFunc(s.records, dropped) {
			continue
		}
		h := c.host
		patience := checkpointElections * h.Election
		if h.Space.Low(h.Self.Replica()) { // The checkpoint frees space.
			patience = h.Heartbeat
		}
		select {
		case <-s.done:
		case <-h.Clock.After(patience):
			h.Log.Warn("the disk is too slow or full for the archive of receipts: a crash now would lose the latest")
		}
		c.syncs = slices.Delete(c.syncs, 0, i+1)
		return
	}
}
