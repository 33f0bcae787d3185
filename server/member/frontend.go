package member

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"expvar"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/etcd"
	"althing/server/gateway"
	"althing/server/grpcserver"
	"althing/server/mode/sharded/admin"
	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/ranges"
	"althing/server/telemetry"
)

// quorums names a process.Protocol.Variant.
func quorums(variant string) string { return cmp.Or(variant, "the default quorums") }

func (m *Member) openNode(ctx context.Context) error {
	c := &m.c
	if err := m.linkLog(); err != nil {
		return err
	}
	config, err := c.PeerTLS.Server()
	if err != nil {
		return err
	}
	m.record = telemetry.NewRecorder(m.id.Replica, c.Journal, m.metrics, m.now)
	m.record.Name(m.id.Replica, c.Name)
	for _, r := range m.store.Members() {
		m.record.Name(process.ID(r.Replica), m.nameOf(&r))
	}
	o := node.Options{
		Self: m.id.Replica, Cluster: m.id.channel(), Dir: c.Dir, Started: m.id.Started,
		Protocol:    m.watched(c.agreement()),
		Incarnation: m.id.Incarnation, CheckIncarnation: m.meet, Heard: m.heard, Recall: m.recall, First: m.first(), WireVersion: WireVersion,
		Config: process.Config{
			Heartbeat: c.Heartbeat, Election: process.Span{Min: c.Election, Max: 2 * c.Election},
			Lease: c.LeaseReads, Drift: maxDrift, Acks: c.Acks,
			Interval: c.Sealing.Interval, Effort: c.Sealing.Effort, Depth: c.Sealing.Depth,
		},
		Listener: c.Peer, TLS: config, Dial: c.Dial, Disk: c.Disk,
		Groups:          map[uint32]process.Machine{groupID: &machine{m.store, m}},
		ForceNewCluster: m.id.Alone, Former: m.id.formerChannels(), Refused: m.onRefused,
		Introduce: m.introduce, News: m.news, OnNews: m.onNews,
		Log: m.log, Hooks: m.hooks(),
	}
	if o.Keys, err = m.keysFor(); err != nil {
		return err
	}
	if o.Leaderless, err = m.storeOptions(); err != nil {
		return err
	}
	if c.Protocol.Name == raft.Protocol.Name {
		o.FirstDynamicGroup, o.OnNote = ranges.SequencerGroup, m.ranges.OnNote
	}
	if o.DynamicGroups, err = m.ranges.Open(m.store); err != nil {
		return err
	}
	o.Config.Known = &process.Group{Voters: slices.Sorted(maps.Keys(m.id.Keys))}
	o.CompactEvery, o.SegmentBytes, o.SealShare = c.CompactEvery, m.room.unit, c.Sealing.Share
	if m.node, err = node.Open(o); err != nil {
		if errors.Is(err, transport.ErrLost) {
			return m.Err() // which says what to do
		}
		return err
	}
	m.group = m.node.Group(groupID)
	m.ranges.Start(m.node)
	m.openObjects()
	m.connect()
	if err := m.started(); err != nil {
		return err
	}
	return m.replay(ctx)
}

// replayTold is how often a long replay says how far it is.
const replayTold = 2 * time.Second

