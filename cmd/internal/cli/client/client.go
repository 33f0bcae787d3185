// Package client has the commands for everyday use of a running cluster: status, member list, get, put, del and watch.
package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/connect"
	"althing/internal/terminal"
)

// clusterFlags say which cluster to ask, and how to print its answer.
type clusterFlags struct {
	Endpoints []string `default:"localhost:2379" env:"ALTHING_ENDPOINTS" placeholder:"URL" help:"Members' client URLs."`

	// The default covers a proof-of-work cluster, which takes 12 s on average to confirm a write.
	Timeout time.Duration `default:"1m" help:"How long to wait for the cluster's answer."`
	Output  string        `short:"o" enum:"text,json" default:"text" help:"text or json."`

	connect.Flags
}

func (f *clusterFlags) json() bool { return f.Output == "json" }

// dial returns a client of a cluster in which some member has answered within the timeout.
func (f *clusterFlags) dial(ctx context.Context) (*clientv3.Client, error) {
	if f.Timeout <= 0 {
		return nil, terminal.Wrong("timeout", f.Timeout, "expected more than 0")
	}
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	return f.WithKeepAlive().Members(ctx, f.Endpoints)
}

// request connects, makes one request within the timeout, and explains its error.
func request[R any](f *clusterFlags, do func(context.Context, *clientv3.Client) (R, error)) (none R, err error) {
	ctx, stop := terminal.Interrupted()
	defer stop()
	c, err := f.dial(ctx)
	if err != nil {
		return none, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	response, err := do(ctx, c)
	if err != nil {
		return none, f.explain(err)
	}
	return response, nil
}

// explain adds the remedy to an error. Unlike administration, access to keys does not need the role root.
func (f *clusterFlags) explain(err error) error {
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("%w: log in with --user=NAME:PASSWORD as a user whose roles allow this", err)
	}
	return f.Explain(f.Endpoints, err)
}

// write is request for a change, which may be applied although no answer comes.
func write[R any](f *clusterFlags, do func(context.Context, *clientv3.Client) (R, error)) (R, error) {
	inDoubt := false
	response, err := request(f, func(ctx context.Context, c *clientv3.Client) (R, error) {
		response, err := do(ctx, c)
		inDoubt = connect.Unanswered(err) || errors.Is(err, context.Canceled)
		return response, err
	})
	if inDoubt {
		err = fmt.Errorf("the write may or may not take effect: %w", err)
	}
	return response, err
}
