package member

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"althing/retry"
	"althing/server/etcd"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

var errStaleList = errors.New("no leader confirmed the member list")

// A clusterClient asks running members for a linearizable member list.
type clusterClient struct {
	host *deploy.Host
	tls  *TLS // for client URLs
}

// askClients asks members at their client URLs.
func (c clusterClient) askClients(ctx context.Context, urls []string) (r *deploy.Introduction, err error) {
	config, err := c.tls.Client()
	if err != nil {
		return nil, retry.Permanent(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: urls, TLS: config, Logger: zap.NewNop(),
		DialTimeout: core.AskTimeout, Context: ctx, DialOptions: []grpc.DialOption{etcd.DialWith(c.host.Dial)}})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	list, err := client.MemberList(ctx)
	if errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrUserNotFound) {
		return c.askWithoutLogin(ctx, urls)
	}
	if err != nil {
		return nil, err
	}
	return &deploy.Introduction{Cluster: list.Header.GetClusterId(), Members: list.Members}, nil
}

// askWithoutLogin is askClients for a cluster with authentication. A member is no user, so it only learns a peer URL
// at the client URLs, and asks for the member list there.
func (c clusterClient) askWithoutLogin(ctx context.Context, urls []string) (*deploy.Introduction, error) {
	if peers := c.locate(ctx, urls); len(peers) > 0 {
		return c.askPeers(ctx, peers)
	}
	return nil, errors.New("authentication is enabled, and no member tells its peer URL: replace --join by the " +
		"--initial-cluster that etcdctl member add prints, and --initial-cluster-state=existing")
}

// locate returns the peer URLs of the first member that tells them at one of some client URLs. It needs neither a
// quorum nor a login.
func (c clusterClient) locate(ctx context.Context, urls []string) []string {
	config, err := c.tls.Client()
	if err != nil {
		return nil // askClients reports it.
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, DialContext: c.host.Dial},
		Timeout: core.AskTimeout}
	defer client.CloseIdleConnections()
	for _, u := range urls {
		if w, err := AskWhy(ctx, client, u); err == nil && len(w.PeerURLs) > 0 {
			return w.PeerURLs
		}
	}
	return nil
}

// askPeers asks members at their peer URLs, one after another until one answers.
func (c clusterClient) askPeers(ctx context.Context, urls []string) (*deploy.Introduction, error) {
	config, err := c.host.PeerTLS.Server()
	if err != nil {
		return nil, retry.Permanent(err)
	}
	var failed error
	for i, u := range urls {
		one, cancel := context.WithTimeout(ctx, core.AskTimeout/time.Duration(len(urls)-i))
		r, err := c.host.Ask(one, core.HostOf(u), config)
		cancel()
		switch {
		case err != nil:
		case r.Cluster == 0:
			err = errStaleList
		case slices.Contains(r.Members, nil):
			err = errors.New("its member list has an empty entry")
		default:
			return r, nil
		}
		failed = errors.Join(failed, fmt.Errorf("ask %s: %w", u, err))
	}
	if errors.Is(failed, errStaleList) {
		return nil, failed
	}
	return nil, fmt.Errorf("%w: if these members are running an earlier release, add --join=http://HOST:2379 "+
		"with the client URL of one", failed)
}
