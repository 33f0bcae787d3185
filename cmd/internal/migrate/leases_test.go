package migrate

import (
	"context"
	"errors"
	"maps"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// lessor is the leases of a cluster whose minimum time to live is 2 s.
type lessor struct {
	clientv3.Lease
	ttls map[clientv3.LeaseID]int64
	held clientv3.LeaseID // has a key
}

func (l *lessor) Leases(context.Context) (*clientv3.LeaseLeasesResponse, error) {
	r := &clientv3.LeaseLeasesResponse{}
	for id := range l.ttls {
		r.Leases = append(r.Leases, clientv3.LeaseStatus{ID: id})
	}
	return r, nil
}

func (l *lessor) TimeToLive(
	_ context.Context, id clientv3.LeaseID, _ ...clientv3.LeaseOption,
) (*clientv3.LeaseTimeToLiveResponse, error) {
	r := &clientv3.LeaseTimeToLiveResponse{GrantedTTL: l.ttls[id]}
	if id == l.held {
		r.Keys = [][]byte{[]byte("k")}
	}
	return r, nil
}

func (l *lessor) Grant(_ context.Context, ttl int64) (*clientv3.LeaseGrantResponse, error) {
	l.ttls[99] = max(ttl, 2)
	return &clientv3.LeaseGrantResponse{ID: 99, TTL: l.ttls[99]}, nil
}

func (l *lessor) Revoke(_ context.Context, id clientv3.LeaseID) (*clientv3.LeaseRevokeResponse, error) {
	if l.ttls[id] == 0 {
		return nil, rpctypes.ErrLeaseNotFound
	}
	delete(l.ttls, id)
	return &clientv3.LeaseRevokeResponse{}, nil
}

// TestMatchLeases: the target ends with the source's leases and times to live, or the copy differs.
func TestMatchLeases(t *testing.T) {
	type ttls = map[clientv3.LeaseID]int64
	for _, c := range []struct {
		name           string
		from, to, want ttls
		held           clientv3.LeaseID
		err            error
	}{
		{"left by an earlier run", ttls{1: 60}, ttls{1: 60, 2: 60}, ttls{1: 60}, 1, nil},
		{"raised to the minimum", ttls{1: 1}, ttls{1: 2}, ttls{1: 2}, 1, nil},
		{"another lease with a key", ttls{}, ttls{2: 60}, ttls{2: 60}, 2, ErrDiffers},
		{"granted again for less", ttls{1: 30}, ttls{1: 600}, ttls{1: 600}, 1, ErrDiffers},
		{"granted again for more", ttls{1: 600}, ttls{1: 30}, ttls{1: 30}, 1, ErrDiffers},
	} {
		o := Options{From: &clientv3.Client{Lease: &lessor{ttls: c.from}},
			To: &clientv3.Client{Lease: &lessor{ttls: c.to, held: c.held}}}
		_, err := o.matchLeases(t.Context(), &target{c: o.To, leases: map[int64]bool{1: c.from[1] > 0}})
		if !errors.Is(err, c.err) || !maps.Equal(c.to, c.want) {
			t.Errorf("%s: the target has %v: %v", c.name, c.to, err)
		}
	}
}
