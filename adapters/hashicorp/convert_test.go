package hashicorp

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const oldCommands = 20

// startRaft returns an instance of hashicorp/raft that has applied oldCommands.
func startRaft(t *testing.T, fsm raft.FSM) *raft.Raft {
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput = "old", io.Discard
	c.HeartbeatTimeout, c.ElectionTimeout = 50*time.Millisecond, 50*time.Millisecond
	c.LeaderLeaseTimeout = c.HeartbeatTimeout
	snapshots, err := raft.NewFileSnapshotStore(t.TempDir(), 1, io.Discard)
	must(t, err)
	store := raft.NewInmemStore()
	address, transport := raft.NewInmemTransport("")
	r, err := raft.NewRaft(c, fsm, store, store, snapshots, transport)
	must(t, err)
	t.Cleanup(func() { must(t, r.Shutdown().Error()) })
	must(t, r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: c.LocalID, Address: address}}}).Error())
	<-r.LeaderCh()
	for i := range oldCommands {
		must(t, r.Apply(fmt.Append(nil, "old ", i), 0).Error())
	}
	must(t, r.Barrier(0).Error())
	return r
}

func TestMigration(t *testing.T) {
	for name, convert := range map[string]func(*testing.T, io.Writer, *raft.Raft, raft.FSM){
		"snapshot": func(t *testing.T, backup io.Writer, old *raft.Raft, _ raft.FSM) {
			future := old.Snapshot()
			must(t, future.Error())
			meta, snapshot, err := future.Open()
			must(t, err)
			defer snapshot.Close()
			must(t, ConvertSnapshot(backup, meta, snapshot))
		},
		"FSM": func(t *testing.T, backup io.Writer, old *raft.Raft, fsm raft.FSM) {
			must(t, old.Shutdown().Error())
			must(t, ConvertFSM(backup, fsm, old.LastIndex(), old.CurrentTerm()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			var backup bytes.Buffer
			old := new(journal)
			convert(t, &backup, startRaft(t, old), old)

			members := startCluster(t, backup.Bytes())
			_, err := members[1].Apply(t.Context(), []byte("new"))
			must(t, err)
			logs := agreedLogs(t, members)
			if len(logs) != oldCommands+1 || (&journal{logs: logs[:oldCommands]}).String() != old.String() {
				t.Fatalf("got %v, want one entry after %v", logs, old)
			}
			last, next := logs[oldCommands-1], logs[oldCommands]
			if next.Index <= last.Index || next.Term != last.Term+1 {
				t.Errorf("%+v follows %+v", next, last)
			}
		})
	}
}

func TestTruncatedSnapshotIsRefused(t *testing.T) {
	var backup bytes.Buffer
	err := ConvertSnapshot(&backup, &raft.SnapshotMeta{Index: 1, Term: 1, Size: 10}, strings.NewReader("short"))
	if err == nil || backup.Len() != 0 {
		t.Errorf("wrote %d bytes, %v; want only an error", backup.Len(), err)
	}
}
