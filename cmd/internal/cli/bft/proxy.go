// Package bft implements the commands for Byzantine fault-tolerant clusters: proxy, keys and evidence.
package bft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"althing/internal/connect"
	"althing/internal/fdlimit"
	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/server/bftproxy"
	"althing/server/grpcserver"
	"althing/server/telemetry"
)

// ProxyCommand is "althing proxy".
type ProxyCommand struct {
	Endpoints []string `required:"" placeholder:"HOST:PORT"`
	Listen    string   `default:"127.0.0.1:2379" placeholder:"HOST:PORT"`
	Open      bool
	connect.Flags
	// OperatorKey signs for changes of the members.
	OperatorKey string `placeholder:"FILE"`
	LogLevel    string `enum:"debug,info,warn,error" default:"info"`

	WatchProgressNotifyInterval time.Duration `default:"10m"`
}

// FlagHelp implements terminal.FlagHelper.
func (ProxyCommand) FlagHelp() map[string]string {
	return map[string]string{
		"endpoints": "One client address of each member of the cluster.",
		"listen": "Address to serve clients at. They trust the proxy, and it signs for them, so run it on their " +
			"machine.",
		"open": "--endpoints are miners of an open proof-of-work network, of which one is enough. With " +
			"authentication enabled, they must be its founders.",
		"operator-key": "File with an operator's private key, which enables etcdctl member add, remove and update. " +
			"The members must list its public key in --operator-keys.",
		"log-level":                      "Lowest level to log: debug, info, warn or error.",
		"watch-progress-notify-interval": "Time between two progress notifications to a watcher without events.",
	}
}

// Run serves until a signal.
func (c *ProxyCommand) Run(to *terminal.Output) error {
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	if c.WatchProgressNotifyInterval <= 0 {
		return terminal.Wrong("watch-progress-notify-interval", c.WatchProgressNotifyInterval, "expected more than 0, "+
			"such as 5s")
	}
	journal := telemetry.NewJournal("proxy", telemetry.Outlet{To: to.Err, Format: telemetry.Text, Level: level})
	o := bftproxy.Options{Log: journal.Log(), Progress: c.WatchProgressNotifyInterval, Open: c.Open}
	for _, e := range c.Endpoints {
		o.Endpoints = append(o.Endpoints, strings.TrimPrefix(strings.TrimPrefix(e, "http://"), "https://"))
	}
	if o.TLS, err = c.TLS(); err != nil {
		return err
	}
	if c.OperatorKey != "" {
		if o.Operator, err = signing.Load(c.OperatorKey); err != nil {
			return terminal.Wrong("operator-key", c.OperatorKey, "%v", err)
		}
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	if err := c.checkEndpoints(ctx); err != nil {
		return err
	}
	p, err := bftproxy.New(ctx, o)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return errors.Join(terminal.Wrong("listen", c.Listen, "%v", err), p.Close())
	}
	s := grpcserver.New(grpcserver.Options{MaxRequestBytes: maxRequestBytes, PingMin: pingMin})
	p.Register(s)
	context.AfterFunc(ctx, s.Stop)
	fmt.Fprintf(to.Out, "Serving the etcd API at %s. What %d of %d members answer alike is passed on.\n",
		l.Addr(), p.Enough(), len(c.Endpoints))
	return errors.Join(s.Serve(fdlimit.Clients(l, o.Log)), p.Close())
}

// checkEndpoints uses --user to check that --endpoints are all members, which the proxy cannot do by itself when
// authentication is enabled. The proxy's clients log in as themselves.
func (c *ProxyCommand) checkEndpoints(ctx context.Context) error {
	if name, _, err := c.Login(); name == "" || c.Open {
		return err
	}
	client, err := c.Members(ctx, c.Endpoints)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("read the member list: %w", c.Explain(c.Endpoints, err))
	}
	if len(list.Members) != len(c.Endpoints) {
		return fmt.Errorf("the cluster has %d members, and %d were named: name one address of each",
			len(list.Members), len(c.Endpoints))
	}
	return nil
}

const (
	// maxRequestBytes bounds a request, in bytes: members have tighter limits of their own.
	maxRequestBytes = 64 << 20
	// listTimeout bounds the linearizable read of the member list, which never ends without a quorum.
	listTimeout = 15 * time.Second
	// pingMin is the shortest interval between a client's keepalive pings, as at a member.
	pingMin = 5 * time.Second
)
