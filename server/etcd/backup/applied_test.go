package backup

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"althing/server/kv"
)

// database returns a file without a protocol, as release 0.2 wrote them. Its one key has the value v and lease 7.
func database(t *testing.T, key string) *File {
	t.Helper()
	name := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(name, 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	w := &writer{ctx: t.Context(), dir: filepath.Dir(name), db: db}
	record := &mvccpb.KeyValue{Key: []byte(key), Value: []byte("v"), CreateRevision: 2, ModRevision: 2, Version: 1,
		Lease: 7}
	for _, step := range []func() error{
		w.begin, func() error { return w.put(revisionKey(2, 0, false), record) }, w.commit, db.Close,
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	f, err := Open(name, Options{SkipDigest: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	f.Leases, f.Members = []kv.Lease{{ID: 7}, {ID: 8}}, []kv.Member{{ID: 1, PeerURLs: []string{"a"}}}
	return f
}

// TestApplied: entries after the consistent index are refused exactly if they would change the database.
func TestApplied(t *testing.T) {
	type request = pb.InternalRaftRequest
	normal := func(r *request) entry {
		b, err := proto.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		return entry{data: b}
	}
	const on, off = pb.AlarmRequest_ACTIVATE, pb.AlarmRequest_DEACTIVATE
	k := []byte("k")
	put := func(lease int64) entry { return normal(&request{Put: &pb.PutRequest{Key: k, Lease: lease}}) }
	del := func(key, end string) entry {
		return normal(&request{DeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}})
	}
	grant := func(id int64) entry { return normal(&request{LeaseGrant: &pb.LeaseGrantRequest{ID: id, TTL: 5}}) }
	revoke := func(id int64) entry { return normal(&request{LeaseRevoke: &pb.LeaseRevokeRequest{ID: id}}) }
	alarm := func(a pb.AlarmRequest_AlarmAction) entry {
		return normal(&request{Alarm: &pb.AlarmRequest{Action: a, Alarm: pb.AlarmType_NOSPACE}})
	}
	putIf := func(value string) *pb.TxnRequest {
		return &pb.TxnRequest{
			Compare: []*pb.Compare{{Key: k, Target: pb.Compare_VALUE,
				TargetUnion: &pb.Compare_Value{Value: []byte(value)}}},
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: k}}}},
		}
	}
	nested := &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: putIf("v")}}}}
	future := putIf("v")
	future.Success = append(future.Success,
		&pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: k, Revision: 3}}})
	change := func(kind, id byte, url string) entry {
		context := `{"peerURLs":["` + url + `"]}`
		fields := []byte{0x10, kind, 0x18, id, 0x22, byte(len(context))}
		return entry{kind: entryConfChange, data: append(fields, context...)}
	}
	f := database(t, "k")
	for name, c := range map[string]struct {
		entries []entry
		changes bool
	}{
		"a new leader":           {[]entry{{}}, false},
		"a put":                  {[]entry{put(0)}, true},
		"a put on no lease":      {[]entry{put(9)}, false},
		"a put on a new lease":   {[]entry{grant(9), put(9), revoke(9)}, true},
		"a put without space":    {[]entry{alarm(on), put(0)}, false},
		"a put after an alarm":   {[]entry{alarm(on), alarm(off), put(0)}, true},
		"a deletion":             {[]entry{del("a", "\x00")}, true},
		"a deletion of nothing":  {[]entry{del("a", "k"), del("x", "")}, false},
		"a transaction":          {[]entry{normal(&request{Txn: putIf("v")})}, true},
		"a failed transaction":   {[]entry{normal(&request{Txn: putIf("w")})}, false},
		"a read of the future":   {[]entry{normal(&request{Txn: future})}, false},
		"a nested transaction":   {[]entry{normal(&request{Txn: nested})}, true},
		"a grant":                {[]entry{grant(9)}, true},
		"applied leases":         {[]entry{grant(8), grant(9), revoke(9)}, false},
		"a revocation":           {[]entry{revoke(8)}, true},
		"a revocation with keys": {[]entry{revoke(7), grant(7)}, true},
		"a new user":             {[]entry{normal(&request{AuthUserAdd: &pb.AuthUserAddRequest{Name: "u"}})}, true},
		"a new member":           {[]entry{change(addVoter, 2, "b")}, true},
		"a member at a used URL": {[]entry{change(addVoter, 2, "a")}, false},
		"a removal":              {[]entry{change(removeMember, 1, "")}, true},
		"a move":                 {[]entry{change(updateMember, 1, "b")}, true},
		"applied moves":          {[]entry{change(updateMember, 1, "b"), change(updateMember, 1, "a")}, false},
		"an unknown request":     {[]entry{{data: append(binary.AppendUvarint(nil, 77<<3|2), 0)}}, true},
		"an unknown entry":       {[]entry{{kind: 2}}, true},
	} {
		for i := range c.entries {
			c.entries[i].index = uint64(i + 1)
		}
		if err := f.checkApplied(c.entries); (err != nil) != c.changes {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOverwrittenEntries: entries that a later leader replaced do not count, and a gap is an error.
func TestOverwrittenEntries(t *testing.T) {
	w := &wal{applied: 1}
	for _, index := range []uint64{1, 2, 3, 4, 3} {
		if err := w.append(entry{index: index}); err != nil {
			t.Fatal(err)
		}
	}
	if len(w.entries) != 2 || w.append(entry{index: 5}) == nil {
		t.Errorf("entries: %v", w.entries)
	}
}

// TestOmitsOfEarlierFiles: a backup of release 0.2 does not name its protocol, but may show it.
func TestOmitsOfEarlierFiles(t *testing.T) {
	consortium := database(t, "k")
	if err := os.WriteFile(consortium.file.Name()+ExportSuffix, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for f, protocol := range map[*File]string{
		database(t, bucketProperties+"b"): "dynamo", consortium: "pnyx",
	} {
		if what, _, err := f.Omits(); what != Omits(protocol) || err != nil {
			t.Errorf("%s: %q, %v", protocol, what, err)
		}
	}
	if what, certain, err := database(t, "k").Omits(); what == "" || certain || err != nil {
		t.Errorf("without a sign: %q, %t, %v", what, certain, err)
	}
}
