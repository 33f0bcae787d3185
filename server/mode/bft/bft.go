// Package bft is the deployment mode for Byzantine fault tolerance (BFT): members sign their messages, and trust no
// single peer. The modes consortium and pow embed it.
//
// A founder is given the public keys of all founders. The key of an added member travels in its peer URL. A member
// that lacks keys accepts a roster, a member list with keys, once f+1 members that it knows have signed it.
// Equivocation evidence that the protocol finds is saved in the data directory.
package bft

import (
	"context"
	"fmt"
	"sync"

	"althing/internal/signing"
	"althing/process"
	"althing/quorum"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
)

// Mode is the deployment mode of a Byzantine fault-tolerant log.
type Mode struct {
	deploy.Base
	// ApprovedName returns the name under which a replica was admitted; by default "", so that it chooses its own.
	ApprovedName func(process.ID) string

	signing  Signing
	keyring  *signing.Keyring // of the meta group; nil before ConfigureNode
	evidence evidenceWriter
}

// Runs reports whether p tolerates Byzantine members.
func Runs(p process.Protocol) bool { return p.Facts.Faults == process.Byzantine }

// New returns the mode for a member.
func New(h *deploy.Host, s Signing) *Mode {
	return &Mode{Base: deploy.Base{Host: h}, signing: s, evidence: evidenceWriter{host: h},
		ApprovedName: func(process.ID) string { return "" }}
}

// Found gives a founding member the public keys of all founders.
func (m *Mode) Found(id *core.Identity, founders map[string][]string) error {
	return m.signing.founderKeys(id, founders)
}

// Resume refuses restored data that may differ between members, and gives a restored member the founders' keys.
func (m *Mode) Resume(id *core.Identity, founders map[string][]string) error {
	if !id.Started && id.Converted() && id.Origin.Etcd.Passwords {
		return fmt.Errorf("members of etcd may store different hashes of one password, and protocol %s needs "+
			"identical data: restore all members from one snapshot of etcd instead", m.Host.Protocol.Name)
	}
	if len(id.Keys) == 0 {
		return m.signing.founderKeys(id, founders)
	}
	return nil
}

// ConfigureStore makes the store keep a digest of its state, and accept membership changes only from operators.
func (m *Mode) ConfigureStore(o *kv.Options) {
	o.Byzantine, o.Digest, o.Operators = true, true, m.signing.Operators
}

// ConfigureNode gives the node the keys with which it signs and verifies messages.
func (m *Mode) ConfigureNode(o *node.Options) error {
	keyring, err := m.NewKeyring(kv.MetaGroup)
	if err != nil {
		return err
	}
	m.keyring, o.Keys = keyring, func(uint32) node.Keys { return keyring }
	return nil
}

// Start makes Run collect the evidence that the log's protocol finds.
func (m *Mode) Start() {
	m.CollectEvidence(kv.MetaGroup, m.Host.Group.Accusations)
}

// ConfigureServer makes the server trust no single member.
func (m *Mode) ConfigureServer(o *etcd.Options) { o.Byzantine = true }

// Run saves evidence and fetches missing keys.
func (m *Mode) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.evidence.run(ctx) })
	m.watchKeys(ctx)
	tasks.Wait()
}

// Quorum returns the least number of voters of which any two sets share an honest one.
func (m *Mode) Quorum(voters int) int {
	q, _ := quorum.ByzantineSize(voters, quorum.MostFaults(voters, quorum.Byzantine)) // It is 0 without voters.
	return q
}
