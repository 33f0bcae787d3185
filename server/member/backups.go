package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"althing/server/etcd/backup"
)

// Backups say where a member puts backups by itself, how often, and how many of its own it
// keeps. Each member of a cluster may, also in one directory; one that does is enough.
type Backups struct {
	Dir   string // empty: none
	Every time.Duration
	Keep  int // 0: all
}

const (
	// backupTime begins the name of a backup: so names sort by time.
	backupTime = "20060102T150405.000Z"
	backupEnd  = ".db"
	// backupRetry is how long after a failure the next try is, unless Every is shorter.
	backupRetry = time.Minute
)

// backUp makes backups until ctx ends. A failure is logged when it begins, when its cause
// changes, and when it is over; each try is counted.
func (m *Member) backUp(ctx context.Context) {
	if m.c.Backups.Dir == "" {
		return
	}
	if what := backup.Omits(m.c.Protocol.Name); what != "" && m.consortium == nil { // See exportBeside.
		m.log.Warn("the backups in --backup-dir contain " + what)
	}
	select {
	case <-m.server.CaughtUp():
	case <-ctx.Done():
		return
	}
	failing := ""
	for wait := m.untilBackup(time.Now()); ; {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		name, err := m.backUpOnce(ctx, time.Now())
		if ctx.Err() != nil {
			return
		}
		m.metrics.BackedUp(err)
		wait = m.c.Backups.Every
		if err != nil {
			wait = min(wait, backupRetry)
			if now := causeOf(err); now != failing {
				m.log.Error("could not write a backup", "directory", m.c.Backups.Dir, "again in", wait, "error", err)
				failing = now
			}
			continue
		}
		level := slog.LevelDebug
		if failing != "" {
			level, failing = slog.LevelInfo, ""
		}
		m.log.Log(ctx, level, "wrote a backup", "file", name)
	}
}

// causeOf names the cause of a failed backup, without what differs from one try to the next.
func causeOf(err error) string {
	var number syscall.Errno
	switch {
	case errors.Is(err, backup.ErrNoRoom):
		return backup.ErrNoRoom.Error()
	case errors.As(err, &number):
		return number.Error()
	}
	return err.Error()
}

// backupName is the name of a backup of this member. It has the member's number, so that no
// cluster removes backups of another.
func (m *Member) backupName(at time.Time) string {
	return at.UTC().Format(backupTime) + m.backupSuffix()
}

func (m *Member) backupSuffix() string {
	return fmt.Sprintf("-%s-%x%s", m.c.Name, m.id.Member, backupEnd)
}

// backups returns the names of this member's backups, the oldest first.
func (m *Member) backups() ([]string, error) {
	all, err := os.ReadDir(m.c.Backups.Dir)
	var names []string
	for _, f := range all {
		at, ok := strings.CutSuffix(f.Name(), m.backupSuffix())
		if _, err := time.Parse(backupTime, at); ok && err == nil {
			names = append(names, f.Name())
		}
	}
	slices.Sort(names)
	return names, err
}

// untilBackup returns how long it is until the first backup after a start: restarts do not make
// backups more frequent.
func (m *Member) untilBackup(now time.Time) time.Duration {
	names, err := m.backups()
	if err != nil || len(names) == 0 {
		return 0
	}
	last, err := time.Parse(backupTime, names[len(names)-1][:len(backupTime)])
	if err != nil || last.After(now) {
		return 0
	}
	return max(0, m.c.Backups.Every-now.Sub(last))
}

// backUpOnce makes a backup, which appears under its name when it is whole and durable, and
// removes those that are too many.
func (m *Member) backUpOnce(ctx context.Context, now time.Time) (name string, err error) {
	dir := m.c.Backups.Dir
	part := filepath.Join(dir, fmt.Sprintf(".%s-%x.part", m.c.Name, m.id.Member))
	err = os.RemoveAll(part) // a crash may have left it
	if err == nil {
		err = os.MkdirAll(part, 0o700)
	}
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(part)) }()
	unfinished := filepath.Join(part, "backup"+backupEnd)
	if _, err := m.server.Backup(ctx, unfinished); err != nil {
		return "", err
	}
	name = filepath.Join(dir, m.backupName(now))
	if err := m.exportBeside(name); err != nil {
		return "", err
	}
	if err := os.Rename(unfinished, name); err != nil {
		return "", err
	}
	if err := syncDir(dir); err != nil {
		return "", err
	}
	names, err := m.backups()
	if keep := m.c.Backups.Keep; keep > 0 && len(names) > keep {
		for _, old := range names[:len(names)-keep] {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, old+exportEnd)), os.Remove(filepath.Join(dir, old)))
		}
	}
	return name, err
}
