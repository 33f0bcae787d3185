package instance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"

	"althing/cmd/internal/buildinfo"
	"althing/cmd/internal/flagutil"
	"althing/server/member"
	"althing/server/telemetry"
)

// A Member member, with the files of its journal, which have to be closed after it.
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

// Start makes the directory, listens and starts the member.
func (p *Config) Start(ctx context.Context, outlets ...telemetry.Outlet) (_ *Member, err error) {
	if err := flagutil.EnsureDir("data-dir", p.Dir); err != nil {
		return nil, err
	}
	r := new(Member)
	defer func() {
		if err != nil {
			err = errors.Join(err, r.journal.Close())
		}
	}()
	for _, log := range p.LogFiles {
		f, err := log.open()
		if err != nil {
			return nil, err
		}
		r.journal = append(r.journal, f)
		outlets = append(outlets, telemetry.Outlet{To: f, Format: p.LogFormat, Level: p.LogLevel})
	}
	c := p.Member
	c.Dir = p.Dir
	if c.Version == "" {
		c.Version, _ = buildinfo.Read()
	}
	c.Journal = telemetry.NewJournal(c.Name, outlets...)
	r.Log = c.Journal.Log()
	for _, text := range p.Warnings {
		r.Log.Warn(text)
	}
	if err = p.selfSign(&c); err != nil {
		return nil, err
	}
	if err = p.listen(&c, r.Log); err != nil {
		return nil, err
	}
	r.Member, err = member.Start(ctx, c)
	return r, err
}

// open opens the file, and makes its directory if that is missing. A file that is there may be in a directory
// that this user cannot write to.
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

// selfSign makes the certificates of --auto-tls and --peer-auto-tls, unless the directory has them.
func (p *Config) selfSign(c *member.Config) error {
	for _, side := range []struct {
		name string
		urls []*url.URL
		tls  *member.TLS
	}{{"client", slices.Concat(p.ClientURLs, p.HTTPURLs), &c.ClientTLS}, {"peer", p.PeerURLs, &c.PeerTLS}} {
		if !side.tls.SelfSigned {
			continue
		}
		var hosts []string
		for _, u := range side.urls {
			hosts = append(hosts, u.Host)
		}
		info, err := transport.SelfCert(zap.NewNop(), filepath.Join(c.Dir, "fixtures", side.name), hosts, p.CertYears)
		if err != nil {
			return fmt.Errorf("make a certificate for %s: %w", strings.Join(hosts, ", "), err)
		}
		side.tls.Cert, side.tls.Key = info.CertFile, info.KeyFile
	}
	return nil
}

// closeTimeout limits how long a member may take to close. With a full or lost disk it might
// never finish. Acknowledged writes are safe in any case: they are in the log.
const closeTimeout = 10 * time.Second

// Close closes the member, and gives up after closeTimeout.
func (r *Member) Close() error {
	closed := make(chan error, 1)
	go func() { closed <- r.Member.Close() }()
	select {
	case err := <-closed:
		return err
	case <-r.Broken():
		return nil // Err says why
	case <-time.After(closeTimeout):
		return fmt.Errorf("the member did not close within %v; acknowledged writes are safe in its log", closeTimeout)
	}
}

// CloseLogs closes the log files. It is separate from Close, so that the caller can log after the member has stopped.
func (r *Member) CloseLogs() error { return r.journal.Close() }
