// Sqlite is one member of a replicated SQLite database with an HTTP interface. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"althing"
)

const (
	// readTimeout keeps a stalled client from holding a connection.
	readTimeout = 30 * time.Second
	// drainTimeout is how long a stopping member waits for its last responses to be sent.
	drainTimeout = time.Second
)

func main() {
	var c althing.Config
	flags := flag.NewFlagSet("sqlite", flag.ExitOnError)
	flags.StringVar(&c.Name, "name", "", "the name of this member")
	flags.StringVar(&c.Dir, "dir", "", "the data directory")
	flags.Func("peers", "all members, as `name=host:port,...`", func(list string) (err error) {
		c.Peers, err = parsePeers(list)
		return err
	})
	flags.BoolVar(&c.Join, "join", false, "join a running cluster, to which this member has been added")
	flags.IntVar(&c.SnapshotEvery, "snapshot-every", 10_000, "the number of commands between two checkpoints")
	flags.DurationVar(&c.ElectionTimeout, "election-timeout", 500*time.Millisecond, "a follower's wait for the leader")
	flags.DurationVar(&c.DigestInterval, "digest-interval", time.Minute, "how often the members compare their data")
	address := flags.String("http", "127.0.0.1:8000", "the address of the HTTP interface")
	var level slog.Level
	flags.TextVar(&level, "log", slog.LevelInfo, "the log `level`: debug, info, warn or error")
	_ = flags.Parse(os.Args[1:]) // It exits on an error.
	c.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))

	if err := serve(c, *address); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func parsePeers(list string) (map[string]string, error) {
	peers := make(map[string]string)
	for peer := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(peer, "=")
		if !ok || peers[name] != "" {
			return nil, fmt.Errorf("%q must be name=host:port, with a name of its own", peer)
		}
		peers[name] = address
	}
	return peers, nil
}

// serve runs a member until it is signalled, is removed, or fails.
func serve(c althing.Config, address string) (err error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer listener.Close()
	m := newMachine(filepath.Join(c.Dir, "sqlite"), c.Logger)
	defer func() { err = errors.Join(err, m.Close()) }()
	replica, err := althing.Open(c, m)
	if err != nil {
		return err
	}

	signalled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	server := &http.Server{Handler: api{replica, m}.routes(), ReadTimeout: readTimeout}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	select {
	case <-signalled.Done():
	case <-replica.Done():
		err = replica.Err()
	case err = <-served:
	}

	// Closing the replica first ends the requests in flight, each with an error that says whether it may have applied.
	err = errors.Join(err, replica.Close())
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	_ = server.Shutdown(ctx) // The exit closes the remaining connections.
	return err
}
