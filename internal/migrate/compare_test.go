package migrate

import (
	"context"
	"errors"
	"testing"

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
