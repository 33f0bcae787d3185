package hashicorp

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A journal is an FSM that keeps every entry, and panics if it is used in a way that hashicorp/raft never would.
type journal struct {
	logs        []raft.Log
	outstanding atomic.Int32                  // snapshots that are not released
	persist     func(raft.SnapshotSink) error // if set, it runs at the start of Persist
}

// A receipt is a response that cannot be serialized.
type receipt struct {
	from *journal
	log  *raft.Log
}

func (j *journal) Apply(log *raft.Log) any {
	if n := len(j.logs); n > 0 {
		last := j.logs[n-1]
		if log.Index <= last.Index || log.Term < last.Term || log.AppendedAt.Before(last.AppendedAt) {
			panic("an entry precedes the last one")
		}
	}
	j.logs = append(j.logs, *log)
	return receipt{j, log}
}

func (j *journal) Snapshot() (raft.FSMSnapshot, error) {
	if j.outstanding.Add(1) != 1 {
		panic("two snapshots are outstanding")
	}
	return &journalSnapshot{journal: j, logs: slices.Clone(j.logs)}, nil
}

func (j *journal) Restore(r io.ReadCloser) error {
	if j.outstanding.Load() != 0 {
		panic("Restore during a snapshot")
	}
	j.logs = nil
	return errors.Join(json.NewDecoder(r).Decode(&j.logs), r.Close())
}

func (j *journal) Digest() []byte {
	sum := sha256.Sum256([]byte(j.String()))
	return sum[:]
}

func (j *journal) String() string {
	text, _ := json.Marshal(j.logs)
	return string(text)
}

type journalSnapshot struct {
	journal *journal
	logs    []raft.Log
	used    atomic.Bool
}

func (s *journalSnapshot) Persist(sink raft.SnapshotSink) error {
	if s.used.Swap(true) {
		panic("Persist after Persist or Release")
	}
	if s.journal.persist != nil {
		if err := s.journal.persist(sink); err != nil {
			return err
		}
	}
	if err := json.NewEncoder(sink).Encode(s.logs); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s *journalSnapshot) Release() {
	if s.used.Store(true); s.journal.outstanding.Add(-1) != 0 {
		panic("a second Release")
	}
}
