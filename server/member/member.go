package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"althing/process"
	"althing/server/archive"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/telemetry"
)

// maxDrift is how much faster one clock may run than another while the leader serves reads under a lease. It is a
// hundred times the drift of synchronized clocks.
const maxDrift = 0.05

// ErrRemoved means that the member was removed from the cluster.
var ErrRemoved = errors.New("removed from the cluster")

// A run is a Member from one start until it is closed or restarts. It only wires its parts, starts and closes them.
type run struct {
	config Config
	host   *deploy.Host
	life   *core.Lifecycle
	advice *advisor
	space  *spaceMonitor
	stalls *core.StallMonitor
	front  *frontend

	logRepairs *core.LogRepairs

	restarted bool // an earlier run of this process had the data directory
	closing   atomic.Bool

	// These are nil until the step of the start that creates them.
	mode     deploy.Mode
	lock     io.Closer // of the data directory
	peers    *core.Peers
	members  *membership
	observer *observer
	refusals *core.Refusals
	archiver *archive.Archiver // also nil without continuous backup
}

// start opens the parts and starts serving. If it fails, the caller releases what it has opened.
func (m *run) start(ctx context.Context) error {
	steps := []func(context.Context) error{
		m.openDir, m.openStore, m.openNode, m.openLogRepairs, m.openServer, m.compareData,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			m.condemnIfBehind(err)
			return err
		}
	}
	m.serve()
	return nil
}

func newRun(config Config) *run {
	m := &run{config: config, life: core.NewLifecycle()}
	c := &m.config
	h := &deploy.Host{Env: c.Env, Name: c.Name, Dir: core.Dir{FS: c.FS, Path: c.Dir}, Protocol: c.Protocol,
		PeerURLs: c.PeerURLs, ClientURLs: c.ClientURLs, PeerTLS: &c.PeerTLS, Heartbeat: c.Heartbeat,
		Election: c.Election, Log: c.Journal.Log(), Zone: c.Zone}
	m.host, m.advice, m.front = h, &advisor{host: h, forceFlag: c.ForceNewCluster}, &frontend{config: c, host: h}
	m.space = newSpaceMonitor(h, m.advice, m.life)
	m.stalls = core.NewStallMonitor(core.StallOptions{Env: c.Env, Life: m.life, Log: h.Log.With("directory", c.Dir),
		Election: c.Election, Facts: c.Protocol.Facts, LowDisk: m.space.Low, Resign: h.LeaveSlowDisk,
		Voters: func() []process.ID { return h.Store.State().Group.Voters }})
	h.Space, h.Stalls, h.OtherClientURL = m.space, m.stalls, m.advice.otherClientURL
	h.Repairs = deploy.NewRepairs(h)
	m.logRepairs = newLogRepairs(h, m.advice, c.DiscardDamagedLog)
	h.Fail = func(err error) { m.life.Fail(m.advice.explain(err)) }
	h.Repaired, h.CheckLosses = h.Repairs.Report, m.logRepairs.CheckLosses
	return m
}

// openDir checks the settings, chooses the mode and locks the data directory.
func (m *run) openDir(context.Context) (err error) {
	c := &m.config
	if err := c.validate(); err != nil {
		return err
	}
	m.mode = c.Mode(m.host)
	if m.lock, err = c.FS.Lock(c.Dir); err != nil {
		return err
	}
	m.host.Repairs.LoadHistory()
	return m.space.open()
}

