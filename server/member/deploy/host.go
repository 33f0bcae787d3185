package deploy

import (
	"log/slog"
	"sync/atomic"
	"time"

	"althing/internal/tlsconfig"
	"althing/process"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/telemetry"
)

// Subdirectories of the data directory that are reserved for modes. A restore refuses to overwrite them.
const (
	DataDir   = "data"   // for data outside the replicated log
	RangesDir = "ranges" // for the stores of further consensus groups
)

// A Host is what the parts of a member and its mode share. Only the member sets its fields.
type Host struct {
	// These fields are set from the beginning; see member.Config.
	core.Env
	Name                 string
	Zone                 string // as configured; the member list may not have it yet
	Dir                  core.Dir
	Protocol             process.Protocol
	PeerURLs, ClientURLs []string
	PeerTLS              *tlsconfig.Files
	Heartbeat, Election  time.Duration
	Log                  *slog.Logger
	Space                Space
	Stalls               *core.StallMonitor
	// Fail stops the member because of a storage failure, and adds the remedy to the error.
	Fail func(error)
	// Repaired reports one completed repair of corrupted data. part is "wal", "store", "identity" or "partition", and
	// detail says what was damaged and where the good copy came from.
	Repaired func(part, detail string)
	// CheckLosses returns an error unless the operator lets a forced new cluster cut off the damaged logs of groups.
	CheckLosses func(map[uint32]process.Damage) error
	// Repairs replaces damaged stores, and lists unfinished repairs.
	Repairs *Repairs
	// OtherClientURL returns a client URL of another member, for advice to operators; "" if none is known.
	OtherClientURL func() string

	// These fields are set during the start, in this order; see Lifecycle.
	Founding bool                // this is the first start of a founding member
	Founders map[string][]string // peer URLs by name, as configured or discovered
	Self     *core.Self
	Metrics  *telemetry.Metrics
	Store    *kv.Store
	Node     *node.Node
	Group    *node.Group // replicates Store
	Server   *etcd.Server

	// MinWireVersion, unless it is 0, is the lowest wire version that can read the data of the mode. Peers below it are
	// refused.
	MinWireVersion atomic.Int64
}

// Space is the member's disk-space monitor.
type Space interface {
	// Unit returns the size of a log segment and of a write buffer that suits the disk, in bytes.
	Unit() int64
	// Low reports whether a member's disk is nearly full, as far as it has said so.
	Low(process.ID) bool
	// State returns what the members have room for.
	State() etcd.Space
	// Watch makes the member fail if a subdirectory is deleted or replaced. It must be called before Lifecycle.Run.
	Watch(subdir string)
}

// Replica returns the member's replica of Group.
func (h *Host) Replica() core.Replica {
	return core.Replica{ID: h.Self.Replica(), Node: h.Node, Group: h.Group}
}

// Leads reports whether this member leads Group.
func (h *Host) Leads() bool { return h.Replica().Leads() }

// NameOf returns the name of a member for messages. One that has never started is called by its ID, unless it is a
// founder.
func (h *Host) NameOf(r *kv.Member) string {
	if r.Name != "" {
		return r.Name
	}
	for name, urls := range h.Founders {
		if core.SameURLs(urls, r.PeerURLs) {
			return name
		}
	}
	return core.Hex(r.ID)
}

// Names returns NameOf for all members, and the name of this one if it is unregistered.
func (h *Host) Names() map[process.ID]string {
	names := make(map[process.ID]string)
	for _, r := range h.Store.Members() {
		names[process.ID(r.Replica)] = h.NameOf(&r)
	}
	if h.Self.Unregistered() {
		names[h.Self.Replica()] = h.Name
	}
	return names
}

// MemberID returns the ID that clients know a replica by, in hexadecimal; "" if it is not in the member list.
func (h *Host) MemberID(id process.ID) string {
	for _, r := range h.Store.Members() {
		if process.ID(r.Replica) == id {
			return core.Hex(r.ID)
		}
	}
	return ""
}

// WireVersions returns the wire versions that the peers have reported.
func (h *Host) WireVersions() map[process.ID]int {
	versions := make(map[process.ID]int)
	for _, p := range h.Node.Peers() {
		versions[p.ID] = p.WireVersion
	}
	return versions
}

// operations has the metric label for each kind of request.
var operations = map[process.Kind]telemetry.Operation{
	process.Command:  telemetry.Write,
	process.Read:     telemetry.Read,
	process.Members:  telemetry.Membership,
	process.Transfer: telemetry.Transfer,
}

// CountRequest adds a completed request to the metrics of throughput and latency.
func (h *Host) CountRequest(kind process.Kind, took time.Duration, err error) {
	h.Metrics.Done(operations[kind], took, err)
}
