package member

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/process"
	"althing/retry"
	"althing/server/capability"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// errNotAdded is wrapped by the error for a member that is not in the member list.
var errNotAdded = errors.New("no member with this peer URL has been added")

// joinBackoff paces a member that was started before it was added.
var joinBackoff = retry.Policy{Initial: 100 * time.Millisecond, Max: time.Second, Multiplier: 2, Jitter: 0.25}

// An askFunc requests the member list at some URLs.
type askFunc func(ctx context.Context, urls []string) (*deploy.Introduction, error)

// join asks other members for this member's identity. A member that was started before it was added waits for that.
func (b *bootstrap) join(ctx context.Context) (*core.Identity, error) {
	c, h := b.config, b.host
	peerURLs, err := b.mode.JoinURLs()
	if err != nil {
		return nil, err
	}
	cluster := clusterClient{h, &c.ClientTLS}
	ask, through := cluster.askClients, c.Join
	if len(c.Join) == 0 {
		ask, through = cluster.askPeers, c.Others
	}
	for try := 2; ; try++ {
		id, err := b.tryJoin(ctx, ask, through)
		switch {
		case err == nil:
			return id, nil
		case !errors.Is(err, errNotAdded):
			return nil, fmt.Errorf("join through %s: %w", strings.Join(through, ","), err)
		case try == 2:
			target := capability.Target{Member: c.Name, PeerURL: strings.Join(peerURLs, ","),
				Endpoint: strings.Join(c.Join, ",")}
			h.Log.Warn("waiting until this member is added to the cluster", "reason", err, "advice",
				b.advice.capabilities().Grow(target))
		}
		if !h.Sleep(ctx, joinBackoff.Delay(try, rand.Float64())) {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
}

// tryJoin retries until it gets a member list that the mode trusts, and looks for this member in it.
func (b *bootstrap) tryJoin(ctx context.Context, ask askFunc, urls []string) (id *core.Identity, err error) {
	err = retry.Do(ctx, retry.Consensus, rand.Float64, func(ctx context.Context) (err error) {
		bounded, cancel := context.WithTimeout(ctx, core.AskTimeout)
		defer cancel()
		attempt := deploy.JoinAttempt{PeerURLs: b.config.Others, Identify: b.findSelf,
			Locate: func(ctx context.Context) []string {
				return clusterClient{b.host, &b.config.ClientTLS}.locate(ctx, b.config.Join)
			}}
		attempt.Answer, attempt.Err = ask(bounded, urls)
		id, err = b.mode.Join(ctx, attempt)
		return err
	})
	return id, err
}

// findSelf returns this member's identity in a cluster that runs its protocol.
func (b *bootstrap) findSelf(cluster *deploy.Introduction) (*core.Identity, error) {
	c := b.config
	if cluster.Protocol != "" && cluster.Protocol != c.Protocol.Name {
		return nil, fmt.Errorf("the cluster runs the protocol %s, and this member was started with %s: "+
			"start it with --protocol=%[1]s", cluster.Protocol, c.Protocol.Name)
	}
	return identify(c.Name, c.PeerURLs, cluster.Cluster, cluster.Members)
}

// identify returns the identity of the member with these peer URLs in a member list.
func identify(name string, urls []string, cluster uint64, members []*pb.Member) (*core.Identity, error) {
	id := core.NewIdentity(name, cluster)
	id.Peers = make(map[process.ID]string)
	var added []string
	for _, m := range members {
		if address := core.HostOf(m.PeerURLs...); address != "" {
			id.Peers[core.ReplicaOf(m.ID)] = address
		}
		if core.SameURLs(m.PeerURLs, urls) {
			if m.Name != "" {
				return nil, fmt.Errorf("member %s (%x) at %s has already run, but its data are not in this "+
					"directory: remove the member, and add it again", m.Name, m.ID, strings.Join(urls, ","))
			}
			id.Member, id.Replica = m.ID, core.ReplicaOf(m.ID)
			continue
		}
		added = append(added, m.PeerURLs...)
	}
	if id.Replica == 0 || cluster == 0 {
		return nil, fmt.Errorf("%w: %s; the member list has %s",
			errNotAdded, strings.Join(urls, ","), strings.Join(added, ", "))
	}
	return id, nil
}
