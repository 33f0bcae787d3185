package etcd

import (
	"bytes"
	"math/rand/v2"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"althing/server/kv"
)

func marshal(t testing.TB, m proto.Message) []byte {
	t.Helper()
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Responses that are written field by field have the bytes that the generated code writes.
func TestFields(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	number := func() int64 { return int64(rnd.Uint64()) >> rnd.IntN(65) * int64(rnd.IntN(2)) }
	some := func() []byte { return bytes.Repeat([]byte{7}, rnd.IntN(300)*rnd.IntN(2)) }
	for range 2000 {
		h := &pb.ResponseHeader{ClusterId: uint64(number()), MemberId: uint64(number()), Revision: number(),
			RaftTerm: uint64(number())}
		header := appendHeader(nil, h.ClusterId, h.MemberId, h.Revision, h.RaftTerm)
		want := &pb.RangeResponse{Header: h, Count: number(), More: rnd.IntN(2) == 0}
		got := bytes.Clone(header)
		for range rnd.IntN(3) {
			p := &kv.KeyValue{Key: some(), Value: some(), Create: number(), Mod: number(), Version: number(),
				Lease: number()}
			before := len(got)
			if got = appendKeyValue(got, p); len(got)-before != keyValueBytes(p) {
				t.Fatalf("%+v takes %d bytes, not %d", p, len(got)-before, keyValueBytes(p))
			}
			want.Kvs = append(want.Kvs, pbKV(p))
		}
		if got = appendRangeEnd(got, want.Count, want.More); !bytes.Equal(got, marshal(t, want)) {
			t.Fatalf("%v is written as %x", want, got)
		}
		event := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: some()}}
		watched := &pb.WatchResponse{Header: h, WatchId: number(), Events: []*mvccpb.Event{event}}
		got = appendBytes(appendNumber(header, fieldWatchID, watched.WatchId), fieldWatchEvents, marshal(t, event))
		if !bytes.Equal(got, marshal(t, watched)) {
			t.Fatalf("%v is written as %x", watched, got)
		}
	}
}

// A request that is read field by field means what the generated code reads, with nothing left out.
func FuzzPlainRequests(f *testing.F) {
	k := []byte("k")
	for _, m := range []proto.Message{
		&pb.PutRequest{Key: k, Value: k, Lease: -1}, &pb.PutRequest{Key: k, PrevKv: true}, &pb.PutRequest{Value: k},
		&pb.PutRequest{Key: k, IgnoreLease: true}, &pb.RangeRequest{Key: k, Serializable: true},
		&pb.RangeRequest{Key: k, RangeEnd: k}, &pb.RangeRequest{Key: k, Revision: 1},
		&pb.RangeRequest{Key: k, CountOnly: true},
	} {
		b := marshal(f, m)
		f.Add(b)
		f.Add(b[:len(b)-1])
		f.Add(append(b, marshal(f, &pb.PutRequest{Key: []byte("the later key counts")})...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		same := func(got, want proto.Message) {
			if err := proto.Unmarshal(b, want); err != nil || !proto.Equal(got, want) {
				t.Fatalf("%x is read as %v, and is %v (%v)", b, got, want, err)
			}
		}
		if p, ok := plainPut(b); ok {
			same(&pb.PutRequest{Key: p.Key, Value: p.Value, Lease: p.Lease}, new(pb.PutRequest))
		}
		if key, serializable, ok := plainGet(b); ok {
			same(&pb.RangeRequest{Key: key, Serializable: serializable}, new(pb.RangeRequest))
		}
	})
}

// What the official client sends for a put and a get takes the fast path.
func TestUsualRequestsArePlain(t *testing.T) {
	if _, ok := plainPut(marshal(t, &pb.PutRequest{Key: []byte("k"), Value: []byte("v"), Lease: 7})); !ok {
		t.Error("a put with a lease is not plain")
	}
	if _, _, ok := plainGet(marshal(t, &pb.RangeRequest{Key: []byte("k"), Serializable: true})); !ok {
		t.Error("a get is not plain")
	}
}
