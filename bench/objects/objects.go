// Package objects measures the store that always takes writes, beside what no such store can beat, and beside Redis.
package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"althing/bench/child"
	"althing/bench/result"
)

// Part is what rows of this package are of.
const Part = "writes of 100 B, three processes with W=2 of N=3, durable"

// Names of the systems.
const (
	Floor   = "floor, PUT"
	Althing = "althing, PUT"
	Sets    = "althing, SET"
	Redis   = "Redis, one process, SET"
)

// Crowds are numbers of connections that ask again as soon as they have an answer.
var Crowds = []int{1, 64, 512}

// Crowd names the load of so many connections.
func Crowd(conns int) string { return fmt.Sprintf("%d connections", conns) }

// HalfLoad is half of the floor's highest rate, for all alike.
const HalfLoad = "half of the floor's highest rate"

// pacers is how many connections share a fixed load.
const pacers = 256

// Options say what is measured, and where.
type Options struct {
	Loads *regexp.Regexp // of Stored: only the steps whose first load matches; nil: all

	Self    []string // runs a relay of this program
	Althing string   // the program
	Redis   string   // the program; empty: left out
	Dir     string
	Warm    time.Duration
	Measure time.Duration
	Profile string // a directory for CPU profiles of Althing's members; none if empty

	Systems []string // only those whose names begin so; none: all
	Args    []string // more flags for Althing

	env      []string   // more variables for Althing
	started  [][]string // how each member was started
	clients  []string   // where they serve HTTP
	profiles []string   // where they serve profiles
}

const (
	patience = 30 * time.Second
	grace    = 5 * time.Second
	nodes    = 3
)

// Measure takes all systems in turns.
func Measure(ctx context.Context, o Options) (rows []result.Row, err error) {
	dir, err := os.MkdirTemp(o.Dir, "objects-")
	if err != nil {
		return nil, fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	half := 0.0
	puts := func(ctx context.Context, log *os.File, dir string) (all []*child.Child, addrs []string, err error) {
		all, _, err = o.members(ctx, log, dir)
		return all, o.clients, err
	}
	for _, s := range []struct {
		name  string
		ask   asker
		start starter
	}{{Floor, putter(), o.relays}, {Althing, putter(), puts}, {Sets, set, o.members}, {Redis, set, o.redis}} {
		named := func(name string) bool { return strings.HasPrefix(s.name, name) }
		if s.name == Redis && o.Redis == "" || len(o.Systems) > 0 && !slices.ContainsFunc(o.Systems, named) {
			continue
		}
		own := filepath.Join(dir, strings.ReplaceAll(s.name, " ", "-"))
		got, failed := o.system(ctx, s.name, own, s.ask, s.start, &half)
		rows, err = append(rows, got...), errors.Join(err, failed)
		if ctx.Err() != nil {
			break
		}
	}
	return rows, err
}

// A starter starts the processes of a system, and returns where clients ask them.
type starter func(ctx context.Context, log *os.File, dir string) ([]*child.Child, []string, error)

func (o *Options) system(
	ctx context.Context, name, dir string, ask asker, start starter, half *float64,
) (rows []result.Row, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	o.profiles = nil
	children, addrs, err := start(ctx, log, dir)
	defer func() {
		for _, c := range children {
			_ = c.Interrupt(grace) // its files go next
		}
		if err != nil {
			said, _ := os.ReadFile(log.Name())
			err = fmt.Errorf("%s: %w: %s", name, err, said[max(0, len(said)-1000):])
		}
	}()
	if err == nil {
		err = ready(ctx, ask, addrs)
	}
	if err != nil {
		return nil, err
	}
	if _, _, err := bear(ask, addrs, pacers, 0, o.Warm); err != nil {
		return nil, err
	}
	highest := 0.0
	for _, n := range Crowds {
		row, err := o.row(ctx, children, name, Crowd(n), ask, addrs, n, 0)
		if err != nil {
			return rows, err
		}
		highest, rows = max(highest, row.PerSecond), append(rows, row)
	}
	if name == Floor {
		*half = highest / 2
	}
	row, err := o.row(ctx, children, name, HalfLoad, ask, addrs, pacers, *half)
	return append(rows, row), err
}

func (o *Options) row(
	ctx context.Context, children []*child.Child, name, load string, ask asker, addrs []string, conns int, rate float64,
) (result.Row, error) {
	profiled := make(chan error, 1)
	go func() { profiled <- child.Profile(ctx, o.profiles, o.Measure, o.Profile, name+"-"+load) }()
	before := spent(children)
	perSecond, took, err := bear(ask, addrs, conns, rate, o.Measure)
	if err = errors.Join(err, <-profiled); err != nil {
		return result.Row{Part: Part, System: name, Load: load}, err
	}
	at := func(part int) float64 { return float64(took[len(took)*part/100].Nanoseconds()) / 1000 }
	row := result.Row{Part: Part, System: name, Load: load, PerSecond: perSecond, P50: at(50), P99: at(99),
		CPU: float64((spent(children) - before).Microseconds()) / float64(len(took))}
	for _, c := range children {
		if bytes, err := c.PeakMemory(); err == nil {
			row.Memory = max(row.Memory, float64(bytes)/(1<<20))
		}
	}
	return row, nil
}

func spent(children []*child.Child) (sum time.Duration) {
	for _, c := range children {
		t, _ := c.CPU() // of one that has ended: nothing
		sum += t
	}
	return sum
}

// ready waits until each server takes a write.
func ready(ctx context.Context, ask asker, addrs []string) error {
	for end := time.Now().Add(patience); ; {
		var err error
		for i := range addrs {
			_, _, failed := bear(ask, addrs[i:i+1], 1, 0, time.Millisecond)
			err = errors.Join(err, failed)
		}
		if err == nil || time.Now().After(end) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// free finds ports that nobody listens on now.
func free(n int) (addrs []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // held until all are found, so that none is found twice
		addrs = append(addrs, l.Addr().String())
	}
	return addrs, nil
}

func (o *Options) relays(ctx context.Context, log *os.File, dir string) (all []*child.Child, addrs []string,
	err error) {
	ports, err := free(2 * nodes)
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

func (o *Options) members(ctx context.Context, log *os.File, dir string) (all []*child.Child, addrs []string,
	err error) {
	ports, err := free(4 * nodes)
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
	ports, err := free(1)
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
