package oracle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/connect"
	"althing/internal/terminal"
	"althing/oracle"
	"althing/server/oraclenode/client"
	"althing/server/telemetry"
)

type storeCommand struct {
	Feeds []string `arg:"" optional:"" help:"Names of feeds (default: all)."`
	readerFlags
	Endpoints []string `default:"127.0.0.1:2379" placeholder:"HOST:PORT"`
	Prefix    string   `default:"oracle/" help:"Prefix of each key; the name of the feed follows it."`
	Once      bool     `help:"Copy the latest reports, and exit."`

	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (storeCommand) FlagHelp() map[string]string {
	return map[string]string{
		"endpoints": "Members of the cluster, or an althing proxy.",
	}
}

const (
	// maxWrites is how many feeds are written simultaneously, so that they share the cluster's flushes.
	maxWrites = 64
	// recheckTime is how soon a key that somebody has deleted or spoiled is written again without a new report.
	recheckTime = time.Minute
)

// A relay copies reports from the operators to a store.
type relay struct {
	*storeCommand
	reader *client.Client
	kv     clientv3.KV
	stored map[string]uint64 // by feed: the store has this round, or a later one
}

// Run copies until a signal. It outlasts failures of the operators and of the store.
func (s *storeCommand) Run(to *terminal.Output) error {
	c, reader, err := s.connect()
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	kv, err := s.Keys(ctx, s.Endpoints)
	if err != nil {
		return err
	}
	defer kv.Close()
	r := relay{s, reader, kv, map[string]uint64{}}
	log, said := logger("store", telemetry.Text, slog.LevelInfo, to), ""
	for poll, recheck := time.Tick(min(c.Period/2, 5*time.Second)), time.Tick(recheckTime); ; {
		switch err := r.copy(ctx); {
		case s.Once && err == nil:
			_, err = fmt.Fprintf(to.Out, "Feeds that are up to date under %s: %d\n", s.Prefix, len(r.stored))
			return err
		case s.Once:
			return err
		case ctx.Err() != nil:
			return nil
		case err != nil && said != "failed":
			said = "failed"
			log.Warn("could not copy all feeds: trying again", "error", err)
		case err == nil && said != "well":
			said = "well"
			log.Info("the store has the latest reports", "feeds", len(r.stored), "prefix", s.Prefix)
		}
		select {
		case <-ctx.Done():
		case <-poll:
		case <-recheck:
			clear(r.stored)
		}
	}
}

// copy writes what is new, and returns one of the errors.
func (r *relay) copy(ctx context.Context) error {
	r.reader = r.follow(ctx, r.reader)
	network := r.reader.Config().Network
	latest, err := r.reader.Latest(ctx, r.Feeds...)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(r.Feeds, func(f string) bool { return latest[f] == nil }); i >= 0 {
		err = fmt.Errorf("there is no report of %s: althing oracle get %[1]s says why", r.Feeds[i])
	} else if len(latest) == 0 {
		err = errors.New("there is no report yet")
	}
	maps.DeleteFunc(latest, func(feed string, d *oracle.Document) bool { return d.Round <= r.stored[feed] })
	for chunk := range slices.Chunk(slices.Sorted(maps.Keys(latest)), maxWrites) {
		ctx, cancel := context.WithTimeout(ctx, r.Timeout)
		failures := make([]error, len(chunk))
		var writes sync.WaitGroup
		for i, feed := range chunk {
			writes.Go(func() { _, failures[i] = client.Store(ctx, r.kv, r.Prefix, network, latest[feed]) })
		}
		writes.Wait()
		cancel()
		for i, feed := range chunk {
			if failures[i] != nil {
				err = failures[i]
			} else {
				r.stored[feed] = latest[feed].Round
			}
		}
	}
	return err
}
