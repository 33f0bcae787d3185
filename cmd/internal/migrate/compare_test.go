package migrate

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// onePage is a cluster whose keys fit into one response.
type onePage struct {
	clientv3.KV
	kvs []*mvccpb.KeyValue
}

func (p onePage) Get(context.Context, string, ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return &clientv3.GetResponse{Header: &pb.ResponseHeader{}, Kvs: p.kvs}, nil
}

// TestCompare: a copy differs by any key, value, lease or order, but not by the numbers of its revisions.
func TestCompare(t *testing.T) {
	key := func(name, value string, lease, create, mod int64) *mvccpb.KeyValue {
		return &mvccpb.KeyValue{Key: []byte(name), Value: []byte(value), Lease: lease, CreateRevision: create,
			ModRevision: mod}
	}
	compare := func(kvs ...*mvccpb.KeyValue) (int, error) {
		source := []*mvccpb.KeyValue{key("a", "1", 7, 2, 9), key("b", "2", 0, 5, 5)}
		o := Options{From: &clientv3.Client{KV: onePage{kvs: source}}, To: &clientv3.Client{KV: onePage{kvs: kvs}}}
		return o.compare(t.Context())
	}
	a, b := key("a", "1", 7, 101, 103), key("b", "2", 0, 102, 102)
	if keys, err := compare(key(markerKey, "", 0, 100, 104), a, b); keys != 2 || err != nil {
		t.Errorf("an equal copy: %d keys, %v", keys, err)
	}
	for name, kvs := range map[string][]*mvccpb.KeyValue{
		"a missing key":     {b},
		"an extra key":      {a, b, key("c", "", 0, 104, 104)},
		"another value":     {key("a", "2", 7, 101, 103), b},
		"a lost lease":      {key("a", "1", 0, 101, 103), b},
		"a later creation":  {key("a", "1", 7, 103, 103), b},
		"an earlier change": {key("a", "1", 7, 101, 101), b},
	} {
		if _, err := compare(kvs...); !errors.Is(err, ErrDiffers) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// busy is a source whose revision grows with every read.
type busy struct {
	clientv3.KV
	clientv3.Lease
	revision int64
	changes  chan clientv3.WatchResponse
}

func (b *busy) Get(context.Context, string, ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	b.revision++
	event := &clientv3.Event{Kv: &mvccpb.KeyValue{Key: []byte("k"), ModRevision: b.revision}}
	header := &pb.ResponseHeader{Revision: b.revision}
	b.changes <- clientv3.WatchResponse{Header: header, Events: []*clientv3.Event{event}}
	return &clientv3.GetResponse{Header: header}, nil
}

func (*busy) Leases(context.Context) (*clientv3.LeaseLeasesResponse, error) {
	return &clientv3.LeaseLeasesResponse{}, nil
}

// accepting is a target that acknowledges every transaction, and shows no keys.
type accepting struct{ onePage }

func (a accepting) Txn(context.Context) clientv3.Txn { return a }
func (a accepting) If(...clientv3.Cmp) clientv3.Txn  { return a }
func (a accepting) Then(...clientv3.Op) clientv3.Txn { return a }
func (a accepting) Else(...clientv3.Op) clientv3.Txn { return a }
func (accepting) Commit() (*clientv3.TxnResponse, error) {
	return &clientv3.TxnResponse{Succeeded: true}, nil
}

// TestStillWritten: comparisons that find no difference do not count while the source changes.
func TestStillWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &busy{changes: make(chan clientv3.WatchResponse, 100)}
		o := Options{From: &clientv3.Client{KV: source, Lease: source},
			To: &clientv3.Client{KV: accepting{}, Lease: source}, Told: func(Progress) {}}
		err := o.finish(t.Context(), &target{c: o.To}, &watch{changes: source.changes}, &Result{})
		if !errors.Is(err, ErrWritten) {
			t.Error(err)
		}
	})
}
