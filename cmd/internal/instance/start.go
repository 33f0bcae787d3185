package instance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/internal/version"
	"althing/server/member"
	"althing/server/telemetry"
)

// A Member is a running member with its logger and log files.
type Member struct {
	*member.Member
	Log     *slog.Logger
	journal closers
}

// closers are closed together.
type closers []io.Closer

// Close closes all of them.
func (f closers) Close() error {
	errs := make([]error, len(f))
	for i := range f {
		errs[i] = f[i].Close()
	}
	return errors.Join(errs...)
}

// Start creates the data directory, opens the log files and the listeners, and starts the member. The log also goes to
// the outlets. A Config can be started again after its member has been closed.
func (c *Config) Start(ctx context.Context, outlets ...telemetry.Outlet) (_ *Member, err error) {
	if err := flagutil.EnsureDir("data-dir", c.Dir); err != nil {
		return nil, err
	}
	m := new(Member)
	defer func() {
		if err != nil {
			err = errors.Join(err, m.journal.Close())
		}
	}()
	for _, log := range c.LogFiles {
		f, err := log.open()
		if err != nil {
			return nil, err
		}
		m.journal = append(m.journal, f)
		outlets = append(outlets, telemetry.Outlet{To: f, Format: c.LogFormat, Level: c.LogLevel})
	}
	mc, settings := c.Member, c.Mode
	mc.Dir = c.Dir
	if mc.Version == "" {
		mc.Version = version.Build()
	}
	mc.Journal = telemetry.NewJournal(mc.Name, outlets...)
	m.Log = mc.Journal.Log()
	for _, text := range c.Warnings {
		m.Log.Warn(text)
	}
	if err = c.selfSign(&mc, m.Log); err != nil {
		return nil, err
	}
	if c.Prepare != nil {
		if err = c.Prepare(ctx, &mc, &settings, m.Log); err != nil {
			return nil, err
		}
	}
	mc.Mode = settings.New
	if err = c.listen(&mc, m.Log); err != nil {
		return nil, err
	}
	m.Member, err = member.Start(ctx, mc)
	return m, err
}

// open opens the file, and creates its directory only if that fails: an existing file may be in a directory that this
// user cannot write to.
func (l *LogFile) open() (*telemetry.File, error) {
	if f, err := telemetry.OpenFile(l.Name); err == nil {
		return f, nil
	}
	if err := flagutil.EnsureDir(l.Flag, filepath.Dir(l.Name)); err != nil {
		return nil, err
	}
	f, err := telemetry.OpenFile(l.Name)
	if err != nil {
		return nil, fmt.Errorf("--%s=%s: %w", l.Flag, l.Name, err)
	}
	return f, nil
}

// closeTimeout limits how long a member may take to close. With a full or lost disk it might
// never finish. Acknowledged writes are safe in any case: they are in the log.
const closeTimeout = 10 * time.Second

// Close closes the member, and gives up after closeTimeout.
func (m *Member) Close() error {
	closed := make(chan error, 1)
	go func() { closed <- m.Member.Close() }()
	select {
	case err := <-closed:
		return err
	case <-m.Broken():
		return nil // Err says why
	case <-time.After(closeTimeout):
		return fmt.Errorf("the member did not close within %v; acknowledged writes are safe in its log", closeTimeout)
	}
}

// CloseLogs closes the log files. It is separate from Close, so that the caller can log after the member has stopped.
func (m *Member) CloseLogs() error { return m.journal.Close() }
