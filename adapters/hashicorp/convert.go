package hashicorp

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/hashicorp/raft"

	"althing"
)

// ConvertSnapshot writes a backup for [althing.Restore] with the state in a snapshot of hashicorp/raft. meta and
// snapshot are what [raft.SnapshotStore] or [raft.SnapshotFuture] opens. The entries after the snapshot are not
// included, so stop the writers before taking it.
//
// It needs room for two copies of the snapshot in [os.TempDir], and listens briefly on a loopback port.
func ConvertSnapshot(backup io.Writer, meta *raft.SnapshotMeta, snapshot io.Reader) error {
	s, err := newSpool("")
	if err != nil {
		return err
	}
	s.fill(position{index: meta.Index, term: meta.Term + 1}, func(w io.Writer) error {
		n, err := io.Copy(w, snapshot)
		if err == nil && n != meta.Size {
			err = fmt.Errorf("the snapshot has %d bytes, but its metadata says %d", n, meta.Size)
		}
		return err
	})
	return writeBackup(backup, s)
}

// ConvertFSM is like [ConvertSnapshot] for an FSM that has applied every command, and whose [raft.Raft] is shut down.
// index and term must be at least those of the last entry that the FSM has seen, such as [raft.Raft.LastIndex] and
// [raft.Raft.CurrentTerm].
func ConvertFSM(backup io.Writer, fsm raft.FSM, index, term uint64) error {
	s, err := spoolFSM("", position{index: index, term: term + 1}, fsm)
	if err != nil {
		return err
	}
	return writeBackup(backup, s)
}

// writeBackup turns a snapshot into a backup, and discards it. Only a replica writes backups, so it starts a cluster of
// one. Founding the new cluster from a backup, rather than from preloaded FSMs, keeps founders with different data from
// ever communicating.
func writeBackup(backup io.Writer, s *spool) (err error) {
	defer s.discard()
	if <-s.filled; s.err != nil {
		return s.err
	}
	dir, err := os.MkdirTemp("", "althing-convert-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	const name = "converter"
	r, err := althing.Open(althing.Config{
		Name: name, Dir: dir, Listener: listener, Peers: map[string]string{name: listener.Addr().String()},
	}, constantMachine{s})
	if err != nil {
		return err
	}
	return errors.Join(r.BackupStale(backup), r.Close())
}

// A constantMachine always has the state in a spool. It gets no commands, and restores only its own snapshot.
type constantMachine struct{ *spool }

func (constantMachine) Apply([]byte) []byte          { return nil }
func (constantMachine) Restore(io.Reader) error      { return nil }
func (m constantMachine) Snapshot(w io.Writer) error { return m.copyTo(w) }

// Freeze saves the replica another copy of the snapshot.
func (m constantMachine) Freeze() (func(io.Writer) error, func(), error) { return m.copyTo, nil, nil }
