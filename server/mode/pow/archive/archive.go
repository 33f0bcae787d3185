// Package archive is the block store of a miner in an open network. It keeps the contents of old blocks on disk, each
// under its hash, and answers the messages that package nakamoto sends to OpenOptions.Archive.
package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/blocks"
	"althing/process"
	"althing/protocol/nakamoto"
	"althing/server/kv/engine"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// Dir is the name of the store in a data directory.
const Dir = "blocks"

const (
	// maxWrites bounds the Archive messages that wait. A miner has one outstanding, and sends a dropped one again.
	maxWrites = 32
	// memTableBytes and cacheBytes are small, because blocks are written once, in batches, and seldom read twice.
	memTableBytes, cacheBytes = 4 << 20, 1 << 20
)

// Options configure a Store.
type Options struct {
	Dir string
	FS  vfs.FS
	Log *slog.Logger
	// Self is the ID of the miner's process.
	Self process.ID
	// Deliver passes a message to the process if to is Self, and otherwise to that peer. It may drop the message, and
	// must return when the node closes.
	Deliver func(to process.ID, m process.Msg)
}

// A Store has the blocks. Its methods may be called by any goroutine.
type Store struct {
	o     Options
	tasks sync.WaitGroup

	// Only the goroutine that writes changes db, while it holds reading and mu. It is nil after a failed replacement.
	db      *recorddb.DB
	reading sync.Mutex

	mu     sync.Mutex
	more   sync.Cond
	writes []*nakamoto.Archive
	loads  []*nakamoto.Load // at most one for each receiver, so no peer can hold up the others
	closed bool

	missed uint64 // blocks that could not be read; owned by the goroutine that reads
}

// Open opens or creates a store. It replaces a damaged one by an empty one, because peers have the same blocks.
func Open(o Options) (*Store, error) {
	s := &Store{o: o}
	err := s.open()
	if errors.Is(err, engine.ErrDamaged) {
		err = s.replace(err)
	}
	if err != nil {
		return nil, fmt.Errorf("open the archive of old blocks: %w", err)
	}
	s.more.L = &s.mu
	s.tasks.Go(func() { work(s, &s.writes, s.write) })
	s.tasks.Go(func() { work(s, &s.loads, s.load) })
	return s, nil
}

func (s *Store) open() error {
	db, err := recorddb.Open(recorddb.Options{Dir: s.o.Dir, FS: s.o.FS, Log: s.o.Log, MemTableBytes: memTableBytes,
		CacheBytes: cacheBytes})
	if err == nil {
		s.swap(db)
	}
	return err
}

// swap sets the database, and returns the previous one, which nobody reads any more.
func (s *Store) swap(db *recorddb.DB) (previous *recorddb.DB) {
	s.reading.Lock()
	defer s.reading.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if previous, s.db = s.db, db; s.closed && db != nil {
		db.Interrupt()
	}
	return previous
}

// replace puts an empty database in the place of a damaged one.
func (s *Store) replace(damage error) error {
	if damage != nil {
		s.o.Log.Warn("the archive of old blocks is damaged, and is replaced by an empty one. "+advice, "error", damage)
	}
	if db := s.swap(nil); db != nil {
		_ = db.Close() // Its files are removed.
	}
	if err := s.o.FS.RemoveAll(s.o.Dir); err != nil {
		return err
	}
	return s.open()
}

// repair replaces the database if a read, a write or a compaction has found damage, or if the last replacement failed.
func (s *Store) repair() error {
	if s.db == nil {
		return s.replace(nil)
	}
	err := s.db.Err()
	if errors.Is(err, engine.ErrDamaged) {
		return s.replace(err)
	}
	return err
}

const advice = "New miners must get the missing blocks from others. To fetch them again, stop this miner, remove the " +
	"directory kv from its data directory, and start it"

// Send takes a message of the process. It never waits, and drops what it has no room for.
func (s *Store) Send(m process.Msg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch m := m.(type) {
	case *nakamoto.Archive:
		if len(s.writes) < maxWrites && len(m.Blocks) > 0 {
			s.writes = append(s.writes, m)
		}
	case *nakamoto.Load:
		if i := slices.IndexFunc(s.loads, func(l *nakamoto.Load) bool { return l.For == m.For }); i >= 0 {
			s.loads[i] = m
		} else {
			s.loads = append(s.loads, m)
		}
	}
	s.more.Broadcast()
}

// work handles the messages of a queue until the store is closed.
func work[M any](s *Store, queue *[]M, handle func(M)) {
	for {
		s.mu.Lock()
		for len(*queue) == 0 && !s.closed {
			s.more.Wait()
		}
		if s.closed {
			s.mu.Unlock()
			return
		}
		m := (*queue)[0]
		*queue = slices.Delete(*queue, 0, 1)
		s.mu.Unlock()
		handle(m)
	}
}

// write makes blocks durable, and only then says so: the miner drops its own copies. After a failure, it
// sends them again.
func (s *Store) write(m *nakamoto.Archive) {
	var change node.Change
	var last blocks.Hash
	for _, b := range m.Blocks {
		value, _ := (&nakamoto.Body{Block: b}).AppendBinary(nil) // It never fails, by its contract.
		last = b.Header.Hash()
		change.Records = append(change.Records, process.Record{Key: string(last[:]), Value: value})
	}
	err := s.repair()
	if err == nil {
		err = s.db.Apply([]node.Change{change})
	}
	if err == nil {
		err = s.db.Sync()
	}
	switch {
	case err == nil:
		s.o.Deliver(s.o.Self, &nakamoto.Archived{Last: last})
	case !errors.Is(err, context.Canceled): // by Close
		s.o.Log.Error("could not archive old blocks, so they stay in memory", "error", err)
	}
}

// load sends the blocks up to the first that is missing.
func (s *Store) load(m *nakamoto.Load) {
	for _, h := range m.Blocks {
		body, err := s.read(h)
		if err != nil {
			if s.missed++; bits.OnesCount64(s.missed) == 1 { // A peer can ask again and again.
				s.o.Log.Warn("an old block is not in the archive. "+advice, "block", h, "error", err)
			}
			return
		}
		s.o.Deliver(m.For, body)
	}
}

// read returns a block only if it is intact: a peer would ban a miner that sends another.
func (s *Store) read(h blocks.Hash) (*nakamoto.Body, error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	if s.db == nil {
		return nil, errors.New("the archive is being replaced")
	}
	value, err := s.db.Read(string(h[:]))
	if err != nil {
		return nil, err
	}
	if value == nil {
		return nil, errors.New("there is no such record")
	}
	m, err := nakamoto.Decode(value)
	body, ok := m.(*nakamoto.Body)
	if err != nil || !ok || body.Block.Header.Hash() != h || !body.Block.Intact() {
		return nil, errors.New("its record is damaged")
	}
	return body, nil
}

// Close drops the messages that wait, and closes the files.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed = true; s.db != nil {
		s.db.Interrupt() // A write may wait for free space.
	}
	s.mu.Unlock()
	s.more.Broadcast()
	s.tasks.Wait()
	if s.db == nil {
		return nil
	}
	return s.db.Close()
}
