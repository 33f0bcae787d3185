package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/internal/terminal"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/protocol/raft"
	"althing/server/member"
	"althing/server/telemetry"
)

const (
	clusterFile   = "cluster.json"
	clusterFormat = 1
	defaultNodes  = 3
	maxNodes      = 15 // more members on one machine show nothing new
	// portStep lies between the client ports of two members. A member's peer
	// and metrics ports are the next two after its client port.
	portStep = 10
	// maxPortTries bounds the search for free ports.
	maxPortTries = 100
	// readyTimeout is when a cluster that is not ready is said to be late.
	readyTimeout = 30 * time.Second
)

type upCommand struct {
	Nodes     int    `placeholder:"N"`
	Ranges    int    `placeholder:"N"`
	Data      string `default:"althing.data" placeholder:"DIR"`
	Client    string `placeholder:"HOST:PORT"`
	Processes bool
	Protocol  string  `placeholder:"NAME"`
	Quorums   quorums `placeholder:"Q1,Q2"`
	Policies  string  `placeholder:"FILE"`

	InitialData string `placeholder:"FILE"`

	BlockTime     time.Duration `placeholder:"TIME"`
	Confirmations int           `placeholder:"N"`
	riskFlags

	LogLevel string `enum:"debug,info,warn,error" default:"info"`
}

// A cluster is the description that up keeps in the cluster's directory.
type cluster struct {
	Format  int         `json:"format"`
	Token   string      `json:"token"`
	Founded bool        `json:"founded"` // all members have been started
	Members []placement `json:"members"`
	// Protocol is what they speak; "" is raft.
	Protocol string  `json:"protocol,omitempty"`
	Quorums  quorums `json:"quorums,omitempty"`
	// BlockTime and Confirmations are those of serve, where members seal blocks.
	BlockTime     time.Duration `json:"blockTime,omitempty"` // in nanoseconds
	Confirmations int           `json:"confirmations,omitempty"`
	// Keys are the public keys of the members, where they sign: NAME=KEY.
	Keys []string `json:"keys,omitempty"`
	// Operator is the public key of the one in operatorFile, who may change the members.
	Operator string `json:"operator,omitempty"`
}

func (c *cluster) protocol() string { return cmp.Or(c.Protocol, raft.Protocol.Name) }

// A placement has the addresses of a member on this machine.
type placement struct {
	Name    string `json:"name"`
	Client  string `json:"client"` // host:port, like the others
	Peer    string `json:"peer"`
	Metrics string `json:"metrics"`
	Redis   string `json:"redis,omitempty"` // if the protocol has that API
}

// Run runs the cluster until a signal.
func (u *upCommand) Run(to *terminal.Output) error {
	if err := u.check(); err != nil {
		return err
	}
	if err := directory("data", u.Data); err != nil {
		return err
	}
	c, err := u.cluster()
	if err == nil {
		err = checkRanges(u.Ranges, c.protocol())
	}
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	if u.Processes {
		return u.superviseAll(ctx, c, to)
	}
	return u.runAll(ctx, c, to)
}

