// Package deploy is the contract between a member and its deployment mode. A [Mode] extends a member, a [Host] is the
// member as a mode sees it, and [Base] has the default for every method of a Mode.
//
// Package server/member calls a Mode, and the packages under server/mode implement it. Neither side imports the other.
package deploy

import (
	"context"
	"net"
	"net/http"

	"althing/process"
	"althing/server/dashboard"
	"althing/server/etcd"
	"althing/server/grpcserver"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/telemetry"
	"althing/server/zones"
)

// A Mode is what distinguishes one kind of cluster from the others. A value serves one member, from its start until it
// is closed. Implementations embed Base, and override what they need.
type Mode interface {
	Bootstrap
	Lifecycle
	Operations
}

// Bootstrap is a mode's part in establishing the identity of a member. Except for Introduce, the methods run before
// Host.Self is set.
type Bootstrap interface {
	// RequiredDirs returns the mode's subdirectories of the data directory that must not be empty or missing.
	RequiredDirs(*core.Identity) []string
	// VariantError explains that the directory was created with another process.Protocol.Variant.
	VariantError(created string) error
	// Found completes the identity of a founding member. founders has all their names as keys.
	Found(id *core.Identity, founders map[string][]string) error
	// Resume checks the identity of a member that has a store, and completes that of a restored one.
	Resume(id *core.Identity, founders map[string][]string) error
	// Unregistered returns the identity of a new member that needs nobody's approval, or nil. earlier is that of an
	// interrupted start, or nil.
	Unregistered(earlier *core.Identity) *core.Identity
	// JoinURLs returns the peer URLs with which an operator must add this member, or why it cannot join.
	JoinURLs() ([]string, error)
	// Join makes the identity of a joining member. An error is retried unless it is retry.Permanent.
	Join(context.Context, JoinAttempt) (*core.Identity, error)
	// Introduce answers a peer that asks for the member list. If list fails, its result is the stale local list.
	Introduce(ctx context.Context, list func(context.Context) (*Introduction, error)) (*Introduction, error)
}

// Lifecycle has the steps of a member's start and shutdown, in the order of their calls. Stop and Close also follow a
// start that failed at any step.
type Lifecycle interface {
	// ConfigureStore adjusts the options of the store. The identity is not known yet.
	ConfigureStore(*kv.Options)
	// Init runs when Host.Self and Host.Metrics are set, before the store opens.
	Init()
	// ContinueAlone prepares the mode's data for a forced new cluster. Host.Store is set. It calls leave before its
	// first change, and refuses with an error before that. After leave, it runs at every start until the node opens.
	ContinueAlone(leave func() error) error
	// ConfigureNode adjusts the options of the node, and opens what they refer to. Host.Store is set.
	ConfigureNode(*node.Options) error
	// Start runs when Host.Node and Host.Group are set, before the node has the addresses of its peers.
	Start()
	// ConfigureServer adjusts the options of the etcd server.
	ConfigureServer(*etcd.Options)
	// Register adds services and diagnostic routes. Host.Server is set.
	Register(Endpoints)
	// ClientHandler returns the HTTP handler for the client URLs, which passes to next what it does not serve.
	ClientHandler(next http.Handler) http.Handler
	// Run does the mode's background work until ctx ends.
	Run(ctx context.Context)
	// Serve serves the mode's own client protocol at a listener, until Stop.
	Serve(net.Listener) error
	// Stop ends all work that uses the node, and fails pending requests. The gRPC server accepts no more calls.
	Stop()
	// Close releases the mode's storage, after the node and before the store. It is skipped if the store never opened.
	Close() error
}

// Operations are the calls that a running member makes.
type Operations interface {
	// LogProtocol returns the protocol that replicates the member's store.
	LogProtocol() process.Protocol
	// Quorum returns how many of the voters must be connected for progress.
	Quorum(voters int) int
	// Witnesses returns how many peers must refuse this member's data before it exits.
	Witnesses() int
	// ConfirmRemoval reports whether this member was removed, after one peer has claimed that it was.
	ConfirmRemoval(context.Context) bool
	// Applied runs on the apply path, after each batch or snapshot. It must be quick.
	Applied()
	// RefreshMembers runs when the member list may have changed, before the change is acknowledged, and every second.
	RefreshMembers()
	// BeforeRemove prepares the removal of a member. An error refuses it.
	BeforeRemove(context.Context, *kv.Member) error
	// HandOver transfers the leadership of the mode's own groups before a shutdown.
	HandOver(context.Context)
	// Stores returns the mode's further stores, for the disk check. Any of them may be closed meanwhile.
	Stores() []*kv.Store
	// ReplicaSets returns the replica sets of the data outside the member's log, for the report on zone losses.
	ReplicaSets() []zones.Set
	// ZoneProblems says where the mode's data do not follow the labels. It asks no other member.
	ZoneProblems() ZoneProblems
	// Network describes the member's open network, or returns nil in a cluster.
	Network() *NetworkStatus
	// Progress describes the mode's own store. Anybody may read the result, so it names no keys.
	Progress(context.Context) Progress
	// Sample adds the mode's metrics to a scrape.
	Sample(*telemetry.Sample)
}

// Progress says how far a mode's own store is.
type Progress struct {
	Era   uint64 // of a consortium's data at this member; 0: none
	Waits string // what the store waits for; "": nothing
}

// ZoneProblems are the reasons why a mode's data are not in the zones where they belong.
type ZoneProblems struct {
	Pending   string   // why this member's published zone cannot take effect
	Shortages []string // describe the data that declare more copies in a zone than it has members
}

// Endpoints are the servers that a mode can extend.
type Endpoints struct {
	GRPC        *grpcserver.Server
	Diagnostics *http.ServeMux // served without authentication, at the metrics and client URLs
	Dashboard   *dashboard.Options
}
