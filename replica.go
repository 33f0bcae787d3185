package althing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"althing/internal/tlsconfig"
	"althing/process"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/rsm"
)

// A Replica is one member's copy of a replicated state machine. Its methods may be called concurrently.
type Replica struct {
	h          *host
	lock       io.Closer // of the data directory
	stopNode   func() error
	health     health
	requests   requester
	leadership leadership
	members    memberChanger
	roster     rosterService
	digests    digestChecker
	repairs    repairer
}

// maxTrailing is how many applied entries stay in the log, so that a member which lags a little needs no snapshot.
const maxTrailing = 5000

// Open starts a member. It returns when the machine has the state in the member's directory, and does not wait for a
// leader. At its first start, a member waits up to two seconds for peers that accept a connection but do not answer.
//
// From then on, use the machine only within [Replica.Read] and [Replica.ReadStale].
func Open(c Config, machine StateMachine) (*Replica, error) {
	r, err := newReplica(c, machine)
	if err == nil {
		if err = r.open(machine); err == nil {
			return r, nil
		}
		err = errors.Join(r.repairs.explain(err), r.h.life.Close(r.release))
	} else if c.Listener != nil {
		err = errors.Join(err, c.Listener.Close())
	}
	return nil, fmt.Errorf("althing: open member %q: %w", c.Name, err)
}

func newReplica(c Config, machine StateMachine) (*Replica, error) {
	switch _, digests := machine.(Digester); {
	case machine == nil:
		return nil, errors.New("the state machine is nil")
	case c.Protocol.Byzantine() && !digests:
		return nil, fmt.Errorf("protocol %s needs a state machine with the method Digest() []byte", c.Protocol)
	}
	h, err := newHost(c)
	if err != nil {
		return nil, err
	}
	for _, name := range nearMisses(machine) {
		h.log.Warn("the state machine has a method of an optional interface, but does not implement it",
			"interface", name)
	}
	r := &Replica{h: h}
	r.health.host, r.leadership.host, r.roster.host, r.digests.host, r.repairs.host = h, h, h, h, h
	r.requests.host, r.requests.health = h, &r.health
	r.members.host, r.members.requests, r.members.leadership = h, &r.requests, &r.leadership
	r.members.changing = make(chan struct{}, 1)
	return r, nil
}

func newHost(c Config) (*host, error) {
	if err := c.complete(); err != nil {
		return nil, err
	}
	return &host{config: c, protocol: protocols[c.Protocol], byzantine: c.Protocol.Byzantine(),
		dir: core.Dir{FS: c.env.FS, Path: c.Dir}, log: c.Logger.With("member", c.Name), life: core.NewLifecycle()}, nil
}

// open opens the parts. If it fails, the caller releases them.
func (r *Replica) open(machine StateMachine) (err error) {
	h, c := r.h, &r.h.config
	if err := h.dir.Create(); err != nil {
		return err
	}
	if r.lock, err = h.dir.FS.Lock(c.Dir); errors.Is(err, core.ErrInUse) {
		return fmt.Errorf("%s is in use by another replica", c.Dir)
	} else if err != nil {
		return err
	}
	boot := bootstrap{host: h, roster: &r.roster, repairs: &r.repairs}
	founders, err := boot.establishIdentity()
	if err != nil {
		return err
	}
	if err := r.listen(); err != nil {
		return err
	}
	never := func(process.ID) bool { return false }
	h.peers = core.NewPeers(core.PeersOptions{Env: c.env, Self: h.self, Membership: storedMembers{h}, Log: h.log,
		TLS: new(tlsconfig.Files), LowDisk: func() bool { return false }, OnLowDisk: func(process.ID, bool) {},
		DistrustAddresses: h.byzantine})
	h.stalls = core.NewStallMonitor(core.StallOptions{Env: c.env, Life: h.life, Log: h.log, Election: c.ElectionTimeout,
		Facts: h.protocol.Facts, Voters: h.voters, LowDisk: never, Resign: r.leadership.resign,
		SlowApply: "commands wait for the state machine: a call of Apply, Snapshot, Digest or a read takes long"})
	r.repairs.init(&r.roster)
	if err := r.roster.init(); err != nil {
		return err
	}
	hooks := rsm.Hooks{Changed: r.onChange, Probed: r.digests.onProbe, Reported: r.digests.onReport}
	if err := boot.openStore(machine, hooks, founders); err != nil {
		return err
	}
	r.onChange()
	if err := boot.forceNewCluster(); err != nil {
		return err
	}
	if err := r.openNode(); err != nil {
		return err
	}
	r.start(machine)
	return nil
}

func (r *Replica) listen() (err error) {
	c, id := &r.h.config, r.h.self.Identity()
	for _, address := range []string{c.Listen, c.Peers[c.Name], id.Peers[id.Replica]} {
		if c.Listener == nil && address != "" {
			if c.Listener, err = net.Listen("tcp", address); err != nil {
				return fmt.Errorf("%w; Config.Listen sets another address than the one that the peers use", err)
			}
		}
	}
	return nil
}

