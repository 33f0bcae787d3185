package pow

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"fmt"
	"math/rand/v2"
	"sync"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/nakamoto"
	"althing/server/etcd"
	"althing/server/etcd/token"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode/bft"
	"althing/server/node"
	"althing/server/overlay"
)

// The IDs that the process of an open network knows besides the founders'. They are the same on all nodes, since each
// has a meaning on its own node only. unregisteredID is saved in the identity.
const (
	unregisteredID process.ID = 0xf000
	archiveID      process.ID = 0xf001
	firstSlotID    process.ID = 0xf100 // the overlay's slot 0
)

// OpenSettings say which open network a node belongs to.
type OpenSettings struct {
	Network *Network
	Seeds   []overlay.Seed // from Contact.Join, at the first start
	Contact *Contact       // is asked for addresses whenever the node has no peers; may be nil
}

// OpenMode is the deployment mode of a network that any miner may join. Its founders are the members: they sign their
// transactions, and vote on leases, alarms and users. All other miners are unregistered, and have no key.
//
// All nodes, including the founders, exchange messages through the overlay alone. So no connection speaks for a member,
// and what a stranger says counts only by its work or by a founder's signature.
type OpenMode struct {
	*Mode
	settings OpenSettings
	key      ed25519.PrivateKey // nil unless it is a founder
	overlay  *overlay.Overlay
	link     *link
}

// NewOpen returns the mode for a node of the network in s.Open. One without a signing key is unregistered.
func NewOpen(h *deploy.Host, keys bft.Signing, s Settings) *OpenMode {
	n := s.Open.Network
	s.Interval, s.Effort = n.Interval, Effort(n.Interval, n.HashRate)
	keys.Operators = nil // The members never change.
	return &OpenMode{Mode: New(h, keys, s), settings: *s.Open, key: keys.Key}
}

func (m *OpenMode) isFounder() bool { return m.key != nil }

// VariantError says that the directory belongs to something else.
func (m *OpenMode) VariantError(created string) error {
	return fmt.Errorf("%s was created with %s, and not for the open network %v: use an empty data directory",
		m.Host.Dir.Path, created, m.settings.Network)
}

// Found records the network in the identity of a founder.
func (m *OpenMode) Found(id *core.Identity, _ map[string][]string) error {
	n := m.settings.Network
	if cluster, _, _ := n.genesis(); id.Cluster != cluster {
		return fmt.Errorf("--initial-cluster and --initial-cluster-token are not those of the open network %v", n)
	}
	id.Network, id.Keys, id.Founders = n.encode(), n.keys(), len(n.Founders)
	return nil
}

// Unregistered returns the identity of a miner that joins, or nil for a founder.
func (m *OpenMode) Unregistered(earlier *core.Identity) *core.Identity {
	switch {
	case m.isFounder():
		return nil
	case earlier != nil:
		return earlier
	}
	// Once the identity is saved, a restart needs no --join. So the addresses must be saved first.
	overlay.Remember(overlay.Options{Env: m.Host.Env, Dir: m.Host.Dir, Log: m.Host.Log}, m.settings.Seeds)
	n := m.settings.Network
	cluster, _, _ := n.genesis()
	id := core.NewIdentity(m.Host.Name, cluster)
	id.Replica, id.Member = unregisteredID, rand.Uint64()<<16|uint64(unregisteredID)
	id.Network, id.Keys, id.Founders = n.encode(), n.keys(), len(n.Founders)
	return id
}

// ConfigureStore makes each new store begin with the genesis state, including one that replaces a damaged store.
func (m *OpenMode) ConfigureStore(o *kv.Options) {
	m.Mode.ConfigureStore(o)
	o.OpenNetwork = true
	_, o.Group, o.Members = m.settings.Network.genesis()
}

// LogProtocol returns the protocol of the open network.
func (m *OpenMode) LogProtocol() process.Protocol {
	o := nakamoto.OpenOptions{Network: m.settings.Network.ID(), Origin: rand.Uint64(), Archive: archiveID}
	for slot := range process.ID(overlay.Slots) {
		o.Contacts = append(o.Contacts, firstSlotID+slot)
	}
	return m.watched(nakamoto.Open(o))
}

