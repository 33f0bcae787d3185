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
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// Backups configure periodic backups: where, how often, and how many of its own a member keeps. Several members may
// share a directory, and backups of one member are enough.
type Backups struct {
	Dir   string // empty: none
	Every time.Duration
	Keep  int // 0: all
}

const (
	// backupTime is the prefix of a backup's name, so that names sort by time.
	backupTime = "20060102T150405.000Z"
	backupExt  = ".db"
	// backupRetry is how long after a failure the next try is, unless Every is shorter.
	backupRetry = time.Minute
)

// A backupScheduler writes periodic backups, and removes old ones.
type backupScheduler struct {
	Backups
	host *deploy.Host
}

// run makes backups until ctx ends. A failure is logged when it begins, when its cause
// changes, and when it is over; each try is counted.
func (s *backupScheduler) run(ctx context.Context) {
	h := s.host
	if s.Dir == "" {
		return
	}
	select {
	case <-h.Server.CaughtUp():
	case <-ctx.Done():
		return
	}
	failing := ""
	for wait := s.untilBackup(h.Clock.Date()); h.Sleep(ctx, wait); {
		name, err := s.backUpOnce(ctx, h.Clock.Date())
		if ctx.Err() != nil {
			return
		}
		h.Metrics.BackedUp(err)
		wait = s.Every
		if err != nil {
			wait = min(wait, backupRetry)
			if now := causeOf(err); now != failing {
				h.Log.Error("could not write a backup", "directory", s.Dir, "again in", wait, "error", err)
				failing = now
			}
			continue
		}
		level := slog.LevelDebug
		if failing != "" {
			level, failing = slog.LevelInfo, ""
		}
		h.Log.Log(ctx, level, "wrote a backup", "file", name)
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

// backupName is the name of a backup of this member. It has the member ID, so that no
// cluster removes backups of another.
func (s *backupScheduler) backupName(at time.Time) string {
	return at.UTC().Format(backupTime) + s.backupSuffix()
}

func (s *backupScheduler) backupSuffix() string {
	h := s.host
	return fmt.Sprintf("-%s-%x%s", h.Name, h.Self.Member(), backupExt)
}

// backups returns the names of this member's backups, the oldest first.
func (s *backupScheduler) backups() ([]string, error) {
	all, err := os.ReadDir(s.Dir)
	var names []string
	for _, f := range all {
		at, ok := strings.CutSuffix(f.Name(), s.backupSuffix())
		if _, err := time.Parse(backupTime, at); ok && err == nil {
			names = append(names, f.Name())
		}
	}
	slices.Sort(names)
	return names, err
}

// untilBackup returns how long it is until the first backup after a start: restarts do not make
// backups more frequent.
func (s *backupScheduler) untilBackup(now time.Time) time.Duration {
	names, err := s.backups()
	if err != nil || len(names) == 0 {
		return 0
	}
	last, err := time.Parse(backupTime, names[len(names)-1][:len(backupTime)])
	if err != nil || last.After(now) {
		return 0
	}
	return max(0, s.Every-now.Sub(last))
}

// backUpOnce makes a backup, which appears under its name when it is complete and durable, and
// removes the oldest ones beyond Keep.
func (s *backupScheduler) backUpOnce(ctx context.Context, now time.Time) (name string, err error) {
	h := s.host
	dir := s.Dir
	part := filepath.Join(dir, fmt.Sprintf(".%s-%x.part", h.Name, h.Self.Member()))
	err = os.RemoveAll(part) // A crash may have left it.
	if err == nil {
		err = os.MkdirAll(part, 0o700)
	}
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(part)) }()
	unfinished := filepath.Join(part, "backup"+backupExt)
	if _, err := h.Server.Backup(ctx, unfinished); err != nil {
		return "", err
	}
	name = filepath.Join(dir, s.backupName(now))
	if err := os.Rename(unfinished, name); err != nil {
		return "", err
	}
	if err := (core.OS{}).SyncDir(dir); err != nil {
		return "", err
	}
	names, err := s.backups()
	if keep := s.Keep; keep > 0 && len(names) > keep {
		for _, old := range names[:len(names)-keep] {
			path := filepath.Join(dir, old)
			err = errors.Join(err, os.RemoveAll(path+backup.ExportSuffix), os.Remove(path))
		}
	}
	return name, err
}
