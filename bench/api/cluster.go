// Package api measures servers of the etcd API from outside: three processes
// on loopback, or four where members may lie, all durable, and one client
// process with the official client. Servers are run with their defaults, on
// files of their own, by the same flags, for Althing's are called as etcd's.
package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/bench/child"
	"althing/internal/signing"
)

const (
	// patience bounds the wait for a cluster to be led, and grace for a member
	// to end by itself.
	patience = 30 * time.Second
	grace    = 10 * time.Second
	// look is how often a cluster is asked meanwhile.
	look = 100 * time.Millisecond
)

// A Server is a program that serves the etcd API.
type Server struct {
	Name string
	Path string
	Args []string // before those that both servers know

	Members  int      // 3 if 0
	Signs    bool     // each member needs a key, and the public keys of all
	Proxy    []string // arguments that start a proxy, which clients ask instead of the members
	Each     bool     // clients sign each command
	Together bool     // clients sign once for the commands that wait

	Profiled bool // the members can serve profiles beside their metrics
}

// A Cluster is the members of a server.
type Cluster struct {
	name      string
	path      string // of the program
	members   []*child.Child
	args      [][]string // of each member
	log       *os.File
	endpoints []string
	id        uint64   // as answers are headed
	profiles  []string // addresses where the members serve profiles; none if nobody asks for them
}

// Start starts a cluster with its files in dir, and waits until it is led.
func Start(ctx context.Context, s Server, dir string) (*Cluster, error) {
	return open(ctx, s, dir, func(c *Cluster) error {
		_, err := c.Leader(ctx)
		return err
	})
}

// open starts a cluster, and waits until it is ready.
func open(ctx context.Context, s Server, dir string, ready func(*Cluster) error) (*Cluster, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("start %s: %w", s.Name, err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", s.Name, err)
	}
	c := &Cluster{name: s.Name, path: s.Path, log: log}
	err = c.start(ctx, s, dir)
	if err == nil {
		err = ready(c)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", s.Name, err), c.Stop())
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context, s Server, dir string) error {
	members := cmp.Or(s.Members, 3)
	ports, err := child.FreeAddrs(3*members + 1)
	if err != nil {
		return fmt.Errorf("find free ports: %w", err)
	}
	url := func(i int) string { return "http://" + ports[i] }
	var founders []string
	for i := range members {
		founders = append(founders, fmt.Sprintf("m%d=%s", i, url(members+i)))
	}
	common := s.Args
	if s.Signs {
		all, err := createKeys(dir, members)
		if err != nil {
			return fmt.Errorf("create the members' keys: %w", err)
		}
		common = append(common[:len(common):len(common)], "--member-keys", all)
	}
	metrics := func(int) string { return "http://127.0.0.1:0" }
	if s.Profiled {
		c.profiles = ports[2*members+1:]
		metrics = func(i int) string { return "http://" + c.profiles[i] }
		common = append(common[:len(common):len(common)], "--enable-pprof")
	}
	for i := range members {
		name := fmt.Sprintf("m%d", i)
		args := append(common[:len(common):len(common)],
			"--name", name, "--data-dir", filepath.Join(dir, name),
			"--listen-client-urls", url(i), "--advertise-client-urls", url(i),
			"--listen-peer-urls", url(members+i), "--initial-advertise-peer-urls", url(members+i),
			"--listen-metrics-urls", metrics(i),
			"--initial-cluster", strings.Join(founders, ","), "--initial-cluster-token", "bench",
			"--initial-cluster-state", "new", "--log-level", "warn")
		m, err := child.Start(ctx, c.log, s.Path, args...)
		if err != nil {
			return err
		}
		c.members, c.args = append(c.members, m), append(c.args, args)
		c.endpoints = append(c.endpoints, ports[i])
	}
	if len(s.Proxy) == 0 {
		return nil
	}
	at := ports[2*members]
	args := append(s.Proxy[:len(s.Proxy):len(s.Proxy)],
		"--endpoints", strings.Join(c.endpoints, ","), "--listen", at, "--log-level", "warn")
	p, err := child.Start(ctx, c.log, s.Path, args...)
	if err != nil {
		return err
	}
	c.members, c.endpoints = append(c.members, p), []string{at}
	return nil
}

// createKeys creates a key for each member where it looks for it, and returns the public ones as the
// members are told them.
func createKeys(dir string, members int) (string, error) {
	var all []string
	for i := range members {
		name := fmt.Sprintf("m%d", i)
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			return "", err
		}
		k, err := signing.Create(filepath.Join(dir, name, "signing.key"))
		if err != nil {
			return "", err
		}
		all = append(all, name+"="+k.String())
	}
	return strings.Join(all, ","), nil
}

// PIDs returns the processes of the members, and of the proxy.
func (c *Cluster) PIDs() (pids []int) {
	for _, m := range c.members {
		pids = append(pids, m.PID())
	}
	return pids
}

// Leader waits until all members know the same leader, and returns its
// endpoint.
func (c *Cluster) Leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: c.endpoints, Logger: zap.NewNop(), Context: ctx})
	if err != nil {
		return "", err
	}
	defer client.Close()
	for {
		endpoint, err := c.ask(ctx, client)
		if err == nil {
			return endpoint, nil
		}
		select {
		case <-time.After(look):
		case <-ctx.Done():
			return "", c.told(fmt.Errorf("no leader after %v: %w", patience, err))
		}
	}
}

func (c *Cluster) ask(ctx context.Context, client *clientv3.Client) (endpoint string, err error) {
	leaders := make(map[uint64]bool)
	for _, e := range c.endpoints {
		one, cancel := context.WithTimeout(ctx, time.Second)
		s, err := client.Status(one, e)
		cancel()
		if err != nil {
			return "", err
		}
		leaders[s.Leader] = true
		if s.Leader == s.Header.MemberId {
			endpoint = e
		}
	}
	if len(leaders) != 1 || endpoint == "" {
		return "", errors.New("members do not agree who leads")
	}
	return endpoint, nil
}

// told adds the last that members wrote to their log to an error.
func (c *Cluster) told(err error) error {
	const last = 2000
	b, e := os.ReadFile(c.log.Name())
	if e != nil {
		return errors.Join(err, e)
	}
	return fmt.Errorf("%w: %s", err, b[max(0, len(b)-last):])
}

// Stop ends the members.
func (c *Cluster) Stop() (err error) {
	for _, m := range c.members {
		err = errors.Join(err, m.Interrupt(grace))
	}
	return errors.Join(err, c.log.Close())
}
