package core

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"althing/process"
)

// replicaBits is the number of low bits of a member ID that hold the replica ID.
const replicaBits = 16

// ReplicaOf returns the replica ID in a member ID.
func ReplicaOf(member uint64) process.ID { return process.ID(member & (1<<replicaBits - 1)) }

// Hex formats a member or cluster ID as etcd does.
func Hex(id uint64) string { return fmt.Sprintf("%x", id) }

// founderID derives the member ID of a founder.
func founderID(replica process.ID, token, name string, urls []string) uint64 {
	return digest(append([]string{"member", token, name}, urls...)...)<<replicaBits | uint64(replica)
}

// digest hashes a list of strings. The result must be the same in all releases.
func digest(fields ...string) uint64 {
	h := sha256.New()
	for _, f := range fields {
		h.Write(binary.AppendUvarint(nil, uint64(len(f)))) // The length keeps the encoding unambiguous.
		h.Write([]byte(f))
	}
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// Found returns the identity of the named founder, and the records of all founders. founders has their peer URLs by
// name. Replica IDs follow the order of the names, so every founder computes the same records.
func Found(name, token string, founders map[string][]string) (*Identity, []Record, error) {
	if len(founders) == 0 {
		return nil, nil, errors.New("this member is new and has no cluster " +
			"to join: add --join=http://HOST:2379 with the client URL of a running member")
	}
	if len(founders) > process.MaxGroup {
		return nil, nil, fmt.Errorf("the cluster has %d founding members; the limit is %d", len(founders),
			process.MaxGroup)
	}
	names := slices.Sorted(maps.Keys(founders))
	fields := []string{"cluster", token}
	var records []Record
	id := NewIdentity(name, 0)
	for i, n := range names {
		urls := slices.Sorted(slices.Values(founders[n]))
		if n == "" || len(urls) == 0 {
			return nil, nil, fmt.Errorf("founding member %q has no name or no peer URL", n)
		}
		fields = append(fields, n, strings.Join(urls, ","))
		replica := process.ID(i + 1)
		r := Record{Replica: replica, ID: founderID(replica, token, n, urls), Name: n, PeerURLs: urls}
		records = append(records, r)
		if n == name {
			id.Replica, id.Member = replica, r.ID
		}
	}
	if id.Cluster = digest(fields...); id.Cluster == 0 {
		id.Cluster = 1
	}
	if id.Replica == 0 {
		return nil, nil, fmt.Errorf("%q is not among the founding members %s", name, strings.Join(names, ", "))
	}
	id.AddressTable = tableOf(0, records)
	return id, records, nil
}

// An Origin describes the data with which a restored member founds its cluster.
type Origin struct {
	Token string `json:"token"`
	// Digest identifies the restored data. It is a part of the cluster ID, so that members which were restored with
	// other data, or not at all, never count toward the same quorum.
	Digest string `json:"digest"`
	// Founders are the names of the founding members, in the order of their replica IDs.
	Founders []string `json:"founders"`
	// Unbound means that the restore was given no founders, so the flags of the first start name them.
	Unbound bool `json:"unbound,omitempty"`
	// Etcd is set if the data were converted from a directory of etcd.
	Etcd *EtcdState `json:"etcd,omitempty"`
	// Store is set if the backup had data outside the etcd API.
	Store *StoreOrigin `json:"store,omitempty"`
}

// A StoreOrigin describes the restored data of a leaderless store, which the member's first start loads.
type StoreOrigin struct {
	Protocol string `json:"protocol"`
	Digest   string `json:"digest"` // of the file that has them until then
	Bytes    int64  `json:"bytes"`
	Revision int64  `json:"revision"` // at which the new cluster begins
	// Founding is backup.StoreInfo.Founding.
	Founding string `json:"founding,omitempty"`
	// Rules is backup.StoreInfo.Rules.
	Rules []byte `json:"rules,omitempty"`
}

// An EtcdState describes a data directory of etcd at the time of its conversion.
type EtcdState struct {
	Revision int64  `json:"revision"`
	Index    uint64 `json:"index"`
	// Access changes with users and roles, whose changes do not advance Revision.
	Access string `json:"access,omitempty"`
	// Begins is the first revision of the converted cluster.
	Begins int64 `json:"begins,omitempty"`
	// Passwords means that the founders may have different hashes of the same passwords.
	Passwords bool `json:"passwords,omitempty"`
}

// Found is like the function Found, for a cluster that starts with restored data. It records the founders in o.
func (o *Origin) Found(name string, founders map[string][]string) (*Identity, []Record, error) {
	token := o.Token
	if o.Etcd == nil { // The names of backups contain member IDs, which therefore must not be those of the old cluster.
		token += "\nrestored " + o.Digest
	}
	id, records, err := Found(name, token, founders)
	if err != nil {
		return nil, nil, err
	}
	o.Founders = slices.Sorted(maps.Keys(founders))
	id.Cluster = digest("restored", Hex(id.Cluster), o.Digest) | 1
	id.Restored, id.Origin = true, o
	return id, records, nil
}

// Converted reports whether the member's store was converted from a data directory of etcd.
func (id *Identity) Converted() bool { return id.Origin != nil && id.Origin.Etcd != nil }
