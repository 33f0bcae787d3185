package concurrency

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// A slowKV takes some time for each transaction, as a member without a quorum does until its timeout.
type slowKV struct {
	pb.UnimplementedKVServer
	takes    time.Duration
	finished bool
}

func (s *slowKV) Txn(ctx context.Context, _ *pb.TxnRequest) (*pb.TxnResponse, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(s.takes):
		s.finished = true
		return new(pb.TxnResponse), nil
	}
}

func TestGivingUpOutlastsTheClientButNotTheServer(t *testing.T) {
	for _, c := range []struct {
		name            string
		takes           time.Duration
		closed, removed bool
	}{
		{"a slow removal", time.Minute, false, true},
		{"a quick removal during a shutdown", giveUpGrace / 2, true, true},
		{"a slow removal during a shutdown", time.Minute, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			call, hangUp := context.WithCancel(t.Context())
			hangUp()
			kv, closed := &slowKV{takes: c.takes}, make(chan struct{})
			if c.closed {
				close(closed)
			}
			(&Handlers{KV: kv, Closed: closed}).giveUp(call, new(place))
			if kv.finished != c.removed {
				t.Errorf("%s: it has waited for the end: %t", c.name, kv.finished)
			}
		})
	}
}
