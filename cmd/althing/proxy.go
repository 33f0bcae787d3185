package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"althing/internal/terminal"
	"althing/server/front"
	"althing/server/keys"
	"althing/server/proxy"
	"althing/server/telemetry"
)

type proxyCommand struct {
	Endpoints []string `required:"" placeholder:"HOST:PORT"`
	Listen    string   `default:"127.0.0.1:2379" placeholder:"HOST:PORT"`
	tlsFlags
	// OperatorKey signs for changes of the members.
	OperatorKey string `placeholder:"FILE"`
	LogLevel    string `enum:"debug,info,warn,error" default:"info"`

	WatchProgressNotifyInterval time.Duration `default:"10m"`
}

// Run serves until a signal.
func (c *proxyCommand) Run(to *terminal.Output) error {
	level, err := telemetry.ParseLevel(c.LogLevel)
	if err != nil {
		return err
	}
	if c.WatchProgressNotifyInterval <= 0 {
		return terminal.Wrong("watch-progress-notify-interval", c.WatchProgressNotifyInterval, "expected more than 0, "+
			"such as 5s")
	}
	journal := telemetry.NewJournal("proxy", telemetry.Outlet{To: to.Err, Format: telemetry.Text, Level: level})
	o := proxy.Options{Endpoints: c.Endpoints, Log: journal.Log(), Progress: c.WatchProgressNotifyInterval}
	if o.TLS, err = c.tls(); err != nil {
		return err
	}
	if c.OperatorKey != "" {
		if o.Operator, err = keys.Load(c.OperatorKey); err != nil {
			return terminal.Wrong("operator-key", c.OperatorKey, "%v", err)
		}
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	p, err := proxy.New(ctx, o)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return errors.Join(terminal.Wrong("listen", c.Listen, "%v", err), p.Close())
	}
	s := front.New(front.Options{MaxRequestBytes: maxProxied, PingMin: pingMin})
	p.Register(s)
	context.AfterFunc(ctx, s.Stop)
	fmt.Fprintf(to.Out, "Serving the etcd API at %s. What %d of %d members answer alike is passed on.\n",
		l.Addr(), p.Enough(), len(c.Endpoints))
	return errors.Join(s.Serve(l), p.Close())
}

const (
	// maxProxied bounds a request, in bytes: members have tighter limits of their own.
	maxProxied = 64 << 20
	// pingMin is how often a client may ask whether the proxy lives, as it may ask a member.
	pingMin = 5 * time.Second
)
