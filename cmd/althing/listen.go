package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"

	"althing/internal/fdlimit"
	"althing/server/grpcserver"
	"althing/server/member"
	"althing/server/telemetry"
)

// A running member, with the files of its journal, which have to be closed after it.
type running struct {
	*member.Member
	log     *slog.Logger
	journal files
}

// files are closed together.
type files []io.Closer

// Close closes all of them.
func (f files) Close() error {
	errs := make([]error, len(f))
	for i := range f {
		errs[i] = f[i].Close()
	}
	return errors.Join(errs...)
}

// start makes the directory, listens and starts the member.
func (p *plan) start(ctx context.Context, outlets ...telemetry.Outlet) (_ *running, err error) {
	if err := directory("data-dir", p.dir); err != nil {
		return nil, err
	}
	r := new(running)
	defer func() {
		if err != nil {
			err = errors.Join(err, r.journal.Close())
		}
	}()
	for _, log := range p.logs {
		f, err := log.open()
		if err != nil {
			return nil, err
		}
		r.journal = append(r.journal, f)
		outlets = append(outlets, telemetry.Outlet{To: f, Format: p.json, Level: p.level})
	}
	c := p.config
	c.Dir = p.dir
	if c.Version == "" {
		c.Version, _ = build()
	}
	c.Journal = telemetry.NewJournal(c.Name, outlets...)
	r.log = c.Journal.Log()
	for _, text := range p.remarks {
		r.log.Warn(text)
	}
	if err = p.sign(&c); err != nil {
		return nil, err
	}
	if err = p.listen(&c, r.log); err != nil {
		return nil, err
	}
	r.Member, err = member.Start(ctx, c)
	return r, err
}

// open opens the file, and makes its directory if that is missing. A file that is there may be in a directory
// that this user cannot write to.
func (l *logFile) open() (*telemetry.File, error) {
	if f, err := telemetry.OpenFile(l.name); err == nil {
		return f, nil
	}
	if err := directory(l.flag, filepath.Dir(l.name)); err != nil {
		return nil, err
	}
	f, err := telemetry.OpenFile(l.name)
	if err != nil {
		return nil, fmt.Errorf("--%s=%s: %w", l.flag, l.name, err)
	}
	return f, nil
}

// sign makes the certificates of --auto-tls and --peer-auto-tls, unless the directory has them.
func (p *plan) sign(c *member.Config) error {
	for _, side := range []struct {
		name string
		urls []*url.URL
		tls  *member.TLS
	}{{"client", slices.Concat(p.client, p.web), &c.ClientTLS}, {"peer", p.peer, &c.PeerTLS}} {
		if !side.tls.SelfSigned {
			continue
		}
		var hosts []string
		for _, u := range side.urls {
			hosts = append(hosts, u.Host)
		}
		info, err := transport.SelfCert(zap.NewNop(), filepath.Join(c.Dir, "fixtures", side.name), hosts, p.certYears)
		if err != nil {
			return fmt.Errorf("make a certificate for %s: %w", strings.Join(hosts, ", "), err)
		}
		side.tls.Cert, side.tls.Key = info.CertFile, info.KeyFile
	}
	return nil
}

// optional says what is missing where a member does not listen because the default address is in use.
var optional = map[string]string{
	"listen-metrics-urls": "metrics are only at the client URLs",
	"listen-redis-urls":   "clients of Redis cannot use this member",
}

// byDefault reports whether nobody has chosen the URLs of a flag, and the member can do without them.
func (p *plan) byDefault(flag string) bool {
	return flag == "listen-metrics-urls" && p.metricsByDefault || flag == "listen-redis-urls" && p.redisByDefault
}

// limited keeps the connections of a flag's listener from exhausting the file descriptors.
func limited(flag string, l net.Listener, log *slog.Logger) net.Listener {
	switch flag {
	case "listen-peer-urls": // Package link limits these, and they must get through when clients are refused.
		return l
	case "listen-metrics-urls":
		return fdlimit.Monitors(l, log)
	}
	return fdlimit.Clients(l, log)
}

// listen opens all listeners of the member; after an error none stays open.
func (p *plan) listen(c *member.Config, log *slog.Logger) (err error) {
	var open, peers []net.Listener
	defer func() {
		for _, l := range open {
			if err != nil {
				l.Close()
			}
		}
	}()
	http := func(to *[]net.Listener) func(net.Listener, *url.URL) {
		return func(l net.Listener, u *url.URL) {
			if isSecure(u) {
				l = member.Secure(l)
			}
			*to = append(*to, l)
		}
	}
	for _, of := range []struct {
		flag string
		urls []*url.URL
		add  func(net.Listener, *url.URL)
	}{
		{"listen-peer-urls", p.peer, func(l net.Listener, _ *url.URL) { peers = append(peers, l) }},
		{"listen-client-urls", addresses(p.client), func(l net.Listener, u *url.URL) {
			switch {
			case mixed(p.client, u):
				l = grpcserver.Mixed(l)
			case !isSecure(u):
				l = grpcserver.Plain(l)
			}
			c.Clients = append(c.Clients, l)
		}},
		{"listen-client-http-urls", p.web, http(&c.Web)}, {"listen-metrics-urls", p.metrics, http(&c.HTTP)},
		{"listen-redis-urls", p.redis, http(&c.Redis)},
	} {
		for _, u := range of.urls {
			l, err := p.socket.listen(of.flag, u)
			if errors.Is(err, syscall.EADDRINUSE) && p.byDefault(of.flag) {
				log.Warn("another program is listening at the default address: choose another one with --"+of.flag,
					"address", u.Host, "missing", optional[of.flag])
				continue
			}
			if err != nil {
				return err
			}
			open = append(open, l)
			of.add(limited(of.flag, l, log), u)
		}
	}
	if c.Peer = several(peers); p.peers != nil {
		c.Peer = p.peers(c.Peer)
	}
	return nil
}
