package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// The store of a member that was stopped has all entries, so the member needs no peer.
func TestDamagedLogAfterShutdown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	writeDoomed(t, c.client())
	if code := c.members[0].stop(); code != 0 {
		t.Fatalf("it stops with %d", code)
	}
	c.flipDoomed(0)
	c.start(0)
	c.members[0].await("checkpoints have replaced the segment")
	c.requireKeys(map[string]int64{"before": 1, "doomed": 1, "after": 1})
}

// The scrub repairs the WAL of a running member from its memory, whatever the protocol.
func TestScrubRepairsLog(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--protocol=raft", "--ranges=2", "--protocol=multipaxos"} {
		t.Run(mode, func(t *testing.T) {
			c := newCluster(t, 1, mode, "--disk-check-time=1s")
			writeDoomed(t, c.client())
			names, _ := filepath.Glob(filepath.Join(c.dir(0), "wal", "*.log"))
			b, err := os.ReadFile(names[0])
			if err != nil {
				t.Fatal(err)
			}
			f, err := os.OpenFile(names[0], os.O_WRONLY, 0)
			if err == nil {
				defer f.Close()
				_, err = f.WriteAt([]byte("T"), int64(bytes.Index(b, []byte(doomedValue))))
			}
			if err != nil {
				t.Fatal(err)
			}
			c.members[0].await("checkpoints have replaced the segment")
			c.members[0].kill()
			c.start(0)
			c.requireKeys(map[string]int64{"before": 1, "doomed": 1, "after": 1})
		})
	}
}
