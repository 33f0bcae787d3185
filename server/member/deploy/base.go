package deploy

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"

	"althing/process"
	"althing/retry"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/telemetry"
	"althing/server/zones"
)

// Base is a Mode that adds nothing: all data are in one replicated log, and members trust each other.
type Base struct{ Host *Host }

var _ Mode = Base{}

// RequiredDirs returns none.
func (Base) RequiredDirs(*core.Identity) []string { return nil }

// VariantError takes a variant for a choice of quorums.
func (b Base) VariantError(created string) error {
	const unset = "the default quorums"
	return fmt.Errorf("%s was created with %s, and not with %s: other quorums could miss writes that were "+
		"committed: start with the same --quorums", b.Host.Dir.Path, cmp.Or(created, unset),
		cmp.Or(b.Host.Protocol.Variant, unset))
}

// Found does nothing.
func (Base) Found(*core.Identity, map[string][]string) error { return nil }

// Resume does nothing.
func (Base) Resume(*core.Identity, map[string][]string) error { return nil }

// Unregistered returns nil.
func (Base) Unregistered(*core.Identity) *core.Identity { return nil }

// JoinURLs returns the member's peer URLs.
func (b Base) JoinURLs() ([]string, error) { return b.Host.PeerURLs, nil }

// Join trusts the member that answered.
func (Base) Join(_ context.Context, a JoinAttempt) (*core.Identity, error) {
	if a.Err != nil {
		return nil, a.Err
	}
	id, err := a.Identify(a.Answer)
	return id, retry.Permanent(err)
}

// Introduce answers only with a linearizable member list.
func (Base) Introduce(ctx context.Context, list func(context.Context) (*Introduction, error)) (*Introduction, error) {
	return list(ctx)
}

// ContinueAlone has nothing to prepare.
func (Base) ContinueAlone(leave func() error) error { return leave() }

// ConfigureStore does nothing.
func (Base) ConfigureStore(*kv.Options) {}

// Init does nothing.
func (Base) Init() {}

// ConfigureNode does nothing.
func (Base) ConfigureNode(*node.Options) error { return nil }

// Start does nothing.
func (Base) Start() {}

// ConfigureServer does nothing.
func (Base) ConfigureServer(*etcd.Options) {}

// Register does nothing.
func (Base) Register(Endpoints) {}

// ClientHandler returns next.
func (Base) ClientHandler(next http.Handler) http.Handler { return next }

// Run returns immediately.
func (Base) Run(context.Context) {}

// Serve fails.
func (b Base) Serve(net.Listener) error {
	return fmt.Errorf("protocol %s has no such API", b.Host.Protocol.Name)
}

// Stop does nothing.
func (Base) Stop() {}

// Close does nothing.
func (Base) Close() error { return nil }

// LogProtocol returns the configured protocol.
func (b Base) LogProtocol() process.Protocol { return b.Host.Protocol }

// Quorum returns a majority.
func (Base) Quorum(voters int) int { return voters/2 + 1 }

// Witnesses returns 1.
func (Base) Witnesses() int { return 1 }

// ConfirmRemoval trusts the peer.
func (Base) ConfirmRemoval(context.Context) bool { return true }

// Applied does nothing.
func (Base) Applied() {}

// RefreshMembers does nothing.
func (Base) RefreshMembers() {}

// BeforeRemove allows every removal.
func (Base) BeforeRemove(context.Context, *kv.Member) error { return nil }

// HandOver does nothing.
func (Base) HandOver(context.Context) {}

// Stores returns none.
func (Base) Stores() []*kv.Store { return nil }

// ReplicaSets returns none.
func (Base) ReplicaSets() []zones.Set { return nil }

// ZoneProblems returns none.
func (Base) ZoneProblems() ZoneProblems { return ZoneProblems{} }

// Network returns nil.
func (Base) Network() *NetworkStatus { return nil }

// Progress reports no store.
func (Base) Progress(context.Context) Progress { return Progress{} }

// Sample does nothing.
func (Base) Sample(*telemetry.Sample) {}
