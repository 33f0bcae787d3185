package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/bench/child"
)

// A starter starts the processes of a system, and returns where clients ask them.
type starter func(ctx context.Context, log *os.File, dir string) ([]*child.Child, []string, error)

func (o *Options) relays(ctx context.Context, log *os.File, dir string) (all []*child.Child, addrs []string,
	err error) {
	ports, err := child.FreeAddrs(2 * nodes)
	if err != nil {
		return nil, nil, err
	}
	for i := range nodes {
		p, err := json.Marshal(Place{i + 1, filepath.Join(dir, fmt.Sprint(i)), ports[:nodes], ports[nodes:]})
		if err != nil {
			return all, nil, err
		}
		c, err := child.Start(ctx, log, o.Self[0], append(o.Self[1:], string(p))...)
		if err != nil {
			return all, nil, err
		}
		all = append(all, c)
	}
	return all, ports[nodes:], nil
}

func (o *Options) members(ctx context.Context, log *os.File, dir string) ([]*child.Child, []string, error) {
	return o.cluster(ctx, log, dir, nodes)
}

// cluster starts so many members.
func (o *Options) cluster(ctx context.Context, log *os.File, dir string, nodes int) (all []*child.Child, addrs []string,
	err error) {
	ports, err := child.FreeAddrs(4 * nodes)
	if err != nil {
		return nil, nil, err
	}
	o.started, o.clients = nil, nil
	var founders []string
	for i := range nodes {
		founders = append(founders, fmt.Sprintf("m%d=http://%s", i, ports[i]))
	}
	for i := range nodes {
		args := append(member(i, dir, ports[i], ports[nodes+i], ports[2*nodes+i]),
			"--initial-cluster="+strings.Join(founders, ","))
		if o.Profile != "" {
			o.profiles = append(o.profiles, ports[3*nodes+i])
			args = append(args, "--enable-pprof", "--listen-metrics-urls=http://"+ports[3*nodes+i])
		}
		o.started, o.clients = append(o.started, append(args, o.Args...)), append(o.clients, ports[nodes+i])
		c, err := o.start(ctx, log, o.started[i])
		if err != nil {
			return all, nil, err
		}
		all = append(all, c)
	}
	return all, ports[2*nodes : 3*nodes], nil
}

// start starts a member.
func (o *Options) start(ctx context.Context, log *os.File, args []string) (*child.Child, error) {
	return child.Start(ctx, log, "env", slices.Concat(o.env, []string{o.Althing}, args)...)
}

// member returns the arguments that start a member.
func member(i int, dir, peer, client, redis string) []string {
	return []string{"serve", "--protocol=dynamo", fmt.Sprintf("--name=m%d", i),
		"--data-dir=" + filepath.Join(dir, fmt.Sprint(i)), "--listen-peer-urls=http://" + peer,
		"--listen-client-urls=http://" + client, "--listen-redis-urls=redis://" + redis, "--listen-metrics-urls=",
		"--log-level=warn"}
}

func (o *Options) redis(ctx context.Context, log *os.File, dir string) (all []*child.Child, addrs []string, err error) {
	ports, err := child.FreeAddrs(1)
	if err != nil {
		return nil, nil, err
	}
	_, port, err := net.SplitHostPort(ports[0])
	if err != nil {
		return nil, nil, err
	}
	c, err := child.Start(ctx, log, o.Redis, "--bind", "127.0.0.1", "--port", port, "--dir", dir, "--appendonly", "yes",
		"--appendfsync", "always", "--save", "")
	if err != nil {
		return nil, nil, err
	}
	return []*child.Child{c}, ports, nil
}
