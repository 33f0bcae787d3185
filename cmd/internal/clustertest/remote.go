package clustertest

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/report"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/clustertest/workload"
)

const (
	// connectPatience is how long a running cluster may take to serve all clients.
	connectPatience = 10 * time.Second
	// cleanTimeout bounds the deletion of the test's data.
	cleanTimeout = 30 * time.Second
)

// A Target is a cluster that is already running.
type Target struct {
	Endpoints []string
	TLS       *tls.Config
	Prefix    string // The keys of a run are below a random name under it.
	KeepData  bool
}

// Remote runs a workload on a running cluster, and injects nothing. If ctx ends, the workload stops early, and the end
// state is still read.
func Remote(ctx context.Context, t *testfile.Test, target Target, dir string, progress io.Writer) (*report.Run, error) {
	s, err := newSession(t, dir, progress)
	if err != nil {
		return nil, err
	}
	var nodes []client.Node
	for _, endpoint := range target.Endpoints {
		name := endpoint
		if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
			name = u.Host // without a password
		}
		nodes = append(nodes, client.Node{Name: name, Endpoint: endpoint})
	}
	id := strings.ToLower(rand.Text()[:8])
	var configs []*client.Config
	for i := range *t.Client.Count {
		own := i % len(nodes)
		configs = append(configs, &client.Config{Client: t.Client, Workload: t.Workload.Type, TLS: target.TLS,
			Prefix: target.Prefix + id + "/", Table: "althing_test_" + id, Nodes: slices.Concat(nodes[own:],
				nodes[:own])})
	}
	place := "below the prefix " + configs[0].Prefix
	if t.Client.Type == testfile.Postgres {
		place = "in the table " + configs[0].Table
	}
	s.printf("the test's data is %s", place)
	s.clients = workload.New(t, configs, client.Open, s.recorder)
	defer s.clients.Close()
	err = s.clients.Prepare(ctx, connectPatience, func() error { return nil }, s.printf)
	if err == nil {
		err = s.work(ctx, func(context.Context) []nemesis.Injection { return nil })
	}
	if err == nil {
		err = s.finish(context.WithoutCancel(ctx), func(int) bool { return false })
	}
	if !target.KeepData && s.clients.Connected() {
		cleaning, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		if err := s.clients.Clean(cleaning); err != nil {
			s.note("The test's data %s could not be deleted: %v.", place, err)
		}
	}
	if err != nil {
		return nil, err
	}
	return s.close()
}
