// Package oraclenode runs one operator of an oracle network: it fetches the sources in each round, hosts the protocol
// (protocol/ocr) on a node, keeps the reports, and serves them over HTTP.
//
// Its data are in a folder of the data directory that is named after the network's ID, so other operators or another
// name start afresh beside the old data:
//
//	wal          the last round in which it voted, and the latest report of each feed
//	history.db   earlier reports, up to a size
//	evidence     equivocation evidence: two reports that one operator signed for the same round
package oraclenode

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/process"
	"althing/protocol/ocr"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/oraclenode/client"
	"althing/server/oraclenode/fetch"
)

// DefaultHistoryBytes holds half a million reports of a few feeds.
const DefaultHistoryBytes = 256 << 20

// Options say which operator runs, and where.
type Options struct {
	Config       *feeds.Config // at the start, with a network that has Key
	Key          ed25519.PrivateKey
	Fetcher      *fetch.Fetcher
	Dir          string
	Peers, API   net.Listener // Run closes them
	HistoryBytes int64        // 0: DefaultHistoryBytes
	Log          *slog.Logger
	// Wrap, if set, returns the process that runs in place of the honest one: a Byzantine one, for tests and
	// demonstrations.
	Wrap func(process.Process) process.Process
	// Each signal on Reload makes the operator call Load, and use the result unless that needs a restart.
	Reload <-chan os.Signal
	Load   func() (Update, error)
}

// An operator is the state of a running oracle node.
type operator struct {
	Options
	current atomic.Pointer[feeds.Config] // see config
	network *oracle.Network
	self    process.ID
	node    *node.Node
	reports *reportCache
	history *history
	tracker *deviationTracker
	metrics *metrics
	samples *sampleStore
	scores  *scoreboard
	failing atomic.Pointer[[]client.Failure] // in the last round
}

// storeID is the number of the protocol's process on its node.
const storeID = 1

// Run runs an operator until ctx ends, or until its log cannot be written.
func Run(ctx context.Context, options Options) (err error) {
	defer options.API.Close()
	defer options.Peers.Close()
	o := &operator{Options: options, network: options.Config.Network, reports: newReportCache(options.Config)}
	defer func() { o.Fetcher.Close() }() // a reload may have replaced it
	o.current.Store(options.Config)
	o.self = process.ID(o.network.Number(o.Key.Public().(ed25519.PublicKey)))
	id := o.network.ID()
	o.Dir = filepath.Join(o.Dir, fmt.Sprintf("%x", id[:8]))
	// If a power loss took the directory's name, the operator would forget the rounds in which it has voted.
	if err := (core.Dir{FS: core.OS{}, Path: o.Dir}).Create(); err != nil {
		return fmt.Errorf("create the data directory: %w", err)
	}
	o.metrics = newMetrics(o.reports)
	o.samples = newSampleStore(o.Config, uint64(time.Now().UnixMilli()))
	o.scores = newScoreboard(o.network, o.Config.Period)
	o.tracker = newDeviationTracker(o)
	o.history, err = openHistory(filepath.Join(o.Dir, "history.db"), cmp.Or(o.HistoryBytes, DefaultHistoryBytes), o.Log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, o.history.close()) }()
	if err := o.openNode(); err != nil {
		return fmt.Errorf("%w; if the files are damaged, remove %s: the other operators send the latest reports", err,
			filepath.Join(o.Dir, "wal"))
	}
	return errors.Join(o.serve(ctx), o.node.Close())
}

func (o *operator) serve(ctx context.Context) (err error) {
	o.Log.Info("started", "network", o.network.Name(), "operators", o.network.Size(), "may_lie", o.network.Faults(),
		"feeds", len(o.Config.Feeds), "period", o.Config.Period, "api", o.API.Addr().String())
	server := &http.Server{Handler: o.routes(), ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute,
		IdleTimeout: 2 * time.Minute}
	ctx, stop := context.WithCancel(ctx)
	served := make(chan error, 1)
	var running sync.WaitGroup
	running.Go(func() { served <- server.Serve(o.API) })
	running.Go(func() { o.backfill(ctx) })
	updates := make(chan Update)
	running.Go(func() { o.load(ctx, updates) })
	running.Go(func() { o.observe(ctx, updates) })
	select {
	case <-ctx.Done():
	case err = <-served:
	case <-o.node.Failed():
		err = o.node.Err()
	}
	stop()
	server.Close()
	running.Wait()
	return err
}

func (o *operator) openNode() error {
	// An earlier incarnation may have voted in the round that is due by the others' clocks, and its disk may be lost.
	after := time.Now().Add(o.Config.Period / 2)
	p := ocr.New(ocr.Options{Period: o.Config.Period, Feeds: o.Config.Rules(), After: uint64(after.UnixMilli())})
	plain := p.New
	p.New = func(c process.Config) process.Process {
		w := watched{plain(c).(*ocr.Operator), o.take}
		if o.Wrap != nil {
			return o.Wrap(w)
		}
		return w
	}
	var group process.Group
	for id := range process.ID(o.network.Size()) {
		group.Voters = append(group.Voters, id+1)
	}
	k := &keys{o.network, o.Key, o.metrics}
	config, err := k.tls()
	if err != nil {
		return err
	}
	cluster := sha256.Sum256(fmt.Appendf(nil, "%x %d", [32]byte(o.network.ID()), o.Config.Period))
	o.node, err = node.Open(node.Options{Self: o.self, Cluster: binary.BigEndian.Uint64(cluster[:]), Dir: o.Dir,
		Listener: o.Peers, TLS: config, Verify: k.verifyPeer, Keys: func(uint32) node.Keys { return k },
		Leaderless: map[uint32]node.LeaderlessOptions{storeID: {Protocol: p, Group: group}},
		Log:        o.Log, Limits: node.Limits{SegmentBytes: 4 << 20}})
	if err != nil {
		return err
	}
	o.setPeers()
	return nil
}

func (o *operator) setPeers() {
	for id := process.ID(1); int(id) <= o.network.Size(); id++ {
		if id != o.self {
			o.node.SetPeer(id, o.config().Addresses[o.name(id)].Peer)
		}
	}
}

func (o *operator) name(id process.ID) string { return o.network.Operator(int(id)).Name }

// watched passes on what the process finds in each step.
type watched struct {
	*ocr.Operator
	take func(process.InputKind, ocr.News)
}

func (w watched) Step(in process.Input, out *process.Output) {
	w.Operator.Step(in, out)
	w.take(in.Kind, w.News())
}

// take runs in the loop of the process. A report is served before it is durable here: its signatures make it final.
func (o *operator) take(after process.InputKind, news ocr.News) {
	o.scores.note(news)
	if news.Settled != 0 {
		o.samples.settle(news.Settled)
		o.samples.expect(news.Settled, news.Proposed)
		time.AfterFunc(o.Config.Period/4, func() { o.samples.chaseAfter(news.Settled) })
		o.reports.settle(news.Settled)
		o.metrics.rounds.Inc()
	}
	for _, r := range news.Reports {
		o.history.add(r)
		o.samples.add(r.Round, r.Entries...)
		if o.reports.post(r); after == process.Receive {
			o.metrics.delay.Observe(time.Since(oracle.Time(r.Round)).Seconds())
			o.metrics.values.Add(float64(len(r.Entries)))
		}
	}
	for i := range news.Deviations {
		o.tracker.note(&news.Deviations[i])
	}
}
