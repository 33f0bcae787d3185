package serve

import (
	"path/filepath"
	"strings"
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/archive"
	"althing/server/archive/blob"
	"althing/server/member"
)

const (
	// minBackupFlush leaves a request to a bucket the time to complete before another member takes over.
	minBackupFlush = 100 * time.Millisecond
	// minBackupBuffer holds a few segments of a moderate load.
	minBackupBuffer = 64 << 10
)

// configureBackups sets up scheduled backups in a directory, and continuous backup.
func (s *Command) configureBackups(cfg *instance.Config) (err error) {
	switch {
	case s.BackupInterval < time.Second:
		return terminal.Wrong("backup-interval", s.BackupInterval, "expected at least 1s, such as 30m")
	case s.BackupFlushInterval < minBackupFlush || s.BackupFlushInterval > time.Hour:
		return terminal.Wrong("backup-flush-interval", s.BackupFlushInterval, "expected from %v to 1h", minBackupFlush)
	case s.BackupRetention < 0:
		return terminal.Wrong("backup-retention", s.BackupRetention, "expected a duration, such as 72h; 0 keeps all")
	case s.BackupBufferBytes < minBackupBuffer:
		return terminal.Wrong("backup-buffer-bytes", s.BackupBufferBytes, "expected at least %d", minBackupBuffer)
	case s.BackupKeyFile != "" && s.BackupURL == "":
		return terminal.Wrong("backup-key-file", s.BackupKeyFile, "expected with --backup-url")
	case blob.IsURL(s.BackupDir):
		return terminal.Wrong("backup-dir", blob.Redact(s.BackupDir), "expected a directory; --backup-url takes a URL")
	}
	c := &cfg.Member
	c.Backups = member.Backups{Dir: s.BackupDir, Every: s.BackupInterval, Keep: s.BackupKeep}
	if s.BackupURL == "" {
		return nil
	}
	a := &c.ContinuousBackup
	*a = archive.Settings{Flush: s.BackupFlushInterval, BaseEvery: s.BackupInterval, Retention: s.BackupRetention,
		BufferBytes: s.BackupBufferBytes}
	if !s.origin.Set["backup-buffer-bytes"] && a.BufferBytes == archive.DefaultBufferBytes {
		a.BufferBytes >>= c.MemoryShift()
	}
	if a.Store, err = blob.Open(s.BackupURL); err != nil {
		return terminal.Wrong("backup-url", blob.Redact(s.BackupURL), "%v", err)
	}
	if dir, err := filepath.Abs(cfg.Dir); err == nil && strings.HasPrefix(a.Store.String()+"/", dir+"/") {
		return terminal.Wrong("backup-url", s.BackupURL, "expected outside the data directory, which it must outlive")
	}
	if s.BackupKeyFile == "" {
		return nil
	}
	if a.Key, err = archive.LoadKey(s.BackupKeyFile); err != nil {
		return terminal.Wrong("backup-key-file", s.BackupKeyFile, "%v", err)
	}
	if s.BackupDir != "" {
		cfg.Warnings = append(cfg.Warnings, "--backup-key-file does not encrypt the files in --backup-dir")
	}
	return nil
}
