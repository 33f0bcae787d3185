package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/kv"
	"althing/server/kv/auth"
)

// leaseService is the service etcdserverpb.Lease. That a lease is granted or revoked
// goes through the log; how long it has left only the leader knows.
type leaseService struct {
	pb.UnimplementedLeaseServer
	*Server
}

// minTTL is the shortest time to live, in seconds: a lease must outlive the
// election of a new leader.
func (s *Server) minTTL() int64 {
	return int64(math.Ceil((3 * s.Election / 2).Seconds()))
}

// LeaseGrant implements pb.LeaseServer. It raises a TTL that is too short; the
// response tells.
func (s *leaseService) LeaseGrant(
	ctx context.Context, r *pb.LeaseGrantRequest,
) (*pb.LeaseGrantResponse, error) {
	if r.GetTTL() > kv.MaxTTL {
		return nil, rpctypes.ErrGRPCLeaseTTLTooLarge
	}
	c := &kv.LeaseGrant{ID: r.GetID(), TTL: max(r.GetTTL(), s.minTTL())}
	if signed(ctx) {
		c.TTL = r.GetTTL() // that is what the client has signed
	}
	for {
		if r.GetID() == 0 {
			c.ID = rand.Int64N(math.MaxInt64) + 1
		}
		result, err := s.propose(ctx, c)
		switch {
		case err == nil:
			h := s.header(result.Revision)
			return &pb.LeaseGrantResponse{Header: h, ID: c.ID, TTL: c.TTL}, nil
		case r.GetID() != 0 || !errors.Is(err, rpctypes.ErrGRPCLeaseExist):
			return nil, err
		}
	}
}

func (s *leaseService) LeaseRevoke(
	ctx context.Context, r *pb.LeaseRevokeRequest,
) (*pb.LeaseRevokeResponse, error) {
	result, err := s.propose(ctx, &kv.LeaseRevoke{IDs: []int64{r.GetID()}})
	if err != nil {
		return nil, err
	}
	return &pb.LeaseRevokeResponse{Header: s.header(result.Revision)}, nil
}

// LeaseKeepAlive implements pb.LeaseServer: one response for each request, with
// a TTL of 0 for a lease that there is not, or not any more.
func (s *leaseService) LeaseKeepAlive(to pb.Lease_LeaseKeepAliveServer) error {
	// Recv knows nothing of the loss of a leader: it waits on its own goroutine,
	// which ends when the stream has.
	done := make(chan error, 1)
	go func() {
		for {
			r, err := to.Recv()
			if errors.Is(err, io.EOF) {
				done <- nil
				return
			}
			if err == nil {
				err = s.keepAlive(to, r.GetID())
			}
			if err != nil {
				done <- err
				return
			}
		}
	}()
	select {
	case err := <-done:
		return err
	case <-to.Context().Done():
		return context.Cause(to.Context())
	case <-s.life.Done():
		return rpctypes.ErrGRPCStopped
	}
}

func (s *leaseService) keepAlive(to pb.Lease_LeaseKeepAliveServer, id int64) error {
	// The revision is that before the renewal: what a client sees at a later
	// one, it may take to have happened after.
	response := &pb.LeaseKeepAliveResponse{Header: s.headerNow(), ID: id}
	ttl, err := s.renewAtLeader(to.Context(), id)
	switch {
	case errors.Is(err, kv.ErrLeaseNotFound) || errors.Is(err, rpctypes.ErrGRPCLeaseNotFound):
		ttl = 0
	case err != nil:
		return err
	}
	response.TTL = ttl
	return to.Send(response)
}

// renewAtLeader has the leader renew a lease, and returns its time in seconds.
func (s *Server) renewAtLeader(ctx context.Context, id int64) (ttl int64, err error) {
	if s.Byzantine { // then all members count the time
		result, err := s.propose(ctx, &kv.LeaseRenew{ID: id})
		if err != nil {
			return 0, err
		}
		if r, ok := result.Reply.(*kv.LeaseReply); ok {
			ttl = r.TTL
		}
		s.Metrics.Clients.Renewed.Inc()
		return ttl, nil
	}
	return atLeader(ctx, s,
		func(ctx context.Context, epoch uint64) (int64, error) { return s.renew(ctx, epoch, id) },
		func(ctx context.Context, c grpc.ClientConnInterface) (int64, error) {
			ttl, err := renewRemotely(ctx, c, id)
			if err == nil && ttl > 0 || err != nil && !errors.Is(err, rpctypes.ErrGRPCLeaseNotFound) {
				return ttl, err
			}
			if late := s.barrier(ctx); late != nil { // until the keys are gone here too
				return 0, late
			}
			return 0, err
		})
}