func (u *upCommand) check() error {
	if u.Nodes < 0 || u.Nodes > maxNodes {
		return terminal.Wrong("nodes", u.Nodes, "expected from 1 to %d", maxNodes)
	}
	if err := checkRanges(u.Ranges, cmp.Or(u.Protocol, raft.Protocol.Name)); err != nil {
		return err
	}
	if u.Protocol != "" {
		if _, err := served(u.Protocol); err != nil {
			return err
		}
	}
	if u.Client == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(u.Client)
	if err != nil || host == "" {
		return terminal.Wrong("client", u.Client,
			"expected an address of this machine and a port, such as 127.0.0.1:2379")
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n > 0 && n > 1<<16-1-uint64(portStep*maxNodes) {
		return terminal.Wrong("client", u.Client, "expected a lower port: the other members use the ports above it")
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return terminal.Wrong("client", u.Client, "expected a specific address: the members use it to reach each other")
	}
	return nil
}

// cluster reads the cluster's description from the directory, or creates one.
func (u *upCommand) cluster() (*cluster, error) {
	name := filepath.Join(u.Data, clusterFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return u.layOut()
	}
	if err != nil {
		return nil, err
	}
	c := new(cluster)
	if err := json.Unmarshal(b, c); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if c.Format != clusterFormat || len(c.Members) == 0 || len(c.Members) > maxNodes {
		return nil, fmt.Errorf("read %s: expected format %d and 1 to %d members", name, clusterFormat, maxNodes)
	}
	if u.Nodes != 0 && u.Nodes != len(c.Members) {
		return nil, terminal.Wrong("nodes", u.Nodes,
			"%s holds a cluster of %d: use that number, or another --data", u.Data, len(c.Members))
	}
	if u.Client != "" && u.Client != c.Members[0].Client && !strings.HasSuffix(u.Client, ":0") {
		return nil, terminal.Wrong("client", u.Client,
			"%s holds a cluster at %s: use that address, or another --data", u.Data, c.Members[0].Client)
	}
	if u.Protocol != "" && u.Protocol != c.protocol() {
		return nil, terminal.Wrong("protocol", u.Protocol,
			"%s holds a cluster with protocol %s: use that one, or another --data", u.Data, c.protocol())
	}
	if u.BlockTime != 0 && u.BlockTime != c.BlockTime {
		return nil, terminal.Wrong("block-time", u.BlockTime, "%s holds a cluster with another block time: leave out "+
			"this flag, or use another --data", u.Data)
	}
	if err := u.choose(&u.Confirmations, u.Confirmations != 0, c.BlockTime != 0); err != nil {
		return nil, err
	}
	if u.Confirmations != 0 && c.BlockTime != 0 {
		c.Confirmations = u.Confirmations
	}
	if u.Quorums != nil && !slices.Equal(u.Quorums, c.Quorums) {
		return nil, terminal.Wrong("quorums", u.Quorums,
			"%s holds a cluster with other quorums: leave out this flag, or use another --data", u.Data)
	}
	if err := u.keepPolicies(false); err != nil {
		return nil, err
	}
	for _, m := range c.Members {
		own := filepath.Join(u.Data, m.Name, "member.json")
		if _, err := os.Stat(own); c.Founded && errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s is missing, and without its data %s could break promises made to the other "+
				"members: "+
				"bring the file back, or start a new cluster with another --data", own, m.Name)
		}
	}
	return c, nil
}

// layOut finds ports for a new cluster, and saves its description.
func (u *upCommand) layOut() (*cluster, error) {
	others, err := os.ReadDir(u.Data)
	if err != nil {
		return nil, err
	}
	if len(others) > 0 {
		return nil, terminal.Wrong("data", u.Data,
			"it contains %s but no cluster: use an empty directory", others[0].Name())
	}
	nodes, client := u.Nodes, u.Client
	if client == "" {
		client = "127.0.0.1:2379"
	}
	host, text, _ := net.SplitHostPort(client) // checked before
	port, _ := strconv.Atoi(text)
	c := &cluster{Format: clusterFormat, Protocol: u.Protocol, Quorums: u.Quorums}
	p, err := served(c.protocol())
	if err != nil {
		return nil, err
	}
	if nodes == 0 {
		nodes = max(defaultNodes, p.Facts.Replicas(1))
	}
	if _, err = c.Quorums.of(p, nodes); err != nil {
		return nil, err
	}
	if _, err = policed(p, u.Policies, nil, nil); err != nil {
		return nil, err
	}
	if _, err = founded(p, u.InitialData); err != nil {
		return nil, err
	}
	if err := u.blocks(&p); err != nil {
		return nil, err
	}
	c.BlockTime, c.Confirmations = u.BlockTime, u.Confirmations
	c.Token = "up-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	count := 3 // ports of a member
	if process.Keeps(p) {
		count++
	}
	if err := c.place(host, port, nodes, count); err != nil {
		return nil, err
	}
	if p.Facts.Faults == process.Byzantine {
		if err := c.makeKeys(u.Data); err != nil {
			return nil, err
		}
	}
	if err := u.keepPolicies(true); err != nil {
		return nil, err
	}
	return c, c.save(u.Data)
}

