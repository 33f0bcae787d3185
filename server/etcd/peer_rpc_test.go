package etcd_test

import (
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd"
)

// TestLeaderIsAsked: what only the leader knows, a client gets from any member: also if
// members cannot reach one another at their client addresses, as with the default
// addresses on several hosts, and also from a leader of an earlier release.
func TestLeaderIsAsked(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"by the links":    func(c *cluster) { c.hidden = true },
		"earlier release": func(c *cluster) { c.earlier = true },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, etcd.Limits{}, change)
			client, ctx := c.dial(c.follower()), testContext(t)
			lease := must[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, 60)).ID
			put(t, client, "k", "v", clientv3.WithLease(lease))
			if r := must[*clientv3.LeaseKeepAliveResponse](t)(client.KeepAliveOnce(ctx, lease)); r.TTL != 60 {
				t.Errorf("renewed: %v", r)
			}
			r := must[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))
			if r.GrantedTTL != 60 || r.TTL < 1 || len(r.Keys) != 1 {
				t.Errorf("time to live: %v", r)
			}
			if _, err := client.KeepAliveOnce(ctx, 12345); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				t.Errorf("a lease that there is not: %v", err)
			}
			if _, err := client.MemberRemove(ctx, 12345); !errors.Is(err, rpctypes.ErrMemberNotFound) {
				t.Errorf("a member that there is not: %v", err)
			}
			must[*clientv3.MemberAddResponse](t)(client.MemberAddAsLearner(ctx, []string{"http://127.0.0.1:1"}))
		})
	}
}
