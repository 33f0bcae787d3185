package core

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"althing/internal/signing"
	"althing/process"
)

const (
	identityFormat = 1
	// AmendableFormat is that of an Identity whose cluster may change what its Variant stands for. Earlier releases
	// refuse it, because they would go on with the original.
	AmendableFormat = 2
	// defaultProtocol wrote the log if the identity names no protocol.
	defaultProtocol = "raft"
)

var (
	// ErrLost is wrapped by the error for a directory that has lost some of its data.
	ErrLost = errors.New("data are missing")
	// ErrUnreadable is wrapped by the error for a corrupt identity file.
	ErrUnreadable = errors.New("the file is damaged")
)

// An Identity says which member of which cluster owns a data directory. Its JSON form is a disk format.
type Identity struct {
	Format  int        `json:"format"`
	Cluster uint64     `json:"cluster"`
	Member  uint64     `json:"member"`
	Replica process.ID `json:"replica"`
	Name    string     `json:"name"`
	// Protocol wrote the log; see ProtocolName.
	Protocol string `json:"protocol,omitempty"`
	// Variant is process.Protocol.Variant.
	Variant string `json:"variant,omitempty"`
	// Amended means that the directory has what Variant stands for, or its successor, so the flags no longer count.
	Amended bool `json:"amended,omitempty"`
	AddressTable
	Lineage
	// Incarnation identifies the data of this directory. Incarnations are those that the other replicas had at their
	// first connection; see Peers.CheckIncarnation.
	Incarnation  uint64                `json:"life"`
	Incarnations map[process.ID]uint64 `json:"lives,omitempty"`
	// Logs are the log ends that the other replicas have reported. They may be SaveLogEndsEvery out of date.
	Logs map[process.ID]LogEnd `json:"logs,omitempty"`
	// Keys are the public keys of all members, if they sign their messages.
	Keys map[process.ID]signing.Public `json:"keys,omitempty"`
	// Founders is the number of founding members, whose replica IDs count from 1. Only a founder that signs has it,
	// and not if release 0.2 or earlier created the directory.
	Founders int `json:"founders,omitempty"`
	// Consortium is empty in other clusters.
	Consortium Consortium `json:"consortium,omitzero"`
	// Network describes the open network that the member belongs to; nil in a cluster. Only its mode reads it.
	Network json.RawMessage `json:"network,omitempty"`
	// Replicas are the member's replicas of further consensus groups.
	Replicas Replicas `json:"replicas,omitzero"`
	// Restored means that a restore wrote the store before the first start.
	Restored bool `json:"restored,omitempty"`
	// Origin says what the store was restored from; nil if release 0.2 or earlier restored it.
	Origin *Origin `json:"origin,omitempty"`
	// Started means that the log and the store have been created.
	Started bool `json:"started"`
}

// Replicas lists a member's replica IDs by consensus group. It keeps a replica from starting a second time without its
// data, which would let it vote twice.
type Replicas struct {
	Running map[uint32]process.ID `json:"running,omitempty"` // their stores and their records in the log must exist
	Gone    map[uint32]process.ID `json:"gone,omitempty"`    // the last one that was removed
}

// NewIdentity returns the identity of a member that knows only its name and its cluster.
func NewIdentity(name string, cluster uint64) *Identity {
	return &Identity{Format: identityFormat, Cluster: cluster, Name: name}
}

// RequireData returns ErrLost if one of the subdirectories is empty or missing.
func (id *Identity) RequireData(dir Dir, subdirs []string) error {
	for _, name := range subdirs {
		entries, err := dir.FS.ReadDir(dir.Join(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if len(entries) == 0 {
			return fmt.Errorf("%s of member %s (%x) is empty or missing: %w", dir.Join(name), id.Name, id.Member,
				ErrLost)
		}
	}
	return nil
}

// ProtocolName returns the protocol that wrote the member's log.
func (id *Identity) ProtocolName() string { return cmp.Or(id.Protocol, defaultProtocol) }

// JustRestored reports whether the member was restored from a backup and has not completed a start since.
func (id *Identity) JustRestored() bool { return id.Restored && !id.Started }

// InOpenNetwork reports whether the member belongs to a network that anybody may join.
func (id *Identity) InOpenNetwork() bool { return id.Network != nil }

// Unregistered reports whether the member has joined an open network, and so is not in the member list.
func (id *Identity) Unregistered() bool { return id.InOpenNetwork() && int(id.Replica) > id.Founders }

// HasOtherReplica reports whether another member may have the data. One that has never connected has none.
func (id *Identity) HasOtherReplica() bool {
	for peer := range id.Peers {
		if peer != id.Replica && id.Incarnations[peer] != 0 {
			return true
		}
	}
	return false
}

// channel identifies the cluster to the peer transport. Members with another protocol or other quorums get another
// value, so they never talk to this one.
func (id *Identity) channel() uint64 {
	c := id.Cluster
	if p := id.ProtocolName(); p != defaultProtocol {
		c ^= digest("protocol", p)
	}
	if id.Variant != "" {
		c ^= digest("variant", id.Variant)
	}
	return c
}