// openStore establishes the member's identity, and opens its store.
func (m *run) openStore(ctx context.Context) error {
	c, h := &m.config, m.host
	o := kv.Options{Dir: h.Dir.Join(storeDir), FS: deploy.EngineFS(c.FS), Now: c.Stopwatch(), Log: h.Log,
		MemTableBytes: int(m.space.Unit()), MemoryShift: c.MemoryShift()}
	m.mode.ConfigureStore(&o)
	boot := &bootstrap{config: c, host: h, mode: m.mode, advice: m.advice, restarted: m.restarted}
	id, err := boot.identity(ctx, &o)
	if err != nil {
		return err
	}
	h.Founders, h.PeerURLs = c.Founders, c.PeerURLs // Discovery may have replaced both.
	h.Self = core.NewSelf(h.Dir, id)
	m.peers = core.NewPeers(core.PeersOptions{Env: c.Env, Self: h.Self, Membership: storedMembers{h},
		URLs: c.PeerURLs, TLS: h.PeerTLS, Log: h.Log, LowDisk: m.space.low.Load, OnLowDisk: m.space.onPeerReport})
	m.observer = &observer{host: h, mode: m.mode, peers: m.peers, space: m.space, stalls: m.stalls, front: m.front}
	m.members = &membership{host: h, mode: m.mode, peers: m.peers, observer: m.observer}
	m.refusals = &core.Refusals{Peers: m.peers, Byzantine: c.Protocol.Facts.Faults == process.Byzantine,
		Witnesses: m.mode.Witnesses, Believe: func(by process.ID, why error) {
			if err := m.advice.refusal(by, why, m.observer.sawLeader.Load()); err != nil {
				m.life.Fail(err)
			}
		}}
	h.Metrics = telemetry.NewMetrics(c.Version, core.Hex(id.Member), m.observer.sample)
	h.Metrics.WatchRepairs(h.Repairs.Sample)
	m.mode.Init()
	o.Cluster, o.Negotiate, o.Metrics = id.Cluster, true, h.Metrics.Store
	if err := m.openMetaStore(id, o); err != nil {
		return err
	}
	if err = linkLog(c.Dir, c.LogDir); err == nil && id.Started {
		err = boot.forceNewCluster(ctx)
	}
	m.members.refresh()
	m.peers.WarnIfMoved()
	return err
}

// openNode opens the write-ahead log and the peer transport, and replays the log.
func (m *run) openNode(ctx context.Context) (err error) {
	c, h := &m.config, m.host
	o := node.Options{
		Protocol: m.mode.LogProtocol(), WireVersion: core.WireVersion, Listener: c.Peer, Log: h.Log,
		Config: process.Config{
			Heartbeat: c.Heartbeat, Election: process.Span{Min: c.Election, Max: 2 * c.Election},
			Lease: c.LeaseReads, Drift: maxDrift, Acks: c.Acks, Trailing: c.Trailing,
		},
		Groups:    map[uint32]process.Machine{kv.MetaGroup: &machine{h.Store, m.members, m.mode}},
		Introduce: m.members.introduce,
		Refused:   m.refusals.Add,
	}
	o.CompactEvery, o.SegmentBytes, o.OnStallReport = c.CompactEvery, m.space.Unit(), m.stalls.OnPeerReport
	o.MemoryShift = c.MemoryShift()
	o.Refill = refillReporter(h, m.advice)
	if err := m.peers.Configure(&o); err != nil {
		return err
	}
	o.Hooks, o.AcceptLoss = m.observer.open(c.Journal), m.logRepairs.AcceptLoss
	o.Hooks.LogRepaired = func(detail string) { h.Repaired("wal", detail) }
	if err := m.mode.ConfigureNode(&o); err != nil {
		return err
	}
	m.refusals.FirstContact.Store(len(o.First) > 0)
	defer m.refusals.FirstContact.Store(false)
	if h.Node, err = node.Open(o); errors.Is(err, transport.ErrLost) {
		return m.life.Err() // It has the remedy.
	} else if err != nil {
		return err
	}
	h.Group = h.Node.Group(kv.MetaGroup)
	m.mode.Start()
	m.peers.Connect(h.Node)
	if err := h.Self.MarkStarted(); err != nil {
		return err
	}
	if err := c.FS.RemoveAll(h.Dir.Join(deploy.RestoredFile)); err != nil { // The mode has loaded it.
		return err
	}
	switch {
	case h.Node.DamagedAtOpen()[kv.MetaGroup].State: // The log does not continue the store.
		return h.Repairs.Outdated(storeDir)
	case h.Repairs.Pending(storeDir): // An empty store needs a peer, which may be down.
		return nil
	}
	return h.Replica().AwaitReplay(ctx, h.Clock, h.Log)
}

// openLogRepairs fails if the only member of a cluster has lost a part of its log.
func (m *run) openLogRepairs(ctx context.Context) error {
	if err := m.logRepairs.Open(ctx, m.host.Node); err != nil {
		return fmt.Errorf("the data in %s are damaged: %w", m.config.Dir, err)
	}
	return nil
}