// operatorFile is the private key of whoever may change the members, in the directory of a cluster.
const operatorFile = "operator.key"

// ports listens on a port and those after it, count in all; on any if it is 0.
func ports(host string, port, count int) (ls []net.Listener, err error) {
	for i := range count {
		p := port
		if p != 0 {
			p += i
		}
		l, err := socket{}.listen("client", &url.URL{Host: net.JoinHostPort(host, strconv.Itoa(p))})
		if err != nil {
			return ls, err
		}
		ls = append(ls, l)
	}
	return ls, nil
}

func (c *cluster) save(dir string) error {
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return member.WriteFile(filepath.Join(dir, clusterFile), append(b, '\n'))
}

// serve returns the flags that the i-th member serves with.
func (u *upCommand) serve(c *cluster, i int) []string {
	m := &c.Members[i]
	var founders []string
	for _, o := range c.Members {
		founders = append(founders, o.Name+"=http://"+o.Peer)
	}
	dir := filepath.Join(u.Data, m.Name)
	flags := []string{
		"--name=" + m.Name, "--data-dir=" + dir, "--log-file=" + filepath.Join(dir, "log.jsonl"),
		"--listen-client-urls=http://" + m.Client, "--listen-peer-urls=http://" + m.Peer,
		"--listen-metrics-urls=http://" + m.Metrics, "--initial-cluster=" + strings.Join(founders, ","),
		"--initial-cluster-token=" + c.Token, "--log-level=" + u.LogLevel, "--log-format=text",
		"--protocol=" + c.protocol(),
	}
	if u.Ranges > 0 {
		flags = append(flags, fmt.Sprint("--ranges=", u.Ranges))
	}
	if m.Redis != "" {
		flags = append(flags, "--listen-redis-urls=redis://"+m.Redis)
	}
	if policies := filepath.Join(u.Data, policiesFile); isThere(policies) {
		flags = append(flags, "--policies="+policies)
	}
	if data := filepath.Join(u.Data, initialDataFile); isThere(data) {
		flags = append(flags, "--initial-data="+data)
	}
	if c.Quorums != nil {
		flags = append(flags, "--quorums="+c.Quorums.String())
	}
	if c.BlockTime != 0 {
		flags = append(flags, "--block-time="+c.BlockTime.String(), fmt.Sprintf("--confirmations=%d", c.Confirmations),
			fmt.Sprintf("--seal-cpu=%.4f", clusterCPU/float64(len(c.Members))))
	}
	if c.Keys != nil {
		flags = append(flags, "--member-keys="+strings.Join(c.Keys, ","))
		if c.Operator != "" {
			flags = append(flags, "--operator-keys="+c.Operator)
		}
	}
	return flags
}

// runAll runs all members in this process.
func (u *upCommand) runAll(ctx context.Context, c *cluster, to *terminal.Output) (err error) {
	plans := make([]*plan, len(c.Members))
	for i := range c.Members {
		s, err := parseServe(u.serve(c, i))
		if err != nil {
			return err
		}
		if plans[i], err = s.plan(); err != nil {
			return err
		}
	}
	level := new(slog.LevelVar)
	level.Set(plans[0].level)
	outlet := telemetry.Outlet{To: to.Err, Format: telemetry.Text, Level: level}
	failed := make(chan *running, len(plans))
	members, patients := make([]*inside, len(plans)), make(map[string]patient)
	for i, p := range plans {
		members[i] = newInside(p, outlet, failed)
		patients[p.config.Name] = members[i]
	}
	each := func(f func(i int) error) error {
		errs := make([]error, len(plans))
		var group sync.WaitGroup
		for i := range plans {
			group.Go(func() { errs[i] = f(i) })
		}
		group.Wait()
		return errors.Join(errs...)
	}
	defer func() {
		// Warnings about lost peers are useless while all members stop.
		level.Set(slog.LevelError)
		err = errors.Join(err, each(func(i int) error { return members[i].end() }))
	}()
	if err = each(func(i int) error { return members[i].start(ctx) }); err != nil {
		return err
	}
	if err := u.founded(c); err != nil {
		return err
	}
	link, err := servePage(ctx, c, patients)
	if err != nil {
		return err
	}
	u.tell(c, link, to)
	go u.awaitReady(ctx, c, to)
	select {
	case <-ctx.Done():
		fmt.Fprintln(to.Out, "Stopping. Press Ctrl-C again to exit immediately.")
		return nil
	case m := <-failed:
		return fmt.Errorf("member %s: %w", m.Name(), m.Err())
	}
}

