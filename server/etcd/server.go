package etcd

import (
	"context"
	"errors"
	"sync"

	"google.golang.org/grpc/health"
)

// A Server serves the etcd API for one member. It assembles the parts that do the work, and runs their goroutines.
type Server struct {
	Options

	backend    *backend
	keys       *keyspaceRouter
	leader     *leaderMonitor
	membership *membership
	registrar  *registrar
	backups    *backupWriter
	corruption *corruptionChecker
	health     *health.Server

	stop context.CancelFunc
	work sync.WaitGroup
}

// New starts a server: from now on it feeds watches and maintains leases and alarms. Close stops it.
func New(o Options) (*Server, error) {
	if o.Store == nil || o.Group == nil {
		return nil, errors.New("etcd: the options lack a store or a group")
	}
	if o.Cluster == 0 || o.Member == 0 || o.Self == 0 {
		return nil, errors.New("etcd: the options lack the ID of the cluster, the member or the replica")
	}
	o.complete()
	life, stop := context.WithCancel(context.Background())
	s := &Server{Options: o, health: health.NewServer(), stop: stop}
	r := newReplica(life, &s.Options)

	// The gate asks the keyspace, and the sharded keyspace asks the gate. Nothing runs before both are complete.
	s.keys = &keyspaceRouter{replica: r, single: newSingleKeyspace(r)}
	b := &backend{replica: r, keys: s.keys, authz: &authorizer{replica: r, keys: s.keys}}
	b.gate = &gate{replica: r, authz: b.authz, quota: &quota{replica: r, keys: b.keys, propose: b.propose}}
	s.backend, s.keys.sharded = b, newShardedKeyspace(r, b.gate)
	b.trust = newTrust(r, b.propose)

	s.leader = newLeaderMonitor(r)
	s.membership = &membership{replica: r, trust: b.trust, leader: s.leader}
	s.registrar = newRegistrar(r, b.trust, b.propose)
	s.backups = newBackupWriter(r, b.keys)
	s.corruption = &corruptionChecker{replica: r, keys: b.keys, propose: b.propose}
	promoter := &learnerPromoter{replica: r, membership: s.membership}
	compactor := &compactor{replica: r, keys: b.keys, propose: b.propose}

	s.Group.Answer(newPeerServer(b, s.membership, s.backups).answer)
	for _, run := range []func(){
		r.catchUp, s.keys.run, b.trust.Run, b.gate.quota.run, s.leader.run, s.registrar.run, s.registrar.watchRemoval,
		s.corruption.run, promoter.run, compactor.run,
	} {
		s.work.Go(run)
	}
	return s, nil
}

// Close ends all streams with an error that makes clients try another member, and waits for the server's own
// goroutines. It leaves the store and the node open.
func (s *Server) Close() error {
	s.health.Shutdown()
	s.stop()
	s.work.Wait()
	return s.backend.trust.Close()
}

// Removed is closed once this member has been removed from the cluster.
func (s *Server) Removed() <-chan struct{} { return s.registrar.removed }

// CaughtUp is closed once the store has applied all that was committed when this server started.
func (s *Server) CaughtUp() <-chan struct{} { return s.backend.caughtUp }

// AwaitListed waits until this member has caught up and the member list has its name and client URLs. Tools find
// members by those, so a member must not report that it is ready before. It returns false if ctx ends or the server
// closes first.
func (s *Server) AwaitListed(ctx context.Context) bool { return s.registrar.awaitListed(ctx) }

// AwaitRecord waits until the local member list has this member's name and client URLs. Unlike AwaitListed, it needs
// no quorum after a restart.
func (s *Server) AwaitRecord(ctx context.Context) bool { return s.registrar.awaitRecord(ctx) }

// AgreesAtStart compares this member's data with that of the others. It returns an error that wraps ErrDiffers if
// more of them disagree with it than agree.
func (s *Server) AgreesAtStart(ctx context.Context) error { return s.corruption.checkAtStart(ctx) }

// BeforeHandOver checkpoints the remaining time of all leases. It must precede a leadership transfer, or the lease of
// a client that is gone would get its full TTL again.
func (s *Server) BeforeHandOver(ctx context.Context) { s.backend.trust.CheckpointLeases(ctx) }

// Backup writes a backup of the cluster to a file, and returns its revision.
func (s *Server) Backup(ctx context.Context, name string) (revision int64, err error) {
	return s.backups.write(ctx, name)
}

// Revision returns the latest revision that this member knows of.
func (s *Server) Revision() int64 { return s.keys.Revision() }

// Size returns the size of the files of this member's stores, and how much of that is in use.
func (s *Server) Size() (total, inUse int64) { return sizeOf(s.keys) }

// Behind returns how many watchers have not been sent all events yet, and how many events wait to be sent.
func (s *Server) Behind() (watchers, events int) { return s.keys.watchBacklog() }

// ClusterVersion returns the version of etcd's API that all members have, such as "3.6".
func (s *Server) ClusterVersion() string { return majorMinor(s.Version) }