// onChange makes the keys and addresses of the members durable, before a change is acknowledged.
func (r *Replica) onChange() {
	r.roster.learnKeys(r.h.store.Summary().Members)
	r.h.peers.Refresh(r.h.store.Summary().Index)
	r.h.changed.fire()
}

// openNode opens the write-ahead log and the transport, and replays the log.
func (r *Replica) openNode() (err error) {
	h, c := r.h, &r.h.config
	o := node.Options{
		Protocol: h.protocol, WireVersion: core.WireVersion, Listener: c.Listener, Log: h.log,
		Config: process.Config{
			Heartbeat: c.heartbeat(), Election: process.Span{Min: c.ElectionTimeout, Max: 2 * c.ElectionTimeout},
			Trailing: uint64(min(c.SnapshotEvery, maxTrailing)),
		},
		Groups:    map[uint32]process.Machine{group: h.store},
		Introduce: r.roster.introduce, OnStallReport: h.stalls.OnPeerReport,
	}
	o.CompactEvery = uint64(c.SnapshotEvery)
	o.Hooks.Status = func(_ uint32, _, is process.Status) {
		h.peers.SetReconfiguring(is.Role == process.Regrouping)
		if is.Leader != 0 {
			r.repairs.sawLeader.Store(true)
		}
		h.changed.fire()
	}
	if err := h.peers.Configure(&o); err != nil {
		return err
	}
	if o.TLS = c.TLS; h.byzantine {
		o.Keys = func(uint32) node.Keys { return r.roster.keyring }
	}
	r.repairs.configure(&o)
	n, err := node.Open(o)
	if errors.Is(err, transport.ErrLost) && h.life.Err() != nil {
		return h.life.Err() // It has the remedy.
	} else if err != nil {
		return err
	}
	h.Replica, r.stopNode = core.Replica{ID: o.Self, Node: n, Group: n.Group(group)}, sync.OnceValue(n.Close)
	h.peers.Connect(n)
	if err := h.self.MarkStarted(); err != nil {
		return err
	}
	return r.repairs.replay()
}

// start starts the background tasks.
func (r *Replica) start(machine StateMachine) {
	h := r.h
	if !h.byzantine {
		h.Group.Answer(r.members.answer)
		h.life.Go(r.members.promoteLearners)
	}
	if _, ok := machine.(Digester); ok {
		h.life.Go(r.digests.run)
	}
	for _, task := range []func(context.Context){
		r.stopOnFailure, r.health.run, r.leadership.run, r.roster.run, h.runKeyClock,
		func(ctx context.Context) { h.stalls.Run(ctx, h.Replica) },
	} {
		h.life.Go(task)
	}
	r.repairs.start()
	if m := h.config.Metrics; m != nil {
		m.Watch(r.Status)
	}
}

// stopOnFailure keeps a member that has failed from taking part, whether or not the application notices.
func (r *Replica) stopOnFailure(ctx context.Context) {
	h := r.h
	select {
	case <-h.Node.Failed():
		h.life.Fail(r.repairs.explain(h.Node.Err()))
	case <-h.life.Failed():
	case <-ctx.Done():
	}
	if err := h.life.Err(); err != ErrClosed {
		h.log.Error("the replica has stopped", "error", err)
		_ = r.stopNode() // Close reports it.
	}
}

// Done returns a channel that is closed when the replica has stopped: it was closed or removed, or it has failed.
func (r *Replica) Done() <-chan struct{} { return r.h.life.Failed() }

// Err returns why the replica has stopped, or nil. A replica that has stopped must still be closed.
func (r *Replica) Err() error { return r.h.life.Err() }

// Close stops the replica. A leader first hands over to another member. Requests in flight fail with [ErrClosed], and
// the machine is not called afterwards, except that a running Backup keeps what a [Freezer] has frozen.
func (r *Replica) Close() error {
	h := r.h
	if h.life.Err() == nil {
		ctx, cancel := context.WithTimeout(context.Background(), h.config.ElectionTimeout)
		defer cancel()
		_ = r.leadership.resign(ctx) // Otherwise the others elect a leader.
	}
	h.life.Fail(ErrClosed)
	return h.life.Close(r.release)
}

// release closes whatever open has opened.
func (r *Replica) release() error {
	h := r.h
	var errs []error
	if r.stopNode != nil {
		errs = append(errs, r.stopNode())
	} else if l := h.config.Listener; l != nil {
		_ = l.Close() // The node may have closed it.
	}
	if h.store != nil {
		if h.store.Persistent() && h.life.Err() == ErrClosed { // This saves the next start a replay.
			_, err := h.store.Sync()
			errs = append(errs, err)
		}
		h.store.Close()
	}
	if h.peers != nil {
		errs = append(errs, h.peers.SaveLogEnds(0))
	}
	if r.lock != nil {
		errs = append(errs, r.lock.Close())
	}
	return errors.Join(errs...)
}
