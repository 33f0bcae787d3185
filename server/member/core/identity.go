package member

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/dynamo"
	"althing/protocol/raft"
	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/mode/sharded"
)

const (
	identityFile   = "member.json"
	identityFormat = 1
	logDir         = "wal"
	storeDir       = "kv"
	scratchDir     = "tmp"
	// replicaBits of the number that clients know are the replica's.
	replicaBits = 16
)

// ErrEtcd says that a directory has the data of a member of etcd, and none of ours.
var ErrEtcd = errors.New("the directory contains data of etcd")

// ErrLost is wrapped by the error for a directory whose data are gone.
var ErrLost = errors.New("data are missing")

// errUnreadable says that the file of the identity makes no sense.
var errUnreadable = errors.New("the file is damaged")

// An identity is who a member is, as its directory keeps it.
type identity struct {
	Format  int        `json:"format"`
	Cluster uint64     `json:"cluster"`
	Member  uint64     `json:"member"`
	Replica process.ID `json:"replica"`
	Name    string     `json:"name"`
	// Protocol is what the log is of; "" is raft.
	Protocol string `json:"protocol,omitempty"`
	// Variant is process.Protocol.Variant.
	Variant string `json:"variant,omitempty"`
	table
	lineage
	// Incarnation names the data of this directory, and Lives those of the other
	// replicas as they were when first met: see Member.meet.
	Incarnation  uint64                `json:"life"`
	Incarnations map[process.ID]uint64 `json:"lives,omitempty"`
	// Logs say how far the others' logs are known to have grown: see Member.heard. They
	// may lack the last minute.
	Logs map[process.ID]logEnd `json:"logs,omitempty"`
	// Keys are the public keys of all members, where they sign what they say.
	Keys map[process.ID]signing.Public `json:"keys,omitempty"`
	// Replicas are those of ranges that the member runs.
	Replicas sharded.Roster `json:"replicas,omitzero"`
	// Restored says that the store was there before the first start: see Restoration.
	Restored bool `json:"restored,omitempty"`
	// Origin says what the store was restored from; nil if release 0.2 or earlier restored it.
	Origin *origin `json:"origin,omitempty"`
	// Started says that log and store have been there.
	Started bool `json:"started"`
}

// loadIdentity returns nil if the directory has none.
func loadIdentity(dir string) (*identity, error) {
	name := filepath.Join(dir, identityFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err := unfinished(dir); err != nil {
			return nil, err
		}
		etcd := backup.IsDirectory(dir) // Its --wal-dir may have the name of our log.
		for _, d := range []string{storeDir, logDir} {
			if _, err := os.Stat(filepath.Join(dir, d)); err == nil && !(etcd && d == logDir) {
				return nil, fmt.Errorf("%s has %s but no %s: %w", dir, d, identityFile, ErrLost)
			}
		}
		if etcd {
			return nil, ErrEtcd
		}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	id := new(identity)
	if err := json.Unmarshal(b, id); err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", name, errUnreadable, err)
	}
	if id.Format != identityFormat {
		return nil, fmt.Errorf("read %s: the file has format %d, but this release reads only format "+
			"%d", name, id.Format, identityFormat)
	}
	if id.Cluster == 0 || id.Replica == 0 || replicaOf(id.Member) != id.Replica {
		return nil, fmt.Errorf("read %s: %w: the IDs in it are invalid", name, errUnreadable)
	}
	return id, cmp.Or(id.whole(dir), id.superseded(dir))
}

// whole returns an error if the log or the store of a member that has run is missing.
func (id *identity) whole(dir string) error {
	parts := []string{storeDir, logDir}
	switch {
	case id.Restored && !id.Started:
		parts = parts[:1]
	case !id.Started:
		return nil
	}
	if id.Protocol == dynamo.Protocol.Name && id.Started {
		parts = append(parts, dataDir)
	}
	for group, replica := range id.Replicas.Running {
		parts = append(parts, filepath.Join(rangesDir, sharded.DirOf(group, replica)))
	}
	for _, d := range parts {
		inside, err := os.ReadDir(filepath.Join(dir, d))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if len(inside) == 0 {
			return fmt.Errorf("%s of member %s (%x) is empty or missing: %w", filepath.Join(dir, d), id.Name, id.Member,
				ErrLost)
		}
	}
	return nil
}

