package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"

	"althing/process"
	"althing/server/node/wal"
)

// RebuildOptions are what the node needs to repair a process.Rebuilder.
type RebuildOptions struct {
	// Replaced says that Records has taken the place of a damaged database.
	Replaced bool
	// Permit is called during Open when the node finds damage itself. An error ends the start; nil permits none.
	Permit func(damage error) error
	// Members are those that the host knows of. They stand in for changes of the group that the log has lost.
	Members []process.ID
}

const (
	// hostKeys is the first key of Records that belongs to the node. The keys of a process.Rebuilder are less.
	hostKeys = "~"
	// checkpointKey holds a number that grows with each checkpoint. The database must have it before the WAL drops what
	// precedes the checkpoint. A truncated manifest silently takes a database back to an earlier state, whose missing
	// records would pass for deleted ones.
	checkpointKey = hostKeys + "checkpoint"
	// auditBytes of records are read at a time.
	auditBytes = 1 << 20
)

// errRecordsBehind says that the database lacks changes which are no longer in the WAL.
var errRecordsBehind = errors.New("the database is older than the write-ahead log")

// checkpointStamp returns the change that goes with the next checkpoint.
func (s *LeaderlessReplica) checkpointStamp() Change {
	if _, ok := s.proc.(process.Rebuilder); !ok {
		return Change{}
	}
	stamp := binary.BigEndian.AppendUint64(nil, s.n.log.Stats().Durable)
	return Change{Records: []process.Record{{Key: checkpointKey, Value: stamp}}}
}

// checkStamp takes the stamp out of a replayed change, so that the replay does not hide an outdated database. The
// database must have the stamp of the checkpoint with which the WAL begins.
func (s *LeaderlessReplica) checkStamp(c *Change) error {
	first := !s.replaying
	s.replaying = true
	if _, ok := s.proc.(process.Rebuilder); !ok || len(c.Records) != 1 || c.Records[0].Key != checkpointKey {
		return nil
	}
	want := c.Records[0].Value
	if *c = (Change{}); !first || s.needsAudit {
		return nil
	}
	have, err := s.o.Records.Read(checkpointKey)
	if err != nil || bytes.Compare(have, want) >= 0 {
		return err
	}
	return s.permitRebuild(errRecordsBehind)
}

// permitRebuild schedules an audit, or returns why the replica cannot recover from some damage.
func (s *LeaderlessReplica) permitRebuild(damage error) error {
	if _, ok := s.proc.(process.Rebuilder); !ok || s.o.Rebuild.Permit == nil {
		return damage
	}
	s.needsAudit = true
	return s.o.Rebuild.Permit(damage)
}

// acceptLoss returns an error unless the replica can start although records of it may be lost.
func (s *LeaderlessReplica) acceptLoss(loss *wal.Loss) error {
	s.loss = loss
	return s.permitRebuild(loss.Err)
}

// replayLoss replays the readable records of a damaged WAL. A gap may precede each of them that is not known to be
// intact, and may follow the last.
func (s *LeaderlessReplica) replayLoss(loss *wal.Loss) error {
	p, nonce := s.proc.(process.Rebuilder), rand.Uint64()
	for i, rec := range loss.Records {
		if i >= loss.Intact {
			p.Gap(nonce)
		}
		if err := s.recover(rec); err != nil {
			return err
		}
	}
	p.Gap(nonce)
	s.o.Group = process.Group{Voters: s.o.Rebuild.Members}
	return nil
}

// applyReplayed completes the database, and shows the process all records if some may be missing.
func (s *LeaderlessReplica) applyReplayed() error {
	if loss := s.loss; loss != nil {
		s.loss = nil
		if err := s.replayLoss(loss); err != nil {
			return err
		}
	}
	err := s.writeReplayed()
	if err != nil || !s.needsAudit {
		return err
	}
	s.proc.(process.Rebuilder).Audit(func(yield func(process.Record) bool) {
		for rest := (process.Range{To: hostKeys, Bytes: auditBytes}); rest.From < rest.To && err == nil; {
			var records []process.Record
			records, rest, err = s.o.Records.Scan(rest)
			for _, x := range records {
				if !yield(x) {
					return
				}
			}
		}
	})
	if err != nil {
		return fmt.Errorf("store %d: audit its records: %w", s.id, err)
	}
	return nil
}

// Checkpointing reports whether the WAL still has the records before the latest checkpoint.
func (s *LeaderlessReplica) Checkpointing() (pending bool) {
	return s.Inspect(func(process.Process) { pending = s.marked != 0 }) == nil && pending
}
