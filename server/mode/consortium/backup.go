package consortium

import (
	"context"
	"fmt"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/etcd"
	"althing/server/etcd/backup"
)

// ConfigureServer adds the consortium's data to backups.
func (m *Mode) ConfigureServer(o *etcd.Options) {
	m.Mode.ConfigureServer(o)
	o.BackupStore = m.backUp
}

// backUp saves this member's data, once it has caught up with the others. As in the modes with a log, a member without
// a quorum saves what it has.
func (m *Mode) backUp(ctx context.Context, put func([]byte) error) (info backup.StoreInfo, err error) {
	faulty := (len(m.Host.Store.Members()) - 1) / 3
	absent, err := m.peers.CatchUp(ctx, faulty)
	if err != nil {
		return info, err
	}
	if len(absent) > faulty {
		info.Caveat = "the backup lacks the transactions that its member had missed, because it was taken in this " +
			"state: " + m.peers.Describe(absent)
	} else if stale := m.CatchUp(ctx, ""); stale != "" { // Earlier releases answer the first too, but nobody signs it.
		info.Caveat = "the backup may lack transactions, because " + stale
	}
	var items []pnyx.Item
	var v *view
	if err := m.inspect(func(r *pnyx.Replica) { items, v = r.Items(), m.view.Load() }); err != nil {
		return info, err
	}
	if v.standing == pnyx.Joining {
		return info, fmt.Errorf("%w: %w", backup.ErrIncomplete, errJoining)
	}
	if info.Rules, err = m.encodeRules(v); err != nil {
		return info, err
	}
	// The flags of this start may lack the initial data.
	info.Founding = pnyx.Founding(process.Protocol{Variant: m.Host.Self.Identity().Variant})
	info.Keys = int64(len(items))
	return info, pnyx.Chunks(items, put)
}

// storeProtocol returns the protocol of the store, which at the first start of a restored member has the backup's data.
func (m *Mode) storeProtocol() (process.Protocol, error) {
	h := m.Host
	switch {
	case !h.Self.Identity().JustRestored():
		return h.Protocol, nil
	case h.RestoredStore() == nil && pnyx.Founding(h.Protocol) != "":
		h.Log.Warn("the restored file has the data of the etcd API alone: the consortium begins with --initial-data")
		return h.Protocol, nil
	case h.RestoredStore() == nil:
		h.Log.Warn("the restored file has the data of the etcd API alone: those of the consortium are there only " +
			"if all members begin with --initial-data=BACKUP" + backup.ExportSuffix)
		return h.Protocol, nil
	}
	var reader pnyx.ChunkReader
	var items []pnyx.Item
	if err := h.RestoredChunks(func(chunk []byte) error {
		more, err := reader.Read(chunk)
		items = append(items, more...)
		return err
	}); err != nil {
		return h.Protocol, err
	}
	p, note, err := chooseData(h.Protocol, items, h.RestoredStore().Founding)
	if note != "" {
		h.Log.Warn(note)
	}
	return p, err
}

// chooseData returns the protocol that begins with either the items of a backup or the --initial-data of p, and a note
// on the choice if there was one. founding identifies the --initial-data of the old cluster, whose members needed that
// flag at every start. Other initial data are an export, which must not be older than the backup.
func chooseData(p process.Protocol, items []pnyx.Item, founding string) (_ process.Protocol, note string, err error) {
	if given := pnyx.Founding(p); given != "" {
		if given != founding {
			if newer := pnyx.Newer(items, p); len(newer) > 0 {
				return p, "", fmt.Errorf("the backup has writes that --initial-data lacks, in %d keys such as "+
					"%.80q: to begin with the backup's data, start all members without --initial-data; to give up "+
					"these writes and the backup's users, start them with empty directories", len(newer), newer[0])
			}
			return p, "the consortium begins with --initial-data, which are at least as recent as the backup, and " +
				"takes only the users and the etcd API's keys from that", nil
		}
		note = "the consortium begins with the backup's data, because the backup names --initial-data as those with " +
			"which the old cluster began"
	}
	// The member's identity keeps the Variant of its flags. The cluster ID already depends on the restored data.
	p, err = pnyx.Founded(p, items)
	return p, note, err
}
