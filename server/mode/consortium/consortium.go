// Package consortium is the deployment mode of a leaderless store with Byzantine fault tolerance. Every member holds
// all data, and clients use the transaction API of package server/consortium/api. A Tendermint log holds the rest.
// Members sign as in package bft.
//
// The store's configuration, a governance.Document, says who the members are and which policies hold. Operators change
// it by approving the same successor at a quorum of the members, and the log then follows.
package consortium

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/protocol/tendermint"
	"althing/server/consortium/api"
	"althing/server/consortium/governance"
	"althing/server/consortium/receipts"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode/bft"
	"althing/server/mode/internal/leaderless"
	"althing/server/node"
	"althing/server/objects"
)

// joinElections is how long a request waits for a new member's first state, in election timeouts.
const joinElections = 10

var errJoining = errors.New("this member has not received the consortium's data yet: try again, or ask another member")

// Settings are a member's own settings.
type Settings struct {
	// Policies is the file from which the protocol has its founding rules, if any.
	Policies []byte
	Receipts receipts.Limits
}

// Mode is the deployment mode of a consortium.
type Mode struct {
	*bft.Mode
	settings Settings
	signing  bft.Signing
	storage  *leaderless.Storage
	view     atomic.Pointer[view]
	rounds   rounds
	amended  atomic.Bool // see amend

	// These are set by ConfigureNode.
	founding  founding
	names     map[process.ID]string // see trustedNames
	storeKeys *storeKeys
	notary    *notary
	archive   *receipts.Archive
	recorder  *recorder

	// These are set by Start.
	replica *node.LeaderlessReplica // its process is a pnyx.Replica
	peers   *leaderless.Peers
}

// Runs reports whether p is a leaderless store that tolerates Byzantine members.
func Runs(p process.Protocol) bool { return p.Facts.Stores && bft.Runs(p) }

// New returns the mode for a member. cacheBytes is the size of the record cache; 0 selects the default.
func New(h *deploy.Host, keys bft.Signing, s Settings, cacheBytes int64) *Mode {
	m := &Mode{Mode: bft.New(h, keys), settings: s, signing: keys, storage: leaderless.NewStorage(h, cacheBytes)}
	m.view.Store(&view{standing: pnyx.Joining, outdated: make(chan struct{})})
	m.ApprovedName = func(id process.ID) string { return m.view.Load().admittedAs(id) }
	return m
}

// LogProtocol returns Tendermint.
func (m *Mode) LogProtocol() process.Protocol { return tendermint.Protocol }

// Join takes the Variant from the members, because the state that a joiner receives has the policies and the data.
func (m *Mode) Join(ctx context.Context, a deploy.JoinAttempt) (*core.Identity, error) {
	id, err := m.JoinConfirmed(ctx, a)
	if err == nil {
		id.Format, id.Amended = core.AmendableFormat, true
		id.Consortium.JoinedWith = slices.Sorted(maps.Keys(id.Keys))
	}
	return id, err
}

// ConfigureStore lets the log change its voters only as the store prescribes.
func (m *Mode) ConfigureStore(o *kv.Options) {
	m.Mode.ConfigureStore(o)
	o.Prescribed = m.prescribed
}

// ConfigureNode adds the store, with a keyring of its own, so that no signature is valid in both protocols.
func (m *Mode) ConfigureNode(o *node.Options) error {
	h := m.Host
	if err := m.Mode.ConfigureNode(o); err != nil {
		return err
	}
	ring, err := m.NewKeyring(leaderless.Group)
	if err != nil {
		return err
	}
	logKeys, id := o.Keys, h.Self.Identity()
	o.Keys = func(group uint32) node.Keys {
		if group == leaderless.Group {
			return ring
		}
		return logKeys(group)
	}
	m.storeKeys = newStoreKeys(ring, id.Keys)
	m.notary = &notary{cluster: id.Cluster, self: id.Replica, key: m.signing.Key, keyOf: m.storeKeys.of}
	m.keepNames()
	m.amended.Store(id.Amended)
	rules, err := m.foundingRules()
	if err != nil {
		return err
	}
	p, err := m.storeProtocol()
	if err != nil {
		return err
	}
	m.openArchive()
	m.recorder = &recorder{host: h, archive: m.archive}
	m.storage.Stepped = m.stepped
	return m.storage.Open(o, pnyx.Governed(p, rules, governance.RulesOf), process.Config{Heartbeat: h.Heartbeat,
		Known: &process.Group{Voters: knownVoters(id, h.Store.State().Group.Voters)}})
}

// knownVoters returns those from whom a member without data takes them. The identity's keys would not do, because they
// include those of removed members. Nor would the voters of a log that has not reached this member's admission.
func knownVoters(id *core.Identity, logged []process.ID) []process.ID {
	switch {
	case slices.Contains(logged, id.Replica):
		return slices.Clone(logged)
	case id.Consortium.JoinedWith != nil:
		return id.Consortium.JoinedWith
	}
	return slices.Sorted(maps.Keys(id.Keys)) // A founder has its voters in the WAL.
}

// Start makes Run collect the store's evidence too.
func (m *Mode) Start() {
	h := m.Host
	m.Mode.Start()
	m.replica = h.Node.Leaderless(leaderless.Group)
	m.CollectEvidence(leaderless.Group, m.accusations)
	m.peers = leaderless.NewPeers(h, m.replica, leaderless.AnswerFrontier(m.replica))
	m.replica.Answer(m.answerPeer)
}

// inspect calls f on the store's event loop.
func (m *Mode) inspect(f func(*pnyx.Replica)) error {
	return m.replica.Inspect(func(p process.Process) { f(pnyx.ReplicaOf(p)) })
}

func (m *Mode) accusations() []process.Proof {
	var all []process.Proof
	err := m.replica.Inspect(func(p process.Process) {
		if a, ok := p.(process.Accuser); ok {
			all = a.Accusations()
		}
	})
	if err != nil {
		return nil
	}
	return all
}

// ClientHandler adds the transaction API.
func (m *Mode) ClientHandler(next http.Handler) http.Handler {
	h := m.Host
	tx := leaderless.NewListingGate(h).Handler(api.New(api.Options{Store: m.replica, Guard: objects.NewUsers(h.Store),
		Member: m, Served: leaderless.CountRequests(h)}))
	mux := http.NewServeMux()
	mux.Handle("/tx", tx)
	mux.Handle("/tx/", tx)
	mux.Handle("/", next)
	return mux
}

// Admit implements api.Member.
func (m *Mode) Admit(ctx context.Context, write bool) error {
	v := m.view.Load()
	if v.standing == pnyx.Joining {
		ctx, cancel := context.WithTimeout(ctx, joinElections*m.Host.Election)
		defer cancel()
		for ; v.standing == pnyx.Joining; v = m.view.Load() {
			select {
			case <-v.outdated:
			case <-ctx.Done():
				return errJoining
			}
		}
	}
	if write && v.standing != pnyx.Serving && v.standing != pnyx.Late {
		return errors.New("this member was removed from the consortium: ask another member")
	}
	return nil
}

// Run also watches the storage, and makes the log follow the store.
func (m *Mode) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.storage.Watch(ctx) })
	tasks.Go(func() { m.follow(ctx) })
	m.Mode.Run(ctx)
	tasks.Wait()
}

// Close closes the archive of receipts.
func (m *Mode) Close() error {
	if m.archive != nil {
		m.archive.Close()
	}
	return m.Mode.Close()
}
