package oracle

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/server/member/core"
	"althing/server/oraclenode"
	"althing/server/oraclenode/client"
)

type upCommand struct {
	Nodes *int `placeholder:"N"`
	Port  *int `placeholder:"PORT"`
	Liars int  `aliases:"byzantine" placeholder:"N"`

	Data string `default:"oracle-data" placeholder:"DIR"`
}

// FlagHelp implements terminal.FlagHelper.
func (upCommand) FlagHelp() map[string]string {
	return map[string]string{
		"nodes": "Number of operators, at the first start (default 4).",
		"port":  "Port of the example's sources, at the first start; two for each operator follow it (default 2600).",
		"liars": "Number of Byzantine operators, to see how the others handle them. Alias: --byzantine.",
		"data":  "Directory for the configuration, the keys and the reports.",
	}
}

const (
	defaultNodes = 4
	defaultPort  = 2600
)

// Run runs all operators and the example's sources in this process, until a signal.
func (u *upCommand) Run(to *terminal.Output) (err error) {
	file := filepath.Join(u.Data, configName)
	c, port, err := u.configure(file)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return portInUse(err)
	}
	sources := &http.Server{Handler: exampleSources(), ReadTimeout: 10 * time.Second}
	go sources.Serve(l)
	defer sources.Close()
	ctx, stop := terminal.Interrupted()
	var running sync.WaitGroup
	failures := make([]error, c.Network.Size())
	defer func() { stop(); running.Wait(); err = errors.Join(append(failures, err)...) }()
	all := make([]oraclenode.Options, c.Network.Size())
	for i := range all {
		s := serveCommand{networkFlags: networkFlags{file}, DataDir: u.dir(i), LogFormat: "text", LogLevel: "error",
			HistorySize: oraclenode.DefaultHistoryBytes, Lie: i >= len(all)-u.Liars}
		if i == 0 {
			s.LogLevel = "warn" // all would say the same
		}
		if all[i], err = s.options(c, to); err != nil {
			return portInUse(err)
		}
	}
	reloadOnChange(ctx, file, all)
	for i, o := range all {
		running.Go(func() { failures[i] = oraclenode.Run(ctx, o); stop() })
	}
	return u.greet(ctx, c, file, to)
}

// portInUse gives an error of a listener the way out that up has.
func portInUse(err error) error {
	if listen, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("%w: stop the program that has the port, or choose another --port and --data", listen)
	}
	return err
}

func (u *upCommand) dir(i int) string { return filepath.Join(u.Data, fmt.Sprintf("o%d", i+1)) }

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// configure returns the configuration, which it writes at the first start, and the port of the example's sources.
func (u *upCommand) configure(file string) (c *feeds.Config, port int, err error) {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		if err := u.found(file); err != nil {
			return nil, 0, err
		}
	}
	if c, err = (&networkFlags{file}).network(); err != nil {
		return nil, 0, err
	}
	if _, err := fmt.Sscanf(c.Addresses["o1"].API, "http://127.0.0.1:%d", &port); err != nil {
		return nil, 0, badFile(file, "althing oracle up has not written its operators: choose another --data")
	}
	const fixed = "the network in %s has %d: leave the flag out, or choose another --data"
	switch port--; {
	case u.Nodes != nil && *u.Nodes != c.Network.Size():
		err = terminal.Wrong("nodes", *u.Nodes, fixed, u.Data, c.Network.Size())
	case u.Port != nil && *u.Port != port:
		err = terminal.Wrong("port", *u.Port, fixed, u.Data, port)
	case u.Liars < 0 || u.Liars > c.Network.Faults():
		err = terminal.Wrong("liars", u.Liars, "%d operators tolerate from 0 to %d; althing sim oracle --liars shows "+
			"what more can do", c.Network.Size(), c.Network.Faults())
	}
	return c, port, err
}

// found creates the keys and the configuration.
func (u *upCommand) found(file string) error {
	nodes, port := defaultNodes, defaultPort
	if u.Nodes != nil {
		nodes = *u.Nodes
	}
	if u.Port != nil {
		port = *u.Port
	}
	if nodes < 1 || nodes > oracle.MaxOperators {
		return terminal.Wrong("nodes", nodes, "expected from 1 to %d", oracle.MaxOperators)
	} else if port < 1 || port+2*nodes > 65535 {
		return terminal.Wrong("port", port, "expected the first of %d free ports", 1+2*nodes)
	}
	var operators strings.Builder
	for i := range nodes {
		key, err := keyIn(u.dir(i))
		if err != nil {
			return err
		}
		fmt.Fprintf(&operators, "\n  - name: o%d\n    key: %q\n    evm: %s\n    api: http://%s\n    peer: %s", i+1,
			signing.Of(key), evm.OperatorKey(key).Address(), loopback(port+1+2*i), loopback(port+2+2*i))
	}
	text := strings.NewReplacer(" OPERATORS", operators.String(), "SOURCES", loopback(port)).Replace(exampleConfig)
	return os.WriteFile(file, []byte(text), 0o644)
}

// keyIn returns the key of the operator in a directory, and creates both if need be.
func keyIn(dir string) (ed25519.PrivateKey, error) {
	file := filepath.Join(dir, keyName)
	if key, err := signing.Load(file); err == nil {
		return key, nil
	}
	if err := (core.Dir{FS: core.OS{}, Path: dir}).Create(); err != nil {
		return nil, err
	}
	if _, err := signing.Create(file); err != nil {
		return nil, err
	}
	return signing.Load(file)
}

// greet prints what to try as soon as it works, and then waits for the end.
func (u *upCommand) greet(ctx context.Context, c *feeds.Config, file string, to *terminal.Output) error {
	reader, err := client.New(c, 5*time.Second)
	if err != nil {
		return err
	}
	feed, flag := c.Feeds[0].Name, ""
	if _, usual, _ := load(""); usual != file {
		flag = " --config " + quoted(file)
	}
	fmt.Fprintf(to.Out, "Started %d operators, of which %d may be Byzantine. Waiting for the first report of %s…\n",
		c.Network.Size(), c.Network.Faults(), feed)
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		if latest, _ := reader.Latest(ctx, feed); latest[feed] != nil {
			fmt.Fprintf(to.Out, greeting, feed, flag, quoted(file), c.Addresses["o1"].API)
			<-ctx.Done()
		}
	}
	return nil
}

const greeting = `
The network runs. In another terminal, in this folder:

  althing oracle get %[1]s%[2]s
  althing oracle status%[2]s
  althing oracle test %[3]s
  curl %[4]s/v1/feeds/%[1]s

The example's sources make up their prices, and one is Byzantine. For feeds of your own, edit %[3]s
and save it. To read them in a contract, start an EVM node, and see althing oracle deploy --help.
Stop it with Ctrl-C.
`

// quoted returns the name of a file as a shell takes it.
func quoted(name string) string {
	if !strings.ContainsAny(name, " \t'\"\\$&;()*?<>|#`") {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
