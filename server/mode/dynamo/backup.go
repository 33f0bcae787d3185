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
	"althing/server/objects"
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
	g := &gatherer{peers: m.peers, now: m.Host.Clock.Now, unreplicated: func(id process.ID) string {
		ring, err := m.objects.Ring()
		if err != nil {
			return "the ring cannot be read: " + err.Error()
		}
		return soleReplica(&ring, m.bucketProperties(), id)
	}}
	return g.run(ctx, put)
}

// soleReplica returns why a member may have the only replica of writes with a bucket's default quorum, or "". It goes
// by the owners in the ring, which may be fewer than a bucket declares. Any member may be a fallback for a single
// owner; under a placement, any member of its zone.
func soleReplica(ring *protocol.Ring, buckets map[string]objects.Properties, id process.ID) string {
	zone, checked := ring.Zoning.Zone(id), map[protocol.Bucket]bool{}
	remote := func(owner process.ID) bool { return zone == "" || ring.Zoning.Zone(owner) != zone }
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		b := buckets[name].Bucket
		if checked[b] || b.Copies < 1 || b.Copies > objects.MaxCopies {
			continue
		}
		checked[b] = true
		for _, owners := range ring.Owners(b) {
			switch {
			case len(owners) == 1:
				return "the keys of the bucket " + name + " have a single replica"
			case b.Placement != 0 && len(slices.DeleteFunc(owners, remote)) == 1:
				return "the bucket " + name + " has one replica in zone " + zone + ", which is a local_quorum by itself"
			}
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
