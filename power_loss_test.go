package althing_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"althing"
	"althing/althingtest"
	"althing/server/member/core"
	"althing/sim/rng"
	"althing/sim/wholecluster/simdisk"
)

var powerLosses = flag.Int("power-losses", 4, "of each cluster in TestPowerLoss")

// A diskJournal is a journal that keeps its checkpoints on the member's disk.
type diskJournal struct {
	journal
	files core.FS
}

type checkpoint struct {
	Lines []string
	Mark  []byte
}

func (j *diskJournal) Checkpoint(mark []byte) error {
	b, err := json.Marshal(checkpoint{j.Lines, mark})
	return errors.Join(err, j.files.WriteFile("/journal", b))
}

func (j *diskJournal) Recover() ([]byte, error) {
	var c checkpoint
	b, err := j.files.ReadFile("/journal")
	if err == nil {
		err = json.NewDecoder(bytes.NewReader(b)).Decode(&c)
	}
	if j.Lines = c.Lines; errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return c.Mark, err
}

// A flakyHost is the computer of a member. Its disk fails at a random write or sync, and then loses power.
type flakyHost struct {
	disk    *simdisk.Disk
	mount   *simdisk.Mount
	journal *diskJournal
	failed  atomic.Bool
}

func newFlakyHost(seed uint64) *flakyHost {
	h := new(flakyHost)
	h.disk = simdisk.New(rng.New(seed, 0), 1<<30, time.Millisecond, func(string) { h.failed.Store(true) })
	return h
}

// boot gives a member what a power loss leaves of its files.
func (h *flakyHost) boot(c *althing.Config, j *diskJournal) {
	if h.mount != nil {
		h.mount.Fence()
		h.disk.LosePower()
	}
	h.repair()
	h.mount, h.journal = h.disk.Mount(), j
	j.files = h.mount.MemberFS("")
	c.SetFS(j.files)
}

func (h *flakyHost) failWithin(r *rand.Rand, operations int) {
	h.failed.Store(false)
	h.disk.FailAfter([]simdisk.Op{simdisk.Write, simdisk.Sync}[r.IntN(2)], 1+r.IntN(operations))
}

func (h *flakyHost) repair() {
	h.disk.FailAfter(simdisk.Write, 0)
	h.disk.FailAfter(simdisk.Sync, 0)
}

// Members lose power while they found a cluster, join it, start, take a snapshot or load one.
func TestPowerLoss(t *testing.T) {
	t.Parallel()
	for _, p := range []althing.Protocol{althing.Raft, althing.VR, althing.PBFT} {
		for _, persistent := range []bool{false, true} {
			if persistent && p != althing.VR && testing.Short() {
				continue
			}
			t.Run(fmt.Sprint(p, " ", persistent), func(t *testing.T) {
				t.Parallel()
				losePower(t, p, persistent)
			})
		}
	}
}

func losePower(t *testing.T, p althing.Protocol, persistent bool) {
	random, hosts := rand.New(rand.NewPCG(1, 2)), make(map[string]*flakyHost)
	var latest *diskJournal
	newMachine := func() althing.StateMachine {
		if latest = new(diskJournal); persistent {
			return latest
		}
		return &latest.journal
	}
	c := althingtest.StartCluster(t, althingtest.ClusterConfig[althing.StateMachine]{New: newMachine, Protocol: p,
		Configure: func(c *althing.Config) {
			if hosts[c.Name] == nil {
				hosts[c.Name] = newFlakyHost(random.Uint64())
			}
			c.SnapshotEvery, c.Logger = 20, slog.New(slog.DiscardHandler)
			h, j, doomed := hosts[c.Name], latest, *c
			m := newMachine()
			doomed.Listener, doomed.Listen = nil, "127.0.0.1:0"
			h.boot(&doomed, latest)
			h.failWithin(random, 20)
			if r, err := althing.Open(doomed, m); err == nil {
				_ = r.Close() // The disk may have failed.
			}
			h.boot(c, j)
		}})
	var l ledger
	for round := range *powerLosses {
		if round == 2 {
			c.Add()
		}
		names := c.Names()
		at := random.IntN(len(names))
		victim, stop := names[at], l.write(t, c.Replica(names[(at+1)%len(names)]), 4)
		for range 2 { // The second failure meets the member while it catches up.
			h, r := hosts[victim], c.Replica(victim)
			h.failWithin(random, 12)
			eventually(t, "the disk has failed", h.failed.Load)
			_ = r.Close() // It survives only the failure of a transfer.
			c.Stop(victim)
			l.advance(t, 60)
			c.Start(victim)
		}
		if stop(); round%4 == 3 {
			c.Stop(names...)
			c.Start(names...)
		}
	}
	for name, h := range hosts {
		var lines []string
		must(t, c.Replica(name).Read(t.Context(), func() { lines = slices.Clone(h.journal.Lines) }))
		if l.check(t, lines); c.Replica(name).Status().Repairs > 0 {
			t.Errorf("%s took a power loss for corruption", name)
		}
	}
}
