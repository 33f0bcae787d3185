package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/etcd/backup"
)

// blobBytes is the payload of one snapshot message. It is large enough that the cost per message is negligible.
const blobBytes = 256 << 10

// progressEvery is the time between two log lines about a backup that is being written.
const progressEvery = 10 * time.Second

// Snapshot implements pb.MaintenanceServer: see package backup for the format. The file is written to the member's own
// disk first, so that a slow client blocks nothing.
func (s *maintenanceService) Snapshot(_ *pb.SnapshotRequest, to pb.Maintenance_SnapshotServer) (err error) {
	f, revision, err := s.snapshotFile(to.Context())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	s.Log.Info("sending a snapshot", "revision", revision, "bytes", info.Size())
	for left := info.Size(); left > 0; {
		blob := make([]byte, min(left, blobBytes))
		if _, err := io.ReadFull(f, blob); err != nil {
			return fmt.Errorf("read the snapshot: %w", err)
		}
		left -= int64(len(blob))
		if err := to.Send(&pb.SnapshotResponse{
			Blob: blob, RemainingBytes: uint64(left), Version: s.Version, // As in etcd, there is no header.
		}); err != nil {
			return err
		}
	}
	return nil
}

// snapshotFile writes a backup to a temporary file, which the caller must remove.
func (s *maintenanceService) snapshotFile(ctx context.Context) (f *os.File, revision int64, err error) {
	f, err = os.CreateTemp(s.Scratch, "snapshot-*")
	if err != nil {
		return nil, 0, status.Errorf(codes.Internal, "etcdserver: create a file for the snapshot: %v", err)
	}
	revision, err = s.backups.write(ctx, f.Name())
	if err == nil {
		return f, revision, nil
	}
	// A backup that fails has removed the file already.
	if err2 := errors.Join(f.Close(), os.RemoveAll(f.Name())); err2 != nil {
		s.Log.Warn("could not remove the temporary file of a snapshot", "error", err2)
	}
	if errors.Is(err, backup.ErrNoRoom) {
		err = status.Errorf(codes.ResourceExhausted, "etcdserver: %v", err)
	}
	if errors.Is(err, backup.ErrIncomplete) {
		s.Log.Warn("refused a snapshot", "error", err)
		err = status.Errorf(codes.FailedPrecondition, "etcdserver: %v", err)
	}
	return nil, 0, clientError(ctx, err)
}

// A backupWriter writes backups one at a time, because each takes disk bandwidth and space.
type backupWriter struct {
	*replica
	keys Keyspace
	busy chan struct{} // a semaphore of size 1
}

func newBackupWriter(r *replica, keys Keyspace) *backupWriter {
	return &backupWriter{replica: r, keys: keys, busy: make(chan struct{}, 1)}
}

// write implements Server.Backup.
func (w *backupWriter) write(ctx context.Context, name string) (revision int64, err error) {
	if err := w.checkNotStale(ctx); err != nil {
		return 0, err
	}
	select {
	case w.busy <- struct{}{}:
		defer func() { <-w.busy }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	b, err := w.keys.Backup(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	source := backup.Source{Protocol: w.protocol(), Wrote: w.logProgress(), Reserve: w.BackupReserve}
	if w.BackupStore != nil {
		source.Store = func(ctx context.Context, put func([]byte) error) (backup.StoreInfo, error) {
			info, err := w.BackupStore(ctx, put)
			if err == nil && info.Caveat != "" {
				w.Log.Warn(info.Caveat)
			}
			return info, err
		}
	}
	return b.Revision, source.Write(ctx, name, b)
}

// logProgress returns a function that logs how much of one backup is written, every progressEvery.
func (w *backupWriter) logProgress() func(bytes int64) {
	began := w.Stopwatch()
	logged := began
	return func(bytes int64) {
		if now := w.Stopwatch(); now-logged >= progressEvery {
			logged = now
			w.Log.Info("writing a backup", "megabytes", bytes>>20, "elapsed", (now - began).Round(time.Second))
		}
	}
}

// checkNotStale returns an error if the store may lack writes that were acknowledged before this member started. A
// member without a leader passes if it has recovered its own state. That may be old, but it was complete at some time,
// and backups are needed most when there is no quorum.
func (w *backupWriter) checkNotStale(ctx context.Context) error {
	short, cancel := context.WithTimeout(ctx, 2*w.Election)
	defer cancel()
	if w.barrier(short) == nil {
		return nil
	}
	if w.recovered() {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errStale
}