// founded remembers that all members have been started.
func (u *upCommand) founded(c *cluster) error {
	if c.Founded {
		return nil
	}
	c.Founded = true
	return c.save(u.Data)
}

// tell prints the addresses, the files and how to try the cluster.
func (u *upCommand) tell(c *cluster, link string, to *terminal.Output) {
	dir := u.Data
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	var endpoints []string
	var b strings.Builder
	for _, m := range c.Members {
		endpoints = append(endpoints, m.Client)
		fmt.Fprintf(&b, "  %-4s http://%s   metrics http://%s/metrics   log %s\n", m.Name, m.Client, m.Metrics,
			filepath.Join(dir, m.Name, "log.jsonl"))
	}
	all := strings.Join(endpoints, ",")
	try := fmt.Sprintf("  etcdctl --endpoints %s put greeting hello\n  etcdctl --endpoints %s get greeting\n",
		all, all)
	switch p, _ := served(c.protocol()); {
	case u.Ranges > 0:
		try += fmt.Sprintf("  althing ranges --endpoints %s\n", all)
	case p.Facts.Seals:
		try = tryChain(c, all)
	case p.Name == pnyx.Protocol.Name:
		try = fmt.Sprintf("  althing tx submit --url http://%s set greeting hello\n"+
			"  althing tx get --url http://%s greeting\n"+
			"  # A backup, which etcdctl cannot make. Members are fixed; others begin with it by --initial-data:\n"+
			"  althing tx export --url http://%[1]s > data.jsonl\n",
			c.Members[0].Client, c.Members[1%len(c.Members)].Client)
	case p.Facts.Stores:
		first, last := c.Members[0], c.Members[len(c.Members)-1]
		try = fmt.Sprintf("  curl -X PUT http://%s/buckets/fruit/keys/apple -H 'Content-Type: text/plain' -d green\n"+
			"  curl http://%s/buckets/fruit/keys/apple\n", first.Client, last.Client)
		if _, port, err := net.SplitHostPort(first.Redis); err == nil {
			try += "  redis-cli -p " + port + " incr visits\n"
		}
	}
	fmt.Fprintf(to.Out, "\nA cluster of %d, with its data in %s:\n\n%s\nLook at it, and break it: %s\n\n"+
		"Try it:\n\n%s\nCtrl-C stops it.\n\n", len(c.Members), dir, b.String(), link, try)
}

// awaitReady prints when all members are ready, or which one is not.
func (u *upCommand) awaitReady(ctx context.Context, c *cluster, to *terminal.Output) {
	limit := readyTimeout + 4*time.Duration(c.Confirmations)*c.BlockTime // it answers when a request was confirmed
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	whys := make([]error, len(c.Members))
	var group sync.WaitGroup
	for i, m := range c.Members {
		group.Go(func() {
			for whys[i] = ready(ctx, m.Metrics); whys[i] != nil && ctx.Err() == nil; whys[i] = ready(ctx, m.Metrics) {
				select {
				case <-time.After(100 * time.Millisecond):
				case <-ctx.Done():
					return
				}
			}
		})
	}
	group.Wait()
	for i, why := range whys {
		if why != nil {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				fmt.Fprintf(to.Out, "Member %s is not ready after %v: %v\n", c.Members[i].Name, limit, why)
			}
			return
		}
	}
	fmt.Fprintf(to.Out, "Ready after %v.\n", time.Since(began).Round(10*time.Millisecond))
}

func ready(ctx context.Context, address string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}