// protocol returns the protocol that wrote the member's log.
func (id *identity) protocol() string { return cmp.Or(id.Protocol, raft.Protocol.Name) }

// channel names the cluster to the members' links: those that run another
// protocol, or it with other quorums, are not talked to.
func (id *identity) channel() uint64 {
	c := id.Cluster
	if p := id.protocol(); p != raft.Protocol.Name {
		c ^= digest("protocol", p)
	}
	if id.Variant != "" {
		c ^= digest("variant", id.Variant)
	}
	return c
}

// save writes the identity so that a crash leaves the old file or the new.
func (id *identity) save(dir string) error {
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(dir, identityFile), append(b, '\n'))
}

// WriteFile puts a file in place durably: whatever happens, there is the old
// one or the new.
func WriteFile(name string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return syncDir(filepath.Dir(name))
}

// emptyScratch returns the directory for temporary files, and removes what a crash has left
// there.
func emptyScratch(dir string) (string, error) {
	dir = filepath.Join(dir, scratchDir)
	if err := os.RemoveAll(dir); err != nil {
		return "", fmt.Errorf("remove temporary files: %w", err)
	}
	return dir, os.Mkdir(dir, 0o700)
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func replicaOf(member uint64) process.ID { return process.ID(member & (1<<replicaBits - 1)) }

// number makes the number that clients know a replica by.
func number(replica process.ID, token, name string, urls []string) uint64 {
	return digest(append([]string{"member", token, name}, urls...)...)<<replicaBits | uint64(replica)
}

// digest is the same on all members and in all releases.
func digest(words ...string) uint64 {
	h := sha256.New()
	for _, w := range words {
		h.Write(binary.AppendUvarint(nil, uint64(len(w)))) // so that no two lists look alike
		h.Write([]byte(w))
	}
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// found returns the identity of the founding member with that name, the first group,
// and the records of all founding members.
func found(name, token string, founders map[string][]string) (*identity, process.Group, []kv.Member, error) {
	if len(founders) == 0 {
		return nil, process.Group{}, nil, errors.New("this member is new and has no cluster " +
			"to join: add --join=http://HOST:2379 with the client URL of a running member")
	}
	if len(founders) > process.MaxGroup {
		return nil, process.Group{}, nil, fmt.Errorf("the cluster has %d founding members; the limit is "+
			"%d", len(founders), process.MaxGroup)
	}
	names := slices.Sorted(maps.Keys(founders))
	words := []string{"cluster", token}
	var group process.Group
	var members []kv.Member
	id := &identity{Format: identityFormat, Name: name}
	for i, n := range names {
		urls := slices.Sorted(slices.Values(founders[n]))
		if n == "" || len(urls) == 0 {
			return nil, process.Group{}, nil, fmt.Errorf("founding member %q has no name or no peer URL", n)
		}
		words = append(words, n, strings.Join(urls, ","))
		replica := process.ID(i + 1)
		group.Voters = append(group.Voters, replica)
		m := kv.Member{Replica: uint16(replica), ID: number(replica, token, n, urls), PeerURLs: urls}
		members = append(members, m)
		if n == name {
			id.Replica, id.Member = replica, m.ID
		}
	}
	if id.Cluster = digest(words...); id.Cluster == 0 {
		id.Cluster = 1
	}
	if id.Replica == 0 {
		return nil, process.Group{}, nil, fmt.Errorf("%q is not among the founding members "+
			"%s", name, strings.Join(names, ", "))
	}
	return id, group, members, nil
}
