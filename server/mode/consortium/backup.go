package consortium

import (
	"context"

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
	}
	var items []pnyx.Item
	if err := m.replica.Inspect(func(p process.Process) { items = p.(*pnyx.Replica).Items() }); err != nil {
		return info, err
	}
	info.Keys = int64(len(items))
	return info, pnyx.Chunks(items, put)
}

// storeProtocol returns the protocol of the store, which at the first start of a restored member has the backup's data.
// --initial-data takes their place.
func (m *Mode) storeProtocol() (process.Protocol, error) {
	h := m.Host
	switch {
	case !h.Self.Identity().JustRestored():
		return h.Protocol, nil
	case pnyx.IsFounded(h.Protocol):
		h.Log.Info("the consortium begins with --initial-data, and takes only the users and the etcd API's keys from " +
			"the backup")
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
	// The member's identity keeps the Variant of its flags. The cluster ID already depends on the restored data.
	return pnyx.Founded(h.Protocol, items)
}
