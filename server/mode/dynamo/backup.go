package dynamo

import (
	"context"
	"maps"
	"slices"
	"time"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/protocol/multileader"
	"althing/server/etcd"
	"althing/server/etcd/backup"
	"althing/server/member/core"
	"althing/server/mode/internal/leaderless"
)

// Resume warns a restored member if the backup is of a release that did not save the store's data.
func (m *Mode) Resume(id *core.Identity, _ map[string][]string) error {
	if id.JustRestored() && (id.Origin == nil || id.Origin.Store == nil) {
		m.Host.Log.Warn("the restored backup contains " + backup.Omits(m.Host.Protocol.Name))
	}
	return nil
}

// serveBackups answers the questions of all members' backups.
func (m *Mode) serveBackups() {
	answer := leaderless.AnswerFrontier(m.replica)
	if m.replica.HasRecords() {
		answer = func(ctx context.Context, _ process.ID, question []byte) []byte {
			return answerBackup(ctx, m.replica, question)
		}
	}
	m.peers = leaderless.NewPeers(m.Host, m.replica, answer)
}

// ConfigureServer adds the store's data to backups.
func (m *Mode) ConfigureServer(o *etcd.Options) {
	o.BackupStore = m.backUpMultiLeader
	if m.replica.HasRecords() {
		o.BackupStore = m.backUpDynamo
	}
}

func (m *Mode) backUpDynamo(ctx context.Context, put func([]byte) error) (backup.StoreInfo, error) {
	g := &gatherer{peers: m.peers, now: m.Host.Clock.Now, unreplicated: m.unreplicatedBucket}
	return g.run(ctx, put)
}

// unreplicatedBucket returns the name of a bucket whose keys have one replica, or "". One in a zone counts too, because
// it is a local quorum by itself.
func (m *Mode) unreplicatedBucket() string {
	for _, name := range m.buckets.Names() {
		if p, _ := m.buckets.Properties(name); p.Copies == 1 ||
			slices.Contains(slices.Collect(maps.Values(p.ZoneCopies.Map())), 1) {
			return name
		}
	}
	return ""
}

// backUpMultiLeader saves this member's data, once it has the writes of all others.
func (m *Mode) backUpMultiLeader(ctx context.Context, put func([]byte) error) (info backup.StoreInfo, err error) {
	absent, err := m.peers.CatchUp(ctx, 0)
	if err != nil {
		return info, err
	}
	if len(absent) > 0 {
		return info, m.peers.Incomplete(absent, "with "+m.Host.Protocol.Name+", a member acknowledges writes that "+
			"no other has yet")
	}
	var data *multileader.Backup
	if err := m.replica.Inspect(func(p process.Process) { data = p.(*multileader.Replica).Backup() }); err != nil {
		return info, err
	}
	keys, err := data.Chunks(put)
	return backup.StoreInfo{Keys: int64(keys)}, err
}

// loadRestored gives the open store of a restored member its data, and returns the protocol that starts with them.
func (m *Mode) loadRestored(p process.Protocol) (process.Protocol, error) {
	h := m.Host
	if process.Keeps(p) {
		var r protocol.Restorer
		err := m.storage.LoadRestored(r.Add)
		return r.Protocol(p, time.Duration(h.Clock.Date().UnixNano())), err
	}
	var r multileader.Restorer
	if err := h.RestoredChunks(r.Add); err != nil {
		return p, err
	}
	// The numbers of writes advance by as much as the revisions, so --bump-revision and --min-revision cover both.
	return r.Protocol(p, h.Store.State().Group.Voters, uint64(h.RestoredStore().Revision)), nil
}
