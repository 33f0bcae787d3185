package node

import (
	"context"
	"fmt"

	"althing/process"
)

// forBackup is the first byte of a question that serves a backup; see forApp.
const forBackup = 0xfe

// backupWireVersion is the first wire version that knows forBackup.
const backupWireVersion = 9

// AnswerBackup installs f as the handler for AskBackup of other members.
func (s *LeaderlessReplica) AnswerBackup(f Answerer) { s.backup.Store(&f) }

// AskBackup is like Ask, for the handler of AnswerBackup.
func (s *LeaderlessReplica) AskBackup(ctx context.Context, to process.ID, text []byte) ([]byte, error) {
	if v := s.n.transport.WireVersion(to); v >= 0 && v < backupWireVersion {
		return nil, ErrUnsupported
	}
	return s.rpc.ask(ctx, to, append([]byte{forBackup}, text...))
}

// InspectRecords calls look as Inspect does, and then reads the range that it returns. Unlike those of Scan, the
// records have no later changes: they are exactly those of the process that look saw, and are durable.
func (s *LeaderlessReplica) InspectRecords(
	ctx context.Context, look func(process.Process) process.Range,
) ([]process.Record, process.Range, error) {
	c := make(chan scanResult, 1)
	err := s.Inspect(func(p process.Process) {
		r := look(p)
		if r.From >= r.To {
			c <- scanResult{rest: r}
			return
		}
		s.records.submit(ioTask{lsn: s.lsn, exact: true, scan: s.scanner(r, func(x scanResult) { c <- x })})
		s.wake()
	})
	if err != nil {
		return nil, process.Range{}, err
	}
	return s.awaitScan(ctx, c)
}

// awaitStart waits until what the process saved at its start is durable.
func (s *LeaderlessReplica) awaitStart() error {
	var lsn uint64
	if err := s.Inspect(func(process.Process) { lsn = s.lsn }); err != nil {
		if cause := s.n.Err(); cause != nil {
			return cause
		}
		return fmt.Errorf("store %d: %w", s.id, err)
	}
	return s.n.awaitDurable(lsn)
}
