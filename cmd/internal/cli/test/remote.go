package test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"althing/cmd/internal/clustertest"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/clustertest/workload"
	"althing/internal/terminal"
)

var clientTypes = map[string]string{"redis": testfile.Redis, "rediss": testfile.Redis, "postgres": testfile.Postgres,
	"postgresql": testfile.Postgres}

func clientType(endpoint string) string {
	if scheme, _, isURL := strings.Cut(endpoint, "://"); isURL {
		return cmp.Or(clientTypes[scheme], testfile.Etcd)
	}
	return testfile.Etcd
}

// runRemote tests a running cluster.
func (c *Command) runRemote(to *terminal.Output) (err error) {
	settings := testfile.Client{Type: clientType(c.Endpoints[0]), Reads: c.Reads, Isolation: c.Isolation}
	for _, endpoint := range c.Endpoints {
		if endpoint == "" || clientType(endpoint) != settings.Type {
			return terminal.Usage(errors.New("--endpoints: expected URLs of one kind: etcd, Redis or PostgreSQL"))
		}
	}
	switch postgres := settings.Type == testfile.Postgres; {
	case len(c.Set) > 0:
		return terminal.Usage(errors.New("--set needs a file"))
	case c.Reads != "" && settings.Type != testfile.Etcd:
		return terminal.Wrong("reads", c.Reads, "applies only to etcd and Althing")
	case c.Isolation != "" && !postgres:
		return terminal.Wrong("isolation", c.Isolation, "applies only to PostgreSQL")
	case c.Prefix != "" && postgres:
		return terminal.Wrong("prefix", c.Prefix, "does not apply to PostgreSQL, where the test creates a table")
	}
	target := clustertest.Target{Endpoints: c.Endpoints, Prefix: cmp.Or(c.Prefix, defaultPrefix), KeepData: c.KeepData}
	if c.User == "" && settings.Type != testfile.Etcd { // The URL has the user, or there is a default one.
		settings.Password = c.Password
	} else if settings.User, settings.Password, err = c.Login(); err != nil {
		return err
	}
	if target.TLS, err = c.TLS(); err != nil {
		return err
	}
	t, err := testfile.Remote(settings, len(c.Endpoints), c.overrides())
	if err != nil {
		return terminal.Usage(err)
	}
	dir, finish, err := c.prepare(t)
	if err != nil {
		return err
	}
	defer finish()
	ctx, stop := terminal.InterruptedWith(terminal.ExitUnknown)
	defer stop()
	run, err := clustertest.Remote(ctx, t, target, dir, to.Err)
	if _, ok := errors.AsType[*workload.NotServed](err); ok && len(c.Endpoints) > 1 {
		err = fmt.Errorf("%w: all of --endpoints must be up when the test starts", err)
	}
	if err != nil {
		return invalid(err)
	}
	return c.conclude(to, run)
}
