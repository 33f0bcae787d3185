package backup

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"althing/server/kv"
	"althing/server/kv/auth"
)

// fieldV2 is set in a request for the v2 store, whether or not an InternalRaftRequest wraps it. etcd keeps the names
// and the version of its members there, and also writes them to the database.
const fieldV2 = 2

// checkApplied returns an error if an entry after the database's consistent index would change the database.
//
// The presence of such entries proves nothing: etcd 3.4 advances that index only when keys or users change, so even
// after a clean stop it is followed by failed transactions, lease grants and the like. If no entry changes the state
// in the database, then that state is also the result of the whole log. In doubt, an entry counts as a change.
func (f *File) checkApplied(entries []entry) error {
	s := &dryRun{f: f, leases: make(map[int64]bool), noSpace: f.Raised(kv.NoSpace)}
	for _, l := range f.Leases {
		s.leases[l.ID] = true
	}
	leases := maps.Clone(s.leases)
	updated := make(map[uint64]bool) // Only the last update of a member counts.
	for i := range entries {
		e := &entries[i]
		if e.index <= f.Index {
			continue
		}
		changes, err := s.changes(e, updated)
		if err != nil {
			return err
		}
		if changes {
			return fmt.Errorf("%w: entry %d", errNotApplied, e.index)
		}
	}
	if !maps.Equal(leases, s.leases) || slices.Contains(slices.Collect(maps.Values(updated)), true) {
		return fmt.Errorf("%w: a lease or a peer URL", errNotApplied)
	}
	return nil
}

var errNotApplied = errors.New("etcd was killed or was still taking writes, and has a change only in its " +
	"write-ahead log")

// A dryRun evaluates requests against the state in a database.
type dryRun struct {
	f       *File
	leases  map[int64]bool
	noSpace bool
	keys    map[string]*kv.KeyValue // without values; nil until a request needs them
	values  map[string][]byte       // of the keys that were compared by value
	err     error                   // of reading the database
}

func (s *dryRun) changes(e *entry, updated map[uint64]bool) (bool, error) {
	if e.kind != entryNormal {
		c, err := confChangeOf(e)
		if err != nil {
			return false, err
		}
		if c.kind == updateMember {
			updated[c.id] = s.f.changesMembers(c)
			return false, nil
		}
		return s.f.changesMembers(c), nil
	}
	if m, err := parse(e.data); err == nil && m.bytes(fieldV2) != nil {
		return false, nil
	}
	r := new(pb.InternalRaftRequest)
	if err := proto.Unmarshal(e.data, r); err != nil || len(r.ProtoReflect().GetUnknown()) > 0 {
		return false, fmt.Errorf("entry %d of the WAL has a request of an unknown kind", e.index)
	}
	changes := s.request(r)
	return changes, s.err
}

func (s *dryRun) request(r *pb.InternalRaftRequest) bool {
	t := s.f.Access
	who := auth.Identity{User: r.GetHeader().GetUsername(), Revision: r.GetHeader().GetAuthRevision()}
	admin := t.CheckRoot(who) == nil
	if who.Revision < t.Revision {
		who.User = "" // For keys, etcd refuses a token that is older than the last change of users or roles.
	}
	switch {
	case r.Put != nil:
		return s.writes(who, []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: r.Put}}}, true)
	case r.DeleteRange != nil:
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r.DeleteRange}}
		return s.writes(who, []*pb.RequestOp{op}, false)
	case r.Txn != nil:
		puts := slices.ContainsFunc(slices.Concat(r.Txn.Success, r.Txn.Failure),
			func(op *pb.RequestOp) bool { return op.GetRequestPut() != nil })
		return s.writes(who, s.chosen(r.Txn), puts)
	case r.Compaction != nil:
		return r.Compaction.Revision > s.f.Compacted && r.Compaction.Revision <= s.f.Revision
	case r.LeaseGrant != nil:
		if !s.noSpace && r.LeaseGrant.TTL <= kv.MaxTTL {
			s.leases[r.LeaseGrant.ID] = true
		}
	case r.LeaseRevoke != nil:
		if !s.leases[r.LeaseRevoke.ID] {
			return false
		}
		delete(s.leases, r.LeaseRevoke.ID)
		for _, k := range s.current() {
			if k.Lease == r.LeaseRevoke.ID {
				return true
			}
		}
	case r.Alarm.GetAlarm() == pb.AlarmType_NOSPACE && r.Alarm.Action != pb.AlarmRequest_GET:
		s.noSpace = r.Alarm.Action == pb.AlarmRequest_ACTIVATE
	default:
		return admin && changesAccess(t, r)
	}
	return false
}

// chosen returns the operations that a transaction would do. All its comparisons see the state before it.
func (s *dryRun) chosen(t *pb.TxnRequest) (ops []*pb.RequestOp) {
	branch := t.Success
	if slices.ContainsFunc(t.Compare, func(c *pb.Compare) bool { return !s.holds(c) }) {
		branch = t.Failure
	}
	for _, op := range branch {
		if inner := op.GetRequestTxn(); inner != nil {
			ops = append(ops, s.chosen(inner)...)
		} else {
			ops = append(ops, op)
		}
	}
	return ops
}

func (s *dryRun) holds(from *pb.Compare) bool {
	var c kv.Compare
	CompareOf(from, &c)
	found := s.within(c.Key, c.End)
	if len(found) == 0 {
		return kv.NoKeys.Decides(&c)
	}
	return !slices.ContainsFunc(found, func(k *kv.KeyValue) bool {
		if c.Target == kv.CompareValue {
			k = &kv.KeyValue{Value: s.value(k)}
		}
		return !c.Holds(k)
	})
}