// ConfigureNode replaces the connections between members by the overlay.
func (m *OpenMode) ConfigureNode(o *node.Options) (err error) {
	h, n := m.Host, m.settings.Network
	// Whether a block is valid must not depend on a node's own votes, and no earlier release is ever in the network.
	if err := h.Store.PinLabels(); err != nil {
		return err
	}
	m.configureMining(o)
	if err := m.configureKeys(o); err != nil {
		return err
	}
	m.overlay = overlay.New(overlay.Options{Env: h.Env, Dir: h.Dir, Network: n.ID(), TLS: o.TLS, Log: h.Log,
		Listen: core.HostOf(h.PeerURLs...), MaxMessage: nakamoto.MaxOpenMessage})
	m.overlay.Add(m.settings.Seeds)
	if m.isFounder() {
		m.overlay.Add(n.seeds(""))
	} else {
		m.overlay.Add(n.seeds(unknownSource))
	}
	if m.link, err = openLink(h, m.overlay); err != nil {
		return err
	}
	o.Cluster, o.Overlay, o.First, o.Refill = n.ID(), m.link, nil, nil
	return nil
}

// unknownSource stands for the host that once told a saved description. It is not believed about private addresses.
const unknownSource = "description"

func (m *OpenMode) configureKeys(o *node.Options) error {
	if m.isFounder() {
		return m.Mode.Mode.ConfigureNode(o)
	}
	id := m.Host.Self.Identity()
	keyring, err := signing.NewKeyring(nil, id.Keys, id.Cluster, id.ProtocolName(), kv.MetaGroup)
	o.Keys = func(uint32) node.Keys { return verifier{keyring} }
	return err
}

// A verifier is the node.Keys of an unregistered miner, whose signatures are empty. Its process sends none to a peer.
type verifier struct{ process.Verifier }

func (v verifier) Together(int) (process.Signer, func()) { return v, func() {} }
func (verifier) Sign([]byte) []byte                      { return nil }

// Start connects to the network.
func (m *OpenMode) Start() {
	h, n := m.Host, m.settings.Network
	h.Log.Info("this miner belongs to an open network", "network-id", n.String(), "founders", n.names(),
		"registered", m.isFounder(), "block-time", n.Interval)
	m.link.start(h.Group)
}

// ConfigureServer tells the server whether the miner is a member. The members have no connections of their own, and
// all of them run a release that has open networks.
func (m *OpenMode) ConfigureServer(o *etcd.Options) {
	m.Mode.ConfigureServer(o)
	o.Syncing = func() bool { return m.progress().Behind }
	o.Unregistered, o.WireVersions, o.Connected = !m.isFounder(), nil, nil
	o.Tokens = m.tokens(cmp.Or(o.Tokens, token.Simple(0)))
}

// tokens returns an issuer that needs no secret from the chain, with which any miner could forge the tokens of all
// users. A founder's tokens are valid on all nodes, and those of an unregistered miner only there, until it restarts.
func (m *OpenMode) tokens(configured *token.Issuer) *token.Issuer {
	own := m.key
	if own == nil {
		_, own, _ = ed25519.GenerateKey(nil) // The system's random numbers never fail.
	}
	var founders []ed25519.PublicKey
	for _, f := range m.settings.Network.Founders {
		founders = append(founders, f.Key[:])
	}
	return configured.InOpenNetwork(m.settings.Network.String(), own, founders)
}

// Register adds NetworkPath.
func (m *OpenMode) Register(e deploy.Endpoints) {
	m.Mode.Register(e)
	e.Diagnostics.HandleFunc("GET "+NetworkPath, m.serveInvitation)
}

// Run reports the progress of the sync, looks for peers while there are none, and begins a replay when it is needed.
func (m *OpenMode) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.reportSync(ctx) })
	tasks.Go(func() { m.seekPeers(ctx) })
	m.awaitReplay(ctx)
	tasks.Wait()
}

// Stop closes the connections.
func (m *OpenMode) Stop() {
	if m.overlay != nil {
		m.overlay.Close()
	}
}

// Close closes the block store.
func (m *OpenMode) Close() error {
	if m.link == nil {
		return nil
	}
	return m.link.close()
}
