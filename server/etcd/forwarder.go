package etcd

import (
	"context"
	"errors"
	"net"
	"net/url"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/kv"
	"althing/server/node"
	"althing/server/node/transport"
)

const (
	// forwarded marks a call that one member passes to another, so that two members that each take the other for the
	// leader do not pass it back and forth.
	forwarded = "althing-forwarded"
	// forwardPause is the pause between two attempts to find the leader.
	forwardPause = 50 * time.Millisecond
)

// forwardTimeout bounds one attempt of a forwarded, idempotent call, whose answer may be lost with a connection.
const forwardTimeout = 3 * time.Second

// A forwarder passes requests to the leader over the peer connections. A leader of release 0.1 answers none there, so
// the forwarder keeps a gRPC connection to the client address of such a leader.
type forwarder struct {
	*replica

	mu     sync.Mutex
	target string
	conn   *grpc.ClientConn
	closed bool
}

// atLeader implements Trust.AtLeader. It retries until the request times out.
func (f *forwarder) atLeader(ctx context.Context, here localCall, there remoteCall) error {
	bounded, cancel := f.withTimeout(ctx)
	defer cancel()
	err := rpctypes.ErrGRPCNoLeader
	for {
		st, changed := f.Group.Status()
		switch {
		case st.Leader == f.Self:
			err = here(bounded, st.Epoch)
		case isForwarded(ctx):
			return rpctypes.ErrGRPCNotLeader
		case st.Leader != 0:
			err = f.forward(bounded, st.Leader, there)
		}
		if err == nil || !isRetryable(err) {
			return err
		}
		wait, stop := context.WithTimeout(bounded, forwardPause)
		select {
		case <-changed:
		case <-wait.Done():
		}
		stop()
		if bounded.Err() != nil || f.life.Err() != nil {
			return clientError(ctx, err)
		}
	}
}

func (f *forwarder) forward(ctx context.Context, leader process.ID, call remoteCall) error {
	if err := call(ctx, &peerConn{f.Group, leader}); !errors.Is(err, node.ErrUnsupported) {
		return err
	}
	conn, err := f.leaderConn(leader)
	if err != nil {
		return err
	}
	return call(metadata.AppendToOutgoingContext(ctx, forwarded, "true"), conn)
}

func (f *forwarder) close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	if f.conn == nil {
		return nil
	}
	return f.conn.Close()
}

// dial returns a connection to target, and closes the one to any other.
func (f *forwarder) dial(target string, c credentials.TransportCredentials) (*grpc.ClientConn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, rpctypes.ErrGRPCStopped
	}
	if f.conn != nil && f.target == target {
		return f.conn, nil
	}
	conn, err := grpc.NewClient("passthrough:///"+target, grpc.WithTransportCredentials(c), DialWith(f.Dial))
	if err != nil {
		return nil, err
	}
	if f.conn != nil {
		// Calls on it fail, and are tried again with the new leader.
		_ = f.conn.Close()
	}
	f.conn, f.target = conn, target
	return conn, nil
}

var errNoAddress = errors.New("the leader has not published its client URLs yet")

// leaderConn returns a connection to the client address of the leader.
func (f *forwarder) leaderConn(leader process.ID) (*grpc.ClientConn, error) {
	for _, m := range f.Store.Members() {
		if process.ID(m.Replica) != leader || len(m.ClientURLs) == 0 {
			continue
		}
		u, err := url.Parse(m.ClientURLs[0])
		if err != nil {
			return nil, err
		}
		c := insecure.NewCredentials()
		if u.Scheme == "https" {
			c = credentials.NewTLS(f.ClientTLS)
		}
		return f.dial(u.Host, c)
	}
	return nil, errNoAddress
}

func isForwarded(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, forwarded)) > 0
}

// isRetryable reports whether a call that failed with err had no effect, and may succeed at another leader.
func isRetryable(err error) bool {
	if errors.Is(err, errNoAddress) || errors.Is(err, kv.ErrNotLessor) {
		return true
	}
	switch rpctypes.ErrorDesc(err) {
	case rpctypes.ErrorDesc(rpctypes.ErrGRPCNotLeader), rpctypes.ErrorDesc(rpctypes.ErrGRPCNoLeader),
		rpctypes.ErrorDesc(rpctypes.ErrGRPCLeaderChanged):
		return true
	}
	return false
}

// asRetryable turns the loss of a connection or an answer into an error that is retried. The call must be idempotent.
func asRetryable(err error) error {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded:
		return rpctypes.ErrGRPCNoLeader
	}
	return err
}

// DialWith makes a gRPC client connect through dial. If that is nil, the client keeps its default.
func DialWith(dial transport.Dial) grpc.DialOption {
	if dial == nil {
		return grpc.EmptyDialOption{}
	}
	return grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return dial(ctx, "tcp", address)
	})
}
