package member

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"althing/server/etcd/backup"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/telemetry"
)

// A sheet is text that one writes while another reads.
type sheet struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (p *sheet) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.b.Write(b)
}

func (p *sheet) count(text string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Count(p.b.String(), text)
}

// tries returns how many backups ended in a way, as the metrics have it.
func (s *seat) tries(t *testing.T, result string) int {
	t.Helper()
	m := regexp.MustCompile(`althing_backups_total\{result="` + result + `"\} (\d+)`).FindStringSubmatch(
		s.get(t, "/metrics"))
	if m == nil {
		t.Fatal("no metric of backups")
	}
	n, err := strconv.Atoi(m[1])
	must(t, err)
	return n
}

// TestBackups: a member keeps so many of its own backups, each of them whole, and says once
// why it cannot make any.
func TestBackups(t *testing.T) {
	a, log := newSeat(t, "a"), new(sheet)
	dir := filepath.Join(t.TempDir(), "backups")
	must(t, os.WriteFile(dir, nil, 0o600)) // a file is in the way
	_, err := a.start(t, func(c *Config) {
		c.Founders = map[string][]string{"a": a.peerURLs()}
		c.Backups = Backups{Dir: dir, Every: 5 * time.Millisecond, Keep: 2}
		c.Journal = telemetry.NewJournal("a", telemetry.Outlet{To: log, Format: telemetry.JSON})
	})
	must(t, err)
	eventually(t, "failures", func(context.Context) error {
		if n := a.tries(t, "failure"); n < 5 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	if n := log.count("could not write a backup"); n != 1 {
		t.Errorf("told %d times", n)
	}
	foreign := filepath.Join(t.TempDir(), "another")
	must(t, os.Mkdir(foreign, 0o700))
	others := "20200101T000000.000Z-a-1.db"
	must(t, os.WriteFile(filepath.Join(foreign, others), nil, 0o600))
	must(t, os.Remove(dir))
	must(t, os.Rename(foreign, dir))
	eventually(t, "backups", func(context.Context) error {
		if n := a.tries(t, "success"); n < 5 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	if n := log.count("wrote a backup"); n != 1 {
		t.Errorf("told %d times that it is over", n)
	}
	eventually(t, "a look between two backups", func(context.Context) error { return wholeBackups(dir, others) })
}

// wholeBackups returns an error unless a directory holds two or three backups that can be read, and
// that of others. One that is removed during the look is an error, too.
func wholeBackups(dir, others string) error {
	all, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	own := 0
	for _, f := range all {
		if f.Name() == others || f.IsDir() { // a directory is one in the making
			continue
		}
		own++
		b, err := backup.Open(filepath.Join(dir, f.Name()), backup.Options{})
		if err != nil {
			return err
		}
		if err := b.Close(); err != nil {
			return err
		}
	}
	if _, err := os.Stat(filepath.Join(dir, others)); err != nil {
		return err
	}
	if own < 2 || own > 3 {
		return fmt.Errorf("%d backups", own)
	}
	return nil
}

// TestUntilBackup: a member that is started again and again does not make more backups.
func TestUntilBackup(t *testing.T) {
	m := &backupScheduler{Backups: Backups{Dir: t.TempDir(), Every: time.Hour},
		host: &deploy.Host{Name: "a", Self: core.NewSelf(core.Dir{}, &core.Identity{Member: 7})}}
	now := time.Date(2026, 12, 18, 5, 0, 0, 0, time.UTC)
	look := func(want time.Duration) {
		t.Helper()
		if got := m.untilBackup(now); got != want {
			t.Errorf("%v, want %v", got, want)
		}
	}
	look(0)
	for _, c := range []struct{ ago, want time.Duration }{
		{2 * time.Hour, 0}, {20 * time.Minute, 40 * time.Minute}, {-time.Hour, 0},
	} {
		must(t, os.WriteFile(filepath.Join(m.Dir, m.backupName(now.Add(-c.ago))), nil, 0o600))
		look(c.want)
	}
}

// TestScratch: a start removes what a crash has left of files for clients.
func TestScratch(t *testing.T) {
	a := newSeat(t, "a")
	left := filepath.Join(a.dir, scratchDir, "snapshot-1")
	must(t, os.MkdirAll(filepath.Dir(left), 0o700))
	must(t, os.WriteFile(left, nil, 0o600))
	_, err := a.start(t, func(c *Config) { c.Founders = map[string][]string{"a": a.peerURLs()} })
	must(t, err)
	if _, err := os.Stat(left); !os.IsNotExist(err) {
		t.Error(err)
	}
}
