// Package connect opens a client of the etcd API for a command.
package connect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/internal/terminal"
	"althing/server/member"
)

// connectTimeout bounds how long a cluster may take to answer at all.
const connectTimeout = 10 * time.Second

// To returns a client of a cluster that has answered. Errors name the flags that had the endpoints and the user.
func To(flag, userFlag string, endpoints []string, user string, files member.TLS) (*clientv3.Client, error) {
	return open(flag, userFlag, endpoints, user, files, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Get(ctx, "\x00")
		return err
	})
}

// Member is To for a command that needs no keys: some of them may have no leader.
func Member(flag, userFlag string, endpoints []string, user string, files member.TLS) (*clientv3.Client, error) {
	return open(flag, userFlag, endpoints, user, files, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberList(ctx, clientv3.WithSerializable())
		return err
	})
}

func open(flag, userFlag string, endpoints []string, user string, files member.TLS,
	try func(context.Context, *clientv3.Client) error) (*clientv3.Client, error) {
	config, err := files.Client()
	if err != nil {
		return nil, terminal.Usage(err)
	}
	name, password, given := strings.Cut(user, ":")
	if user != "" && (!given || name == "") {
		return nil, terminal.Usage(fmt.Errorf("--%s: expected NAME:PASSWORD", userFlag))
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, TLS: config, Username: name, Password: password,
		DialTimeout: connectTimeout, Logger: zap.NewNop()})
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
		defer cancel()
		if err = try(ctx, c); errors.Is(err, rpctypes.ErrPermissionDenied) {
			err = nil // the user may have other keys
		} else if err != nil {
			err = errors.Join(err, c.Close())
		}
	}
	if err != nil {
		return nil, fmt.Errorf("--%s=%s: %w", flag, strings.Join(endpoints, ","), err)
	}
	return c, nil
}
