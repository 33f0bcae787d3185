// Package connect has the connection flags that commands share, and opens clients with them.
package connect

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"althing/internal/terminal"
)

const (
	// connectTimeout bounds how long a cluster may take to answer at all.
	connectTimeout = 10 * time.Second
	// probeTimeout bounds the request that finds out why a cluster did not answer.
	probeTimeout = 2 * time.Second
	// pingInterval is the shortest that gRPC allows. A member that takes pingTimeout to answer is taken to hang.
	pingInterval = 10 * time.Second
	pingTimeout  = 5 * time.Second
)

// Keys returns a client of a cluster that has answered a linearizable read.
func (f *Flags) Keys(ctx context.Context, endpoints []string) (*clientv3.Client, error) {
	return f.open(ctx, endpoints, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Get(ctx, "\x00")
		return err
	})
}

// Members is Keys for a command that needs no keys: some ranges may have no leader.
func (f *Flags) Members(ctx context.Context, endpoints []string) (*clientv3.Client, error) {
	return f.open(ctx, endpoints, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberList(ctx, clientv3.WithSerializable())
		return err
	})
}

func (f *Flags) open(
	ctx context.Context, endpoints []string, try func(context.Context, *clientv3.Client) error,
) (*clientv3.Client, error) {
	if _, err := f.HTTP(0); err != nil { // Wrong flags are usage errors, and not the cluster's.
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	c, err := f.dial(ctx, endpoints)
	if err == nil {
		if err = try(ctx, c); err == nil || errors.Is(err, rpctypes.ErrPermissionDenied) { // it may have other keys
			return c, nil
		}
		_ = c.Close() // The cause is in err.
	}
	flag := "endpoints"
	if f.prefix != "" {
		flag = strings.TrimSuffix(f.prefix, "-")
	}
	return nil, fmt.Errorf("--%s=%s: %w", flag, strings.Join(endpoints, ","), f.Explain(endpoints, err))
}

// dial returns a client that has logged in, if there is a user, before the deadline of ctx.
func (f *Flags) dial(ctx context.Context, endpoints []string) (*clientv3.Client, error) {
	config, err := f.config(endpoints)
	if err != nil {
		return nil, err
	}
	if config.Username, config.Password, err = f.Login(); err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		config.DialTimeout = max(time.Until(deadline), time.Millisecond)
	}
	c, err := clientv3.New(config)
	if err == nil && config.Username != "" {
		config.Username, config.Password = "", ""
		c.Auth = relogin{c.Auth, config}
	}
	return c, err
}

// relogin renews a token over a connection of its own. The etcd client would send its expired token along, which
// etcd 3.4 rejects, and then try to renew it again, without end.
type relogin struct {
	clientv3.Auth
	anonymous clientv3.Config
}

// Authenticate implements clientv3.Auth.
func (r relogin) Authenticate(ctx context.Context, name, password string) (*clientv3.AuthenticateResponse, error) {
	c, err := clientv3.New(r.anonymous)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Authenticate(ctx, name, password)
}

// config returns the configuration of a client that does not log in.
func (f *Flags) config(endpoints []string) (clientv3.Config, error) {
	secure, err := f.TLS()
	if err == nil && len(endpoints) == 0 {
		err = terminal.Usage(errors.New("expected the client URL of at least one member"))
	}
	config := clientv3.Config{Endpoints: endpoints, TLS: secure, DialTimeout: connectTimeout, Logger: zap.NewNop(),
		MaxCallSendMsgSize: math.MaxInt32 - 1} // The server has its own limit.
	if f.keepAlive {
		config.DialKeepAliveTime, config.DialKeepAliveTimeout = pingInterval, pingTimeout
	}
	return config, err
}

// Explain adds the cause and the remedy to the error of a request to a cluster.
func (f *Flags) Explain(endpoints []string, err error) error {
	user := "--" + f.prefix + "user"
	switch known := rpctypes.Error(err); {
	case errors.Is(known, rpctypes.ErrUserEmpty):
		return fmt.Errorf("%w: authentication is enabled: add %s=NAME:PASSWORD", err, user)
	case errors.Is(known, rpctypes.ErrPermissionDenied), errors.Is(known, rpctypes.ErrUserNotFound):
		return fmt.Errorf("%w: log in as a user with the role root: %s=NAME:PASSWORD", err, user)
	case !Unanswered(known):
		return err
	}
	if cause := f.probe(endpoints); cause != nil {
		return cause
	}
	return fmt.Errorf("%w: a member is reachable, but the cluster does not answer, so it may have lost its quorum: "+
		"`althing doctor --endpoints=%s%s` says what to do", err, strings.Join(endpoints, ","), f.Args())
}

// Unanswered reports whether a request failed for lack of a connection or of a leader.
func Unanswered(err error) bool {
	var known rpctypes.EtcdError
	code := status.Code(err)
	if errors.As(err, &known) {
		code = known.Code()
	}
	return errors.Is(err, context.DeadlineExceeded) || code == codes.DeadlineExceeded || code == codes.Unavailable
}

// probe returns why no endpoint can be reached, or nil if one can. The etcd client retries until its deadline
// and then reports only that, so this request bypasses its retries.
func (f *Flags) probe(endpoints []string) error {
	config, err := f.config(endpoints)
	if err != nil {
		return err
	}
	config.DialTimeout, config.MaxUnaryRetries = 0, 1
	c, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	_, err = pb.NewClusterClient(c.ActiveConnection()).MemberList(ctx, &pb.MemberListRequest{},
		grpc.WaitForReady(false))
	if !Unanswered(err) || c.ActiveConnection().GetState() == connectivity.Ready { // A refusal may need a quorum.
		return nil
	}
	hint := "check the URLs, and that the members run"
	text := status.Convert(err).Message()
	for _, sign := range []string{"tls:", "x509:", "server preface", "broken pipe", "connection reset"} {
		if strings.Contains(text, sign) {
			hint = fmt.Sprintf("a member with TLS needs an https:// URL and --%scacert, and --%[1]scert and "+
				"--%[1]skey if it requires client certificates", f.prefix)
		}
	}
	return fmt.Errorf("no member is reachable: %s: %s", text, hint)
}

// MemberID returns the ID of the member that answers at a client URL.
func (f *Flags) MemberID(ctx context.Context, endpoint string) (uint64, error) {
	c, err := f.dial(ctx, []string{endpoint})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	list, err := c.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return 0, err
	}
	return list.Header.GetMemberId(), nil
}
