package core

import (
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"testing"
	"time"

	"althing/internal/tlsconfig"
	"althing/process"
	"althing/server/node"
	"althing/server/node/transport"
)

// memFS keeps files in memory. Its other methods are missing.
type memFS struct {
	FS
	files map[string][]byte
	err   error // of writes
}

func (m *memFS) ReadFile(name string) ([]byte, error) {
	if b, ok := m.files[name]; ok {
		return b, nil
	}
	return nil, fs.ErrNotExist
}

func (m *memFS) WriteFile(name string, data []byte) error {
	if m.err == nil {
		m.files[name] = data
	}
	return m.err
}

// manualClock has a time that only the test advances, and no timers.
type manualClock struct {
	Clock
	now time.Time
}

func (c *manualClock) Now() time.Time                  { return c.now }
func (c *manualClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

type fixedMembers []Record

func (m fixedMembers) Members() []Record        { return m }
func (m fixedMembers) LastReplica() process.ID  { return process.ID(len(m)) }
func (fixedMembers) ClusterVersion() (int, int) { return 0, 0 }

// A simulated member is founder "a" of three, without a disk, a network or a real clock.
type simulated struct {
	*Peers
	disk    *memFS
	clock   *manualClock
	options node.Options
}

func simulate(t *testing.T) *simulated {
	id, records, err := Found("a", "token", three)
	if err != nil {
		t.Fatal(err)
	}
	s := &simulated{disk: &memFS{files: map[string][]byte{}}, clock: &manualClock{now: time.Unix(1, 0)}}
	s.Peers = NewPeers(PeersOptions{Env: Env{Clock: s.clock, FS: s.disk}, Self: NewSelf(Dir{s.disk, "/a"}, id),
		Membership: fixedMembers(records), TLS: new(tlsconfig.Files), Log: slog.New(slog.DiscardHandler)})
	if err := errors.Join(s.Configure(&s.options), s.self.MarkStarted()); err != nil {
		t.Fatal(err)
	}
	return s
}

// saved returns the identity that would survive a crash.
func (s *simulated) saved(t *testing.T) *Identity {
	id, err := LoadIdentity(s.self.dir)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestIncarnationIsDurableBeforeItIsAccepted(t *testing.T) {
	s := simulate(t)
	s.disk.err = errors.New("the disk fails")
	if err := s.CheckIncarnation(2, 5); !errors.Is(err, s.disk.err) {
		t.Errorf("with a failing disk: %v", err)
	}
	s.disk.err = nil
	if err := s.CheckIncarnation(2, 7); err != nil || s.saved(t).Incarnations[2] != 7 {
		t.Errorf("the first incarnation: %v, saved %v", err, s.saved(t).Incarnations)
	}
	if err := s.CheckIncarnation(2, 5); !errors.Is(err, transport.ErrLost) {
		t.Errorf("another incarnation: %v", err)
	}
}

func TestLogEndsAreSavedWhenOld(t *testing.T) {
	s := simulate(t)
	s.options.Heard(2, transport.DiskState{Process: 1, End: 9})
	for _, step := range []struct {
		wait time.Duration
		want uint64
	}{{SaveLogEndsEvery - 1, 0}, {1, 9}} {
		s.clock.now = s.clock.now.Add(step.wait)
		if err := s.SaveLogEnds(SaveLogEndsEvery); err != nil || s.saved(t).Logs[2].End != step.want {
			t.Errorf("at %v: %v, saved %v, want end %d", s.clock.now, err, s.saved(t).Logs, step.want)
		}
	}
}

// A peer announces its new address only once, and the log cannot bring it before that peer is reachable.
func TestNewAddressOutlastsFullDisk(t *testing.T) {
	s := simulate(t)
	moved := AddressTable{Peers: maps.Clone(s.self.Identity().Peers), PeersAt: 10}
	moved.Peers[2] = "10.0.0.9:2380"
	s.disk.err = errors.New("the disk is full")
	s.learn(moved)
	s.Refresh(9)
	s.disk.err = nil
	s.Refresh(9)
	if got := s.saved(t).Peers[2]; got != moved.Peers[2] {
		t.Errorf("member 2 is at %s", got)
	}
}
