package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/etcd/backup"
)

// blobBytes is what one message of a snapshot carries: large enough that the cost of a message
// does not count.
const blobBytes = 256 << 10

// errStale is the answer of a restarted member that has not heard from a leader yet: its disk
// has the state of some time ago, and more writes may have been committed since.
var errStale = status.Error(codes.FailedPrecondition, "etcdserver: this member was restarted and has found no "+
	"leader yet, so its data may be out of date: ask another member")

// Snapshot implements pb.MaintenanceServer: see package backup for the file that is sent. The
// file is written to the member's own disk first, so that a slow client holds up nothing.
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
	if what := backup.Omits(s.protocol()); what != "" {
		s.Log.Warn("a client saves a snapshot, which contains " + what)
	}
	for left := info.Size(); left > 0; {
		blob := make([]byte, min(left, blobBytes))
		if _, err := io.ReadFull(f, blob); err != nil {
			return fmt.Errorf("read the snapshot: %w", err)
		}
		left -= int64(len(blob))
		if err := to.Send(&pb.SnapshotResponse{
			Blob: blob, RemainingBytes: uint64(left), Version: s.Version, // no header, as in etcd
		}); err != nil {
			return err
		}
	}
	return nil
}

// protocol returns the name of the protocol that the cluster serves, or "" if the options do not say it.
func (s *Server) protocol() string {
	if s.Mode == nil {
		return ""
	}
	return s.Mode().Protocol
}

// snapshotFile writes a backup to a temporary file, which is the caller's to remove.
func (s *Server) snapshotFile(ctx context.Context) (f *os.File, revision int64, err error) {
	f, err = os.CreateTemp(s.Scratch, "snapshot-*")
	if err != nil {
		return nil, 0, status.Errorf(codes.Internal, "etcdserver: create a file for the snapshot: %v", err)
	}
	revision, err = s.Backup(ctx, f.Name())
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
	return nil, 0, clientError(ctx, err)
}

// Backup writes a backup of the store to a file, and returns its revision. One is written at a
// time: that takes a part of the disk's speed, and of its room.
func (s *Server) Backup(ctx context.Context, name string) (revision int64, err error) {
	if err := s.checkNotStale(ctx); err != nil {
		return 0, err
	}
	select {
	case s.backups <- struct{}{}:
		defer func() { <-s.backups }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	b, err := s.takeBackup(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	return b.Revision, backup.Write(ctx, name, s.protocol(), b)
}

// checkNotStale returns an error if the store may lack what was acknowledged before this member was
// started. Without a leader it is nil for one that has all that it ever had: that may be old, but was
// all there was at some time, and backups are wanted most when there is no majority.
func (s *Server) checkNotStale(ctx context.Context) error {
	short, cancel := context.WithTimeout(ctx, 2*s.Election)
	defer cancel()
	if s.barrier(short) == nil {
		return nil
	}
	if s.recovered() {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errStale
}

// recovered reports whether the store shows no older state than this member has shown in any
// of its lives.
func (s *Server) recovered() bool {
	if r := s.Group.Recalled(); r > 0 && s.Group.Applied() >= r {
		return true
	}
	select {
	case <-s.caughtUp:
		return true
	default:
		return false
	}
}

// waitRecovered returns once a read that does not ask the others may be answered here. That is
// immediately, but for a member that started again and does not know yet what it had.
func (s *Server) waitRecovered(ctx context.Context) error {
	if s.recovered() {
		return nil
	}
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	for pause(bounded, forwardPause) {
		if s.recovered() {
			return nil
		}
	}
	if ctx.Err() != nil {
		return clientError(ctx, ctx.Err())
	}
	return errStale
}

// CaughtUp is closed once the store has all that was decided when this server began.
func (s *Server) CaughtUp() <-chan struct{} { return s.caughtUp }

// catchUp waits until the store has all that was decided when this server began.
func (s *Server) catchUp() {
	for s.barrier(s.life) != nil {
		if !pause(s.life, upkeepInterval) {
			return
		}
	}
	close(s.caughtUp)
}