// replay waits until the store has what this member had applied before it stopped.
func (m *Member) replay(ctx context.Context) error {
	from, to := m.group.Applied(), m.group.Replays()
	if from >= to {
		return nil
	}
	m.log.Info("replaying the log", "entries", to-from)
	told := time.Now()
	for tick := time.NewTicker(10 * time.Millisecond); m.group.Applied() < to; {
		select {
		case <-tick.C:
		case <-m.node.Failed():
			return m.node.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
		if time.Since(told) > replayTold {
			told = time.Now()
			m.log.Info("replaying the log", "entries left", to-m.group.Applied())
		}
	}
	m.log.Info("replayed the log", "entries", to-from)
	return nil
}

// maxDrift is how much faster one clock may run than another while the leader
// reads by its lease: a hundred times what clocks that are looked after do.
const maxDrift = 0.05

func (m *Member) openServer(context.Context) error {
	c := &m.c
	config, err := c.ClientTLS.Server()
	if err != nil {
		return err
	}
	o := etcd.Options{
		Store: m.store, Group: m.group, Ranges: m.ranges, Cluster: m.id.Cluster, Member: m.id.Member,
		Self: m.id.Replica, Name: c.Name, ClientURLs: c.ClientURLs, Election: 2 * c.Election, Space: m.space,
		Admits: c.agreement().Facts.Shrinks, Log: m.log, Observe: m.called, Metrics: m.metrics,
		Limits: c.Limits, Compaction: c.Compaction, CompareEvery: c.CompareEvery,
		Byzantine: byzantine(c.Protocol), WireVersions: m.levels, BeforeRemoval: m.beforeRemoval, Mode: m.mode,
		Tokens: c.Tokens, PasswordCost: c.PasswordCost, NamedByCertificate: c.ClientTLS.ClientAuth,
	}
	if o.ClientTLS, err = c.ClientTLS.Client(); err != nil {
		return err
	}
	if o.Scratch, err = emptyScratch(c.Dir); err != nil {
		return err
	}
	if m.server, err = etcd.New(o); err != nil {
		return err
	}
	m.front = m.server.GRPCServer(grpcserver.Options{Began: m.metrics.Began, Refused: m.refused, TLS: config})
	admin.Register(m.front, m.ranges)
	served := methods(m.front)
	m.metrics.Serve(served)
	m.slow = slowLog{least: c.SlowCall, patient: patient(served)}
	m.metrics.Cluster(m.server.ClusterVersion())
	mux := http.NewServeMux()
	mux.Handle("/", m.server.Health())
	mux.Handle("GET /metrics", m.metrics.Handler(m.log))
	mux.HandleFunc("GET "+WhyPath, m.serveWhy)
	if c.Protocol.Facts.Seals {
		mux.HandleFunc("GET "+HeadersPath, m.serveHeaders)
	}
	mux.HandleFunc("GET /debug/vars", serveVariables)
	if m.data != nil {
		mux.HandleFunc("GET "+RingPath, m.serveRing)
	}
	if c.Profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	if m.gateway, err = gateway.New(m.front.Dial, m.server.RequestBytes); err != nil {
		return err
	}
	forMetrics, forClients, err := m.openPage(mux)
	if err != nil {
		return err
	}
	errorLog := slog.NewLogLogger(m.log.Handler(), slog.LevelWarn)
	m.gateway.Access, m.gateway.Off = c.Access, c.NoJSON
	if err := errors.Join(encrypt(c.HTTP, config), encrypt(c.Web, config), encrypt(c.Redis, config)); err != nil {
		return err
	}
	forClients = m.delayUntilListed(m.withObjects(forClients))
	m.web = &http.Server{Handler: m.gateway.Handler(forClients), ReadHeaderTimeout: headerTimeout, ErrorLog: errorLog}
	if len(c.Web) == 0 {
		m.front.HTTP(m.web)
	}
	m.http = &http.Server{Handler: forMetrics, ReadHeaderTimeout: headerTimeout, ErrorLog: errorLog}
	return nil
}

// serveVariables serves the variables of package expvar, but for the command line: it may have a password, and
// this port asks nobody who they are.
func serveVariables(w http.ResponseWriter, _ *http.Request) {
	all := make(map[string]json.RawMessage)
	expvar.Do(func(v expvar.KeyValue) {
		if v.Key != "cmdline" {
			all[v.Key] = json.RawMessage(v.Value.String())
		}
	})
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(all) // whoever asked is gone: nobody to tell
}

// compare ends the start of a member whose data differ from those of the others, if that is asked.
func (m *Member) compare(ctx context.Context) error {
	if !m.c.CompareAtStart {
		return nil
	}
	return m.server.AgreesAtStart(ctx)
}

// encrypt gives TLS to those listeners that are marked by Secure.
func encrypt(listeners []net.Listener, config *tls.Config) error {
	for i, l := range listeners {
		if l, ok := l.(*secure); ok && config == nil {
			return fmt.Errorf("HTTP over TLS at %s needs a certificate", l.Addr())
		} else if ok {
			listeners[i] = tls.NewListener(l.Listener, config)
		}
	}
	return nil
}

// Secure marks a listener for HTTP that speaks TLS, with the files of clients.
func Secure(l net.Listener) net.Listener { return &secure{l} }

type secure struct{ net.Listener }
