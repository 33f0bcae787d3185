package backup

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"althing/server/kv"
)

// Change types and field numbers of raftpb.ConfChange, raftpb.ConfState, raftpb.Snapshot and snappb.Snapshot.
const (
	addVoter = iota
	removeMember
	updateMember
	addLearner

	fieldChangeType, fieldChangeNode, fieldChangeContext = 2, 3, 4
	fieldVoters, fieldLearners                           = 1, 2
	fieldSnapFileData, fieldSnapMetadata                 = 2, 2
	fieldMetadataConf                                    = 1
)

// A confChange is a request to change the membership. etcd validates it when it applies it.
type confChange struct {
	kind, id uint64
	PeerURLs []string `json:"peerURLs"`
	Promote  bool     `json:"isPromote"`
}

func confChangeOf(e *entry) (*confChange, error) {
	m, err := parse(e.data)
	c := &confChange{kind: m.number(fieldChangeType), id: m.number(fieldChangeNode)}
	if context := m.bytes(fieldChangeContext); err == nil && len(context) > 0 {
		err = json.Unmarshal(context, c)
	}
	if err != nil || e.kind != entryConfChange || c.kind > addLearner {
		return nil, fmt.Errorf("entry %d of the WAL is of an unknown kind", e.index)
	}
	return c, nil
}

// checkMembers reduces f.Members to those in Raft's configuration. After "etcdctl snapshot restore" or
// --force-new-cluster, some releases of etcd leave the members of the former cluster in the database.
func (f *File) checkMembers(dir string, w *wal) error {
	listed, known, err := configuration(dir, w)
	if err != nil {
		return err
	}
	added, removed := make(map[uint64]bool), make(map[uint64]bool)
	for i := range w.entries {
		e := &w.entries[i]
		if e.kind == entryNormal {
			continue
		}
		c, err := confChangeOf(e)
		switch {
		case err != nil:
			return err
		case c.kind == addVoter, c.kind == addLearner:
			added[c.id] = true
		case c.kind == removeMember && (e.index <= f.Index || f.findMember(c.id) == nil):
			removed[c.id] = true
		}
	}
	f.Members = slices.DeleteFunc(f.Members, func(m kv.Member) bool {
		return removed[m.ID] || (known || w.whole) && !added[m.ID] && !slices.Contains(listed, m.ID)
	})
	for _, id := range listed {
		if !removed[id] && f.findMember(id) == nil {
			return fmt.Errorf("member %x is in Raft's configuration, but not in the database", id)
		}
	}
	return nil
}

// configuration returns the members as of the last Raft snapshot, if there is one.
func configuration(dir string, w *wal) (ids []uint64, known bool, err error) {
	conf := w.conf
	if conf == nil {
		if conf, err = snapshotConf(filepath.Join(dir, snapDir)); conf == nil {
			return nil, false, err
		}
	}
	m, err := parse(conf)
	for _, f := range m {
		if f.id != fieldVoters && f.id != fieldLearners {
			continue
		}
		if f.bytes == nil {
			ids = append(ids, f.number)
		}
		for b := f.bytes; len(b) > 0; { // The list is packed.
			id, n := protowire.ConsumeVarint(b)
			if n < 0 {
				return nil, false, errRecord
			}
			ids, b = append(ids, id), b[n:]
		}
	}
	return ids, true, err
}

// snapshotConf returns the raftpb.ConfState in the newest snapshot file, or nil if there is no such file.
func snapshotConf(dir string) ([]byte, error) {
	names, err := filesOf(dir, ".snap")
	if len(names) == 0 {
		return nil, err
	}
	name := names[len(names)-1]
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	for _, id := range []protowire.Number{fieldSnapFileData, fieldSnapMetadata, fieldMetadataConf} {
		m, err := parse(b)
		if b = m.bytes(id); err != nil || b == nil {
			return nil, fmt.Errorf("read %s: %w", name, errRecord)
		}
	}
	return b, nil
}

// findMember returns nil if the database has no such member.
func (f *File) findMember(id uint64) *kv.Member {
	if i := slices.IndexFunc(f.Members, func(m kv.Member) bool { return m.ID == id }); i >= 0 {
		return &f.Members[i]
	}
	return nil
}

// changesMembers reports whether etcd would apply c to the members in the database, and change them.
func (f *File) changesMembers(c *confChange) bool {
	m := f.findMember(c.id)
	taken := slices.ContainsFunc(f.Members, func(other kv.Member) bool {
		return other.ID != c.id &&
			slices.ContainsFunc(c.PeerURLs, func(u string) bool { return slices.Contains(other.PeerURLs, u) })
	})
	switch {
	case c.kind == removeMember:
		return m != nil
	case c.kind == updateMember:
		return m != nil && !taken && !slices.Equal(m.PeerURLs, c.PeerURLs)
	case c.Promote:
		return m != nil && m.Learner
	}
	return m == nil && !taken && !slices.Contains(f.removed, c.id)
}
