package telemetry

import (
	"errors"
	"strings"
	"testing"
	"time"

	"althing/process"
	"althing/server/telemetry/metricstest"
)

func TestMetricsPage(t *testing.T) {
	peers := []Peer{{ID: "2", Connected: true, RTT: time.Millisecond}}
	m := NewMetrics("0", "1", func() Sample {
		return Sample{Peers: peers, Alarms: []Alarm{{"1", "NOSPACE"}}, MissingVotes: []string{"2"}}
	})

	// A metric with labels has no series until its first use.
	m.Cluster("3.6")
	m.WatchRepairs(func() RepairSample { return RepairSample{} })
	m.WatchContinuousBackup(func() BackupSample { return BackupSample{} })
	m.Expires("peer.crt", time.Time{}, time.Time{})
	m.RoundTrips(peers)
	m.Serve([]Method{{Service: "etcdserverpb.KV", Name: "Range"}})
	m.Began("/etcdserverpb.KV/Range", nil)
	m.Clients.Checked("livez", "serializable_read", nil)
	m.Clients.Promoted(errors.New("not in sync"))
	m.Store.Keys.Know(0)
	var batch Batch
	batch.Done(OpPut, nil)
	m.Store.Applied(&batch, time.Millisecond)
	NewRecorder(1, NewJournal("n1"), m, func() time.Duration { return 0 }).Progress(0, []process.Progress{{ID: 2}})

	ofEtcd := func(name string) bool { return strings.HasPrefix(name, "etcd_") || strings.HasPrefix(name, "grpc_") }
	metricstest.CheckSection(t, "Member", m.Registry(), func(name string) bool { return !ofEtcd(name) })
	metricstest.CheckSection(t, "Member: etcd-compatible metrics", m.Registry(), ofEtcd)
}