// renew gives a lease its full time from now, and returns it in seconds.
func (s *Server) renew(ctx context.Context, epoch uint64, id int64) (ttl int64, err error) {
	if err := s.syncLease(ctx, id); err != nil {
		return 0, err
	}
	ttl, clear, err := s.Store.Lessor().KeepAlive(id)
	if errors.Is(err, kv.ErrLeaseExpired) {
		// The client is told when the keys are gone, and not before.
		if waited := s.Store.Lessor().AwaitEnd(ctx, id); waited != nil {
			return 0, clientError(ctx, waited)
		}
	}
	if err != nil && !errors.Is(err, kv.ErrLeaseNotFound) {
		return 0, err
	}
	if clear != nil {
		if _, err := s.propose(ctx, clear); err != nil {
			return 0, err
		}
	}
	// A successor elected before the renewal knows nothing of it, and may let
	// the lease run out: only one elected after gives it its full time again.
	// And a lease that has run out here may live on there.
	if confirmed := s.confirm(ctx, epoch); confirmed != nil {
		return 0, confirmed
	}
	if err == nil {
		s.Metrics.Clients.Renewed.Inc()
	}
	return ttl, err
}

// syncLease sees to it that a lease granted a moment ago, through another
// member, is known here before one says that there is none.
func (s *Server) syncLease(ctx context.Context, id int64) error {
	if _, ok := s.Store.Lease(id); ok {
		return nil
	}
	return s.barrier(ctx)
}

func renewRemotely(ctx context.Context, c grpc.ClientConnInterface, id int64) (ttl int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	if l, ok := c.(*peerConn); ok {
		r := new(pb.LeaseKeepAliveResponse)
		err := l.Invoke(ctx, pb.Lease_LeaseKeepAlive_FullMethodName, &pb.LeaseKeepAliveRequest{ID: id}, r)
		return r.GetTTL(), asRetryable(err)
	}
	call, err := pb.NewLeaseClient(c).LeaseKeepAlive(ctx)
	if err != nil {
		return 0, asRetryable(err)
	}
	if err := call.Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil && !errors.Is(err, io.EOF) {
		return 0, asRetryable(err)
	}
	r, err := call.Recv() // and this tells why, if Send found the stream ended
	return r.GetTTL(), asRetryable(err)
}

// forwardTimeout bounds one try of a call that is passed on and does no harm if it is
// done twice: its answer may be lost with a connection.
const forwardTimeout = 3 * time.Second

// asRetryable turns the loss of a connection, or of an answer, into an error after which
// atLeader tries again: to do it twice does no harm.
func asRetryable(err error) error {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded:
		return rpctypes.ErrGRPCNoLeader
	}
	return err
}

// LeaseTimeToLive implements pb.LeaseServer: a TTL of -1 for a lease that there
// is not.
func (s *leaseService) LeaseTimeToLive(
	ctx context.Context, r *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, error) {
	response, err := atLeader(ctx, s.Server,
		func(ctx context.Context, epoch uint64) (*pb.LeaseTimeToLiveResponse, error) {
			return s.timeToLive(ctx, epoch, r)
		},
		func(ctx context.Context, c grpc.ClientConnInterface) (*pb.LeaseTimeToLiveResponse, error) {
			ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
			defer cancel()
			response, err := pb.NewLeaseClient(c).LeaseTimeToLive(ctx, r)
			if err == nil && response.GetTTL() < 0 {
				err = s.barrier(ctx) // until the keys are gone here too
			}
			return response, asRetryable(err)
		})
	if err == nil {
		err = s.permitKeys(ctx, response.GetKeys())
	}
	if err != nil {
		return nil, err
	}
	response.Header = s.header(response.GetHeader().GetRevision())
	return response, nil
}

func (s *Server) timeToLive(
	ctx context.Context, epoch uint64, r *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, error) {
	if err := s.syncLease(ctx, r.GetID()); err != nil {
		return nil, err
	}
	response := &pb.LeaseTimeToLiveResponse{Header: s.headerNow(), ID: r.GetID(), TTL: -1}
	left, err := s.Store.Lessor().TimeToLive(r.GetID())
	if err == nil {
		if l, ok := s.Store.Lease(r.GetID()); ok {
			// Less than 0 would say that the lease is gone, and its keys are not.
			response.TTL, response.GrantedTTL = int64(max(left, 0)/time.Second), l.TTL
			if r.GetKeys() {
				response.Keys, err = s.leaseKeys(ctx, r.GetID())
			}
		}
	}
	if err != nil && !errors.Is(err, kv.ErrLeaseNotFound) {
		return nil, err
	}
	return response, s.confirm(ctx, epoch)
}

// LeaseLeases implements pb.LeaseServer: what this member knows, with those
// first that run out first if it leads.
func (s *leaseService) LeaseLeases(
	ctx context.Context, _ *pb.LeaseLeasesRequest,
) (*pb.LeaseLeasesResponse, error) {
	response := &pb.LeaseLeasesResponse{Header: s.headerNow()}
	all := s.Store.Leases()
	if who, named := identityOf(ctx); named {
		for _, l := range all {
			if err := s.permitLease(ctx, who, auth.Read, l.ID); err != nil {
				return nil, clientError(ctx, err)
			}
		}
	}
	left := make(map[int64]time.Duration, len(all))
	for _, l := range all {
		if d, err := s.Store.Lessor().TimeToLive(l.ID); err == nil {
			left[l.ID] = d
		}
	}
	slices.SortStableFunc(all, func(a, b kv.Lease) int { return cmp.Compare(left[a.ID], left[b.ID]) })
	for _, l := range all {
		response.Leases = append(response.Leases, &pb.LeaseStatus{ID: l.ID})
	}
	return response, nil
}