// openServer creates the etcd server, and the gRPC and HTTP servers in front of it.
func (m *run) openServer(context.Context) error {
	c, h := &m.config, m.host
	serverTLS, err := c.ClientTLS.Server()
	if err != nil {
		return err
	}
	facts := m.mode.LogProtocol().Facts
	o := etcd.Options{
		Store: h.Store, Group: h.Group, Cluster: h.Self.Cluster(), Member: h.Self.Member(), Self: h.Self.Replica(),
		Name: c.Name, ClientURLs: c.ClientURLs, Election: 2 * c.Election, Space: m.space.State,
		Zone: c.Zone, Priority: c.LeaderPriority, Connected: h.Node.Connected,
		Admits: facts.Shrinks, Log: h.Log, Observe: m.front.onCall, Metrics: h.Metrics,
		Limits: c.Limits, Compaction: c.Compaction, CompareEvery: c.CompareEvery, RollsBack: facts.Loses || facts.Seals,
		WireVersions: h.WireVersions, BeforeRemoval: m.mode.BeforeRemove, Mode: m.advice.capabilities,
		Stopwatch: c.Stopwatch(), Date: c.Clock.Date, Dial: c.Dial, CheckDisk: m.stalls.Check,
		Tokens: c.Tokens, PasswordCost: c.PasswordCost, NamedByCertificate: c.ClientTLS.ClientAuth,
		Rebuilding: func() bool { return h.Repairs.Pending(storeDir) }, Unrepaired: h.Repairs.Unfinished,
		HasChangeFeed: c.ContinuousBackup.Store != nil, BackupReserve: m.space.reserveIn,
	}
	m.mode.ConfigureServer(&o)
	if o.ClientTLS, err = c.ClientTLS.Client(); err != nil {
		return err
	}
	if o.Scratch, err = emptyScratch(h.Dir); err != nil {
		return err
	}
	if h.Server, err = etcd.New(o); err != nil {
		return err
	}
	return m.front.open(serverTLS, m.mode, &diagnostics{config: c, host: h, mode: m.mode, sample: m.observer.sample})
}

// compareData fails if the member's data differ from those of the others, and Config.CompareAtStart is set.
func (m *run) compareData(ctx context.Context) error {
	if !m.config.CompareAtStart || m.host.Repairs.Pending(storeDir) {
		return nil
	}
	return m.host.Server.AgreesAtStart(ctx)
}

// serve starts the background tasks, and then serves clients.
func (m *run) serve() {
	c, h := &m.config, m.host
	removal := &removalDetector{host: h, cluster: clusterClient{h, &c.ClientTLS}, advice: m.advice, mode: m.mode,
		refusals: m.refusals}
	backups := &backupScheduler{Backups: c.Backups, host: h}
	scrub := &scrubber{host: h, every: c.CheckDiskEvery, stores: m.mode.Stores, lowDisk: m.space.low.Load,
		advice: m.advice}
	failOn := func(task func(context.Context) error) func(context.Context) {
		return func(ctx context.Context) {
			if err := task(ctx); err != nil {
				m.life.Fail(err)
			}
		}
	}
	for _, task := range []func(context.Context){
		failOn(m.awaitFailure), m.members.run, failOn(removal.run), failOn(m.space.run), backups.run,
		func(ctx context.Context) { m.stalls.Run(ctx, h.Replica()) },
		func(ctx context.Context) { watchCertificates(ctx, h, &c.ClientTLS, &c.PeerTLS) },
		failOn(m.finishStoreRepair),
		func(ctx context.Context) { m.logRepairs.Run(ctx, h.Env, c.Election) },
		scrub.run, m.mode.Run, m.observer.recordHistory, m.advice.watchFounders, m.refusals.Run, h.FollowPriorities,
	} {
		m.life.Go(task)
	}
	m.archiver = startArchiver(h, c.ContinuousBackup)
	m.front.serve(m.life, m.mode)
}

// awaitFailure returns the first failure of the node or the store, or ErrRemoved; nil if ctx ends first.
func (m *run) awaitFailure(ctx context.Context) error {
	h := m.host
	select {
	case <-h.Node.Failed():
		return m.advice.explain(h.Node.Err())
	case <-h.Store.Failed():
		return m.advice.explain(h.Store.Err())
	case <-h.Server.Removed():
		return ErrRemoved
	case <-ctx.Done():
		return nil
	}
}
