package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/cluster"
	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/report"
	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/clustertest/workload"
	"althing/internal/tlsconfig"
)

// A local is a test whose nodes run in the sandbox.
type local struct {
	*session
	paths   testfile.Paths
	cluster *cluster.Cluster
	served  []int // the nodes that clients connect to
	logs    []*cluster.Log
}

// Local starts the nodes of a test, runs it, and kills them. It must be called in the runner of package sandbox. The
// results go to dir. If ctx ends during the workload, the run is returned as far as it got.
func Local(ctx context.Context, t *testfile.Test, paths testfile.Paths, dir string, progress io.Writer) (
	*report.Run, error) {
	nodes, err := t.Nodes(paths)
	if err != nil {
		return nil, err
	}
	l, logDir := &local{paths: paths}, filepath.Join(dir, report.LogDir)
	if err := os.MkdirAll(logDir, 0o777); err != nil {
		return nil, err
	}
	if l.session, err = newSession(t, dir, progress); err != nil {
		return nil, err
	}
	if l.cluster, err = cluster.New(nodes, paths, logDir); err != nil {
		return nil, err
	}
	l.cluster.Exited = l.exited
	for i, n := range nodes {
		if n.Group == t.Client.Group {
			l.served = append(l.served, i)
		}
	}
	err = l.execute(ctx)
	l.cluster.Close()
	for _, log := range l.logs {
		log.Close()
	}
	if err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		l.doubt("the test was interrupted")
	}
	return l.close()
}

func (l *local) execute(ctx context.Context) error {
	t, c := l.run.Test, l.cluster
	if slices.ContainsFunc(t.Faults, func(f testfile.Fault) bool {
		return f.Type == testfile.Partition || f.Type == testfile.Loss
	}) { // A kernel without packet filters must be noticed now.
		if err := errors.Join(c.Drop([]sandbox.Drop{{From: 0, To: 1, Percent: 50}}), c.Drop(nil)); err != nil {
			return err
		}
	}
	if err := c.Boot(ctx, l.printf); err != nil {
		return err
	}
	var configs []*client.Config
	for i := range *t.Client.Count {
		config, err := l.configure(i%len(l.served), *t.Client.Pin)
		if err == nil && t.Client.Type == testfile.Adapter {
			err = l.prepareAdapter(config, i)
		}
		if err != nil {
			return err
		}
		configs = append(configs, config)
	}
	l.clients = workload.New(t, configs, client.Open, l.recorder)
	defer l.clients.Close()
	if err := l.clients.Prepare(ctx, t.Recovery.Duration, c.Crashed, l.printf); err != nil {
		return l.withLogs(err)
	}
	if err := l.work(ctx, l.inject); err != nil || ctx.Err() != nil {
		return err
	}
	for i := range c.Nodes {
		c.Start(i)
	}
	return l.finish(ctx, func(i int) bool { return *t.Client.Pin && !c.Running(l.served[i%len(l.served)]) })
}

// configure returns the configuration of a client of one of the served nodes. A pinned one shares its network.
func (l *local) configure(own int, pinned bool) (*client.Config, error) {
	node := l.served[own]
	config := &client.Config{Client: l.cluster.Nodes[node].Client, Workload: l.run.Test.Workload.Type,
		Prefix: "althing-test/", Table: "althing_test", InNetwork: func(f func() error) error { return f() }}
	for _, i := range slices.Concat(l.served[own:], l.served[:own]) {
		n := &l.cluster.Nodes[i]
		config.Nodes = append(config.Nodes, client.Node{Name: n.Name, Address: n.Address,
			Endpoint: net.JoinHostPort(n.Address, strconv.Itoa(config.Port))})
	}
	if pinned {
		config.Dial, config.InNetwork = l.cluster.Network.Nodes[node].Dial, l.cluster.Network.Nodes[node].InNetwork
	}
	var err error
	if config.TLS, err = (&tlsconfig.Files{CA: config.CACert, Cert: config.Cert,
		Key: config.Key}).Client(); err != nil {
		return nil, fmt.Errorf("the certificates of the client: %w", err)
	}
	return config, nil
}

// prepareAdapter gives a client a directory with its files, and a log.
func (l *local) prepareAdapter(config *client.Config, index int) error {
	name := fmt.Sprint("client", index)
	log, err := cluster.CreateLog(filepath.Join(l.run.Dir, report.LogDir, name+".log"))
	if err != nil {
		return err
	}
	l.logs, config.Log, config.Dir = append(l.logs, log), log, filepath.Join(l.paths.Data, name)
	return cluster.WriteFiles(config.Dir, config.Files, nil)
}

// withLogs adds the ends of the relevant logs to the error of a client that was never served.
func (l *local) withLogs(err error) error {
	e, ok := errors.AsType[*workload.NotServed](err)
	if !ok {
		return err
	}
	err = fmt.Errorf("%w\n%s", err, l.cluster.LogEnding(l.served[e.Client%len(l.served)]))
	if len(l.logs) > 0 {
		err = fmt.Errorf("%w\n%s", err, l.logs[e.Client].Ending())
	}
	return err
}

func (l *local) exited(node int, how string) {
	l.mu.Lock()
	started := l.started
	l.mu.Unlock()
	if started { // Before that, it is an error.
		l.note("%s ended by itself at %s (%s).", l.cluster.Nodes[node].Name, report.Clock(l.recorder.Now()), how)
	}
}

func (l *local) inject(ctx context.Context) []nemesis.Injection {
	t := l.run.Test
	n := nemesis.Nemesis{Test: t, Cluster: l.cluster, IsPrimary: l.isPrimary, Now: l.recorder.Now,
		Announce: func(in *nemesis.Injection, start bool) {
			if start {
				l.recorder.Mark("start-"+in.Type, in.Description)
				l.printf("%s: %s", in.Type, in.Description)
			} else {
				l.recorder.Mark("stop-"+in.Type, "")
				l.printf("%s: ended", in.Type)
			}
		},
		Problem: func(fault int, undoing bool, err error) {
			which := fmt.Sprintf("%d (%s)", fault+1, t.Faults[fault].Type)
			if l.note("Fault %s failed at %s: %v.", which, report.Clock(l.recorder.Now()), err); undoing {
				l.doubt("fault %s could not be undone", which)
			}
		}}
	done := n.Run(ctx)
	for i, f := range t.Faults {
		if ctx.Err() == nil && !slices.ContainsFunc(done, func(in nemesis.Injection) bool { return in.Fault == i }) {
			l.doubt("fault %d (%s) never succeeded", i+1, f.Type)
		}
	}
	return done
}

func (l *local) isPrimary(ctx context.Context, node int) bool {
	if command := l.cluster.Nodes[node].Primary; command != "" {
		return l.cluster.Probe(ctx, node, command) == nil
	}
	own := slices.Index(l.served, node)
	if own < 0 {
		return false
	}
	config, err := l.configure(own, true)
	return err == nil && client.IsPrimary(ctx, config)
}