// CompareOf translates a comparison of the etcd API. A target or a relation that is unknown stays unknown.
func CompareOf(from *pb.Compare, c *kv.Compare) {
	c.Key, c.End = from.GetKey(), from.GetRangeEnd()
	c.Target = kv.CompareTarget(min(uint32(from.GetTarget()), math.MaxUint8))
	c.Result = kv.CompareResult(min(uint32(from.GetResult()), math.MaxUint8))
	// The number of another target than the one named does not count.
	switch c.Target {
	case kv.CompareVersion:
		c.Number = from.GetVersion()
	case kv.CompareCreate:
		c.Number = from.GetCreateRevision()
	case kv.CompareMod:
		c.Number = from.GetModRevision()
	case kv.CompareLease:
		c.Number = from.GetLease()
	case kv.CompareValue:
		c.Value = from.GetValue()
	}
}

// writes reports whether operations that succeed or fail together would change a key.
func (s *dryRun) writes(who auth.Identity, ops []*pb.RequestOp, needsSpace bool) (changes bool) {
	if needsSpace && s.noSpace {
		return false
	}
	for _, op := range ops {
		if p := op.GetRequestPut(); p != nil {
			if p.Lease != 0 && !s.leases[p.Lease] || s.f.Access.Permit(who, auth.Write, p.Key, nil) != nil ||
				(p.IgnoreValue || p.IgnoreLease) && len(s.within(p.Key, nil)) == 0 {
				return false
			}
			changes = true
		} else if d := op.GetRequestDeleteRange(); d != nil {
			if s.f.Access.Permit(who, auth.Write, d.Key, d.RangeEnd) != nil {
				return false
			}
			changes = changes || len(s.within(d.Key, d.RangeEnd)) > 0
		} else if at := op.GetRequestRange().GetRevision(); at > s.f.Revision || at > 0 && at < s.f.Compacted {
			return false
		}
	}
	return changes
}

// within returns the keys of a range.
func (s *dryRun) within(key, end []byte) (found []*kv.KeyValue) {
	if len(end) == 0 {
		if k := s.current()[string(key)]; k != nil {
			found = append(found, k)
		}
		return found
	}
	span := kv.SpanOf(key, end)
	for _, k := range s.current() {
		if span.Contains(k.Key) {
			found = append(found, k)
		}
	}
	return found
}

// current returns the keys that exist.
func (s *dryRun) current() map[string]*kv.KeyValue {
	if s.keys != nil {
		return s.keys
	}
	s.keys, s.values = make(map[string]*kv.KeyValue), make(map[string][]byte)
	s.each(func(e *kv.Event) {
		k := e.KV
		if k.Value = nil; e.Delete {
			delete(s.keys, string(k.Key))
		} else {
			s.keys[string(k.Key)] = &k
		}
	})
	return s.keys
}

// value reads the value of a key that exists. Values are rarely compared, and may not all fit into memory.
func (s *dryRun) value(k *kv.KeyValue) []byte {
	v, ok := s.values[string(k.Key)]
	if !ok {
		s.each(func(e *kv.Event) {
			if e.KV.Mod == k.Mod && slices.Equal(e.KV.Key, k.Key) {
				v = e.KV.Value
			}
		})
		s.values[string(k.Key)] = v
	}
	return v
}

func (s *dryRun) each(do func(*kv.Event)) {
	s.err = errors.Join(s.err, s.f.Changes(func(c *kv.Change) error {
		for i := range c.Events {
			do(&c.Events[i])
		}
		return nil
	}))
}

// changesAccess reports whether a request of an administrator would change users or roles.
func changesAccess(t *auth.Table, r *pb.InternalRaftRequest) bool {
	has := func(user, role string) bool { return t.User(user) != nil && t.User(user).Has(role) }
	switch {
	case r.AuthEnable != nil:
		return !t.On && has(auth.Root, auth.Root)
	case r.AuthDisable != nil:
		return t.On
	case r.AuthUserAdd != nil:
		return r.AuthUserAdd.Name != "" && t.User(r.AuthUserAdd.Name) == nil
	case r.AuthUserDelete != nil:
		return t.User(r.AuthUserDelete.Name) != nil && !(t.On && r.AuthUserDelete.Name == auth.Root)
	case r.AuthUserChangePassword != nil:
		return t.User(r.AuthUserChangePassword.Name) != nil
	case r.AuthUserGrantRole != nil:
		g := r.AuthUserGrantRole
		return t.User(g.User) != nil && !has(g.User, g.Role) && (g.Role == auth.Root || t.Role(g.Role) != nil)
	case r.AuthUserRevokeRole != nil:
		return has(r.AuthUserRevokeRole.Name, r.AuthUserRevokeRole.Role)
	case r.AuthRoleAdd != nil:
		return r.AuthRoleAdd.Name != "" && t.Role(r.AuthRoleAdd.Name) == nil
	case r.AuthRoleDelete != nil:
		return t.Role(r.AuthRoleDelete.Role) != nil
	case r.AuthRoleGrantPermission != nil:
		g := r.AuthRoleGrantPermission
		return t.Role(g.Name) != nil && !slices.ContainsFunc(t.Role(g.Name).Grants,
			func(has auth.Grant) bool { return proto.Equal(PermissionOf(&has), g.Perm) })
	case r.AuthRoleRevokePermission != nil:
		g := r.AuthRoleRevokePermission
		return t.Role(g.Role) != nil && slices.ContainsFunc(t.Role(g.Role).Grants,
			func(has auth.Grant) bool { return slices.Equal(has.Key, g.Key) && slices.Equal(has.End, g.RangeEnd) })
	}
	return false // Reads, logins, lease checkpoints and version changes leave nothing to convert.
}
