package althing_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"althing"
)

func TestDamagedFilesAreRepaired(t *testing.T) {
	eachProtocol(t, []althing.Protocol{althing.Raft, althing.VR, althing.PBFT}, func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, nil)
		c.fill("a", "x", 120)
		for _, damage := range []func(){
			func() { c.flip("b", "state/snapshot") },
			func() { must(t, os.RemoveAll(filepath.Join(c.configs["b"].Dir, "state"))) },
			func() { c.flip("b", "member.json") },
		} {
			c.requireLines(120)
			c.Stop("b")
			damage()
			c.Start("b")
			eventually(t, "the repair is reported", func() bool {
				s := c.Replica("b").Status()
				return s.Repairs == 1 && s.Unrepaired == nil
			})
		}
		c.requireLines(120)
	})
}

func TestScrubRewritesSnapshot(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 1, func(c *althing.Config) { c.ScrubInterval = 10 * time.Millisecond })
	c.do("a", "x")
	c.flip("a", "state/snapshot")
	eventually(t, "the repair is reported", func() bool { return c.Replica("a").Status().Repairs > 0 })
	c.Stop("a")
	c.Start("a")
	c.requireLines(1)
}

// corruptLog flips a bit in the record of a command.
func (c *cluster) corruptLog(name, cmd string) {
	c.t.Helper()
	segments, _ := filepath.Glob(filepath.Join(c.configs[name].Dir, "wal", "*.log"))
	b, err := os.ReadFile(segments[0])
	if must(c.t, err); !bytes.Contains(b, []byte(cmd)) {
		c.t.Fatalf("the log of %s lacks %q", name, cmd)
	}
	must(c.t, os.WriteFile(segments[0], bytes.ReplaceAll(b, []byte(cmd), []byte("X"+cmd[1:])), 0o600))
}

func TestEveryLogIsDamaged(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	c.fill("a", "command ", 6)
	c.requireLines(6)
	c.Stop(c.Names()...)
	for name, cmd := range map[string]string{"a": "command 0", "b": "command 2", "c": "command 4"} {
		c.corruptLog(name, cmd)
	}
	c.Start(c.Names()...)
	c.requireLines(6)
}

func TestForceNewCluster(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	c.fill("a", "x", 70)
	c.Stop(c.Names()...)
	c.tweak = func(c *althing.Config) { c.ForceNewCluster = c.Name == "a" }
	c.Start("a")
	if c.do("a", "alone"); c.Replica(c.Leader()).Status().Term < 1<<32 {
		t.Error("the terms of the lost members may be used again")
	}
	c.Start("b")
	eventually(t, "b is left behind", func() bool { return errors.Is(c.Replica("b").Err(), althing.ErrRemoved) })
	c.Stop("b")
	added := c.Add()
	c.Stop("a")
	c.Start("a") // The setting is still there, and must not remove the new member.
	if lines, s := c.lines(added), c.Replica("a").Status(); len(lines) != 71 || len(s.Members) != 2 {
		t.Errorf("%d lines, and the members %v", len(lines), s.Members)
	}
}

func TestForceNewClusterAsksBeforeCuttingLog(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	c.fill("a", "before ", 3)
	c.Stop("a") // Damage costs a whole batch of the WAL, and a slow follower would put both sides into one.
	c.Start("a")
	c.fill("a", "after ", 3)
	c.Stop(c.Names()...)
	c.corruptLog("a", "after 0")
	_, _, err := c.open("a", func(c *althing.Config) { c.ForceNewCluster = true })
	if err == nil || !strings.Contains(err.Error(), "Nothing was changed") {
		t.Fatal(err)
	}
	token := regexp.MustCompile(`Config.DiscardDamagedLog=(\w+)`).FindStringSubmatch(err.Error())[1]
	r, j, err := c.open("a", func(c *althing.Config) { c.ForceNewCluster, c.DiscardDamagedLog = true, []string{token} })
	must(t, err)
	must(t, r.Read(t.Context(), func() {
		if len(j.Lines) != 3 {
			t.Errorf("the lines are %q", j.Lines)
		}
	}))
}

func TestRestoreAfterLostMajority(t *testing.T) {
	t.Parallel()
	old := start(t, althing.VR, 0, nil)
	old.fill("a", "x", 60)
	var current, stale bytes.Buffer
	must(t, old.Replica("b").Backup(t.Context(), &current))
	term := old.Replica("b").Status().Term
	old.Stop("a", "c")
	must(t, old.Replica("b").BackupStale(&stale))
	for p, backup := range map[althing.Protocol][]byte{althing.Raft: stale.Bytes(), althing.PBFT: current.Bytes()} {
		c := start(t, p, 0, func(c *althing.Config) {
			damaged := slices.Clone(backup)
			damaged[len(damaged)-10] ^= 1
			for _, bad := range [][]byte{nil, backup[:len(backup)-1], damaged} {
				if althing.Restore(*c, bytes.NewReader(bad)) == nil {
					t.Fatalf("a damaged backup of %d bytes was restored", len(bad))
				}
			}
			must(t, althing.Restore(*c, bytes.NewReader(backup)))
			if althing.Restore(*c, bytes.NewReader(backup)) == nil {
				t.Fatal("a directory was overwritten")
			}
		})
		if first, next := c.do("c", "x0"), c.do("c", "new"); first != "1" || next != "61" {
			t.Errorf("%s: a retry returns %s, and a new command %s", p, first, next)
		}
		if c.requireLines(61); c.Replica(c.Leader()).Status().Term < term+1<<32 {
			t.Errorf("%s: the term has not grown", p)
		}
	}
}

// A member that has forgotten its votes must not return under its identity.
func TestMemberWithoutDataIsRefused(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	c.do("a", "x")
	c.requireLines(1)
	eventually(t, "all are connected", func() bool {
		return !slices.ContainsFunc(c.Replica("c").Status().Members, func(m althing.MemberStatus) bool {
			return !m.Reachable
		})
	})
	// The cluster's c stays up, so that its dialer works.
	for _, join := range []bool{false, true} {
		_, _, err := c.open("c", func(c *althing.Config) {
			c.Dir, c.Join, c.Timeout = t.TempDir(), join, 2*time.Second
		})
		if err == nil || !strings.Contains(err.Error(), "call ReplaceMember") {
			t.Errorf("with Join %t: %v", join, err)
		}
	}
	c.Stop("c")
	for _, lost := range []string{"wal", "member.json*"} {
		names, _ := filepath.Glob(filepath.Join(c.configs["c"].Dir, lost))
		for _, name := range names {
			must(t, os.RemoveAll(name))
		}
		if _, _, err := c.open("c", nil); err == nil || !strings.Contains(err.Error(), "call ReplaceMember") {
			t.Errorf("without %s: %v", lost, err)
		}
	}
	c.Replace("c")
	c.requireLines(1)
}
