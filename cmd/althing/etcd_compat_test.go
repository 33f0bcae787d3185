package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"althing/cmd/internal/cli/serve"
	"althing/internal/freeport"
	"althing/internal/terminal"
)

func TestNamedEtcd(t *testing.T) {
	var out, e bytes.Buffer
	if code := runAs("etcd", []string{"--version"}, terminal.Output{Out: &out, Err: &e}); code != exitOK ||
		!strings.HasPrefix(out.String(), "etcd Version: 3.") {
		t.Errorf("exit %d, %q, %q", code, out.String(), e.String())
	}
	if code := runAs("etcd", []string{"gateway", "start"}, terminal.Output{Out: &out, Err: &e}); code != exitUsage ||
		!strings.Contains(e.String(), "HAProxy") {
		t.Errorf("exit %d, %q", code, e.String())
	}
	client, peer := freeport.Addr(t), freeport.Addr(t)
	dir := t.TempDir()
	p := launchAs(t, "etcd", "-data-dir", dir, "-listen-client-urls", "http://"+client, "-advertise-client-urls",
		"http://"+client, "-listen-peer-urls", "http://"+peer, "-initial-advertise-peer-urls", "http://"+peer,
		"-initial-cluster", "default=http://"+peer, "-pre-vote", "-max-wals=3")
	p.await(t, "ready to serve client requests", 1)
	p.await(t, `"no effect here: --max-wals, --pre-vote`[1:], 1)
	c := dial(t, client)
	put(t, c, "k", "v")
	holds(t, c, "k", "v")
	if code := p.stop(t, os.Interrupt); code != exitOK {
		t.Errorf("exit %d", code)
	}
}

// TestMetricsPortTaken: a second member on a host starts, although the first has the default port for
// metrics. A port that somebody chose has to be free.
func TestMetricsPortTaken(t *testing.T) {
	taken := freeport.Addr(t)
	first := launch(t, serveAt(t, "--listen-metrics-urls=http://"+taken)...)
	first.await(t, "ready to serve client requests", 1)
	args := serveAt(t, "--listen-metrics-urls=http://"+taken)
	if code, _, err := command(args...); code != exitBad || !strings.Contains(err, "another program is listening") {
		t.Errorf("exit %d, %q", code, err)
	}
	s, err := serve.Parse(args[1:])
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Config()
	if err != nil {
		t.Fatal(err)
	}
	p.DefaultMetrics = true // as if this port were the default, which this test must not count on
	m, err := p.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
}

// serveAt returns a command line for a member of its own at free ports.
func serveAt(t *testing.T, args ...string) []string {
	return append([]string{"serve", "--data-dir=" + t.TempDir(), "--listen-client-urls=http://" + freeport.Addr(t),
		"--listen-peer-urls=http://" + freeport.Addr(t)}, args...)
}
