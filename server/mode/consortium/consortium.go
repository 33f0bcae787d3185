// Package consortium is the deployment mode of a leaderless store with Byzantine fault tolerance. Every member holds
// all data, and clients use the transaction API of package server/consortium/api. A Tendermint log with a fixed
// membership holds the rest. Members sign as in package bft.
package consortium

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"althing/process"
	"althing/protocol/tendermint"
	"althing/server/consortium/api"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode/bft"
	"althing/server/mode/internal/leaderless"
	"althing/server/node"
	"althing/server/objects"
)

// Mode is the deployment mode of a consortium.
type Mode struct {
	*bft.Mode
	storage *leaderless.Storage
	replica *node.LeaderlessReplica // its process is a pnyx.Replica; nil before Start
	peers   *leaderless.Peers       // likewise
}

// Runs reports whether p is a leaderless store that tolerates Byzantine members.
func Runs(p process.Protocol) bool { return p.Facts.Stores && bft.Runs(p) }

// New returns the mode for a member. cacheBytes is the size of the record cache; 0 selects the default.
func New(h *deploy.Host, keys bft.Signing, cacheBytes int64) *Mode {
	return &Mode{Mode: bft.New(h, keys), storage: leaderless.NewStorage(h, cacheBytes)}
}

// LogProtocol returns Tendermint, without membership changes.
func (m *Mode) LogProtocol() process.Protocol { return fixed(tendermint.Protocol) }

// VariantError takes a variant for the policies and the initial data.
func (m *Mode) VariantError(string) error {
	return fmt.Errorf("%s was created with other policies or initial data, or with none: start with the same "+
		"--policies and --initial-data", m.Host.Dir.Path)
}

// ConfigureNode adds the store, with a keyring of its own, so that no signature is valid in both protocols.
func (m *Mode) ConfigureNode(o *node.Options) error {
	if err := m.Mode.ConfigureNode(o); err != nil {
		return err
	}
	storeKeys, err := m.NewKeyring(leaderless.Group)
	if err != nil {
		return err
	}
	logKeys := o.Keys
	o.Keys = func(group uint32) node.Keys {
		if group == leaderless.Group {
			return storeKeys
		}
		return logKeys(group)
	}
	p, err := m.storeProtocol()
	if err != nil {
		return err
	}
	return m.storage.Open(o, p, process.Config{Heartbeat: m.Host.Heartbeat})
}

// Start makes Run collect the store's evidence too.
func (m *Mode) Start() {
	h := m.Host
	m.Mode.Start()
	m.replica = h.Node.Leaderless(leaderless.Group)
	m.CollectEvidence(leaderless.Group, m.accusations)
	m.peers = leaderless.NewPeers(h, m.replica, leaderless.AnswerFrontier(m.replica))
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
		Receipt: m.blankReceipt, Served: leaderless.CountRequests(h)}))
	mux := http.NewServeMux()
	mux.Handle("/tx", tx)
	mux.Handle("/tx/", tx)
	mux.Handle("/", next)
	return mux
}

// blankReceipt returns the fields that all receipts share.
func (m *Mode) blankReceipt() api.Receipt {
	return api.Receipt{Format: api.Format, Cluster: core.Hex(m.Host.Self.Cluster()), Group: leaderless.Group,
		Members: bft.Signers(m.Host)}
}

// Run also watches the storage.
func (m *Mode) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.storage.Watch(ctx) })
	m.Mode.Run(ctx)
	tasks.Wait()
}
