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

	"althing/server/kv"
	"althing/server/kv/auth"
)

// leaseService implements etcdserverpb.Lease. Grants and revocations go through the log, but the deadlines are kept in
// memory: see Trust.
type leaseService struct {
	pb.UnimplementedLeaseServer
	*backend
}

// minTTL is the shortest time to live, in seconds: a lease must outlive the
// election of a new leader.
func (s *leaseService) minTTL() int64 {
	return int64(math.Ceil((3 * s.Election / 2).Seconds()))
}

// LeaseGrant implements pb.LeaseServer. It raises a TTL that is too short, as the response shows.
func (s *leaseService) LeaseGrant(
	ctx context.Context, r *pb.LeaseGrantRequest,
) (*pb.LeaseGrantResponse, error) {
	if r.GetTTL() > kv.MaxTTL {
		return nil, rpctypes.ErrGRPCLeaseTTLTooLarge
	}
	c := &kv.LeaseGrant{ID: r.GetID(), TTL: max(r.GetTTL(), s.minTTL())}
	if signed(ctx) {
		c.TTL = r.GetTTL() // The client has signed this TTL.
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

// LeaseKeepAlive implements pb.LeaseServer. It sends one response for each request, with a TTL of 0 if the lease does
// not exist.
func (s *leaseService) LeaseKeepAlive(to pb.Lease_LeaseKeepAliveServer) error {
	// Recv does not return when the leader is lost, so it waits on its own goroutine, which ends with the stream.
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
	// The header has the revision before the renewal, so that a client may assume that any later one came after it.
	response := &pb.LeaseKeepAliveResponse{Header: s.headerNow(), ID: id}
	ttl, err := s.trust.RenewLease(to.Context(), id)
	switch {
	case errors.Is(err, kv.ErrLeaseNotFound) || errors.Is(err, rpctypes.ErrGRPCLeaseNotFound):
		ttl = 0
	case err != nil:
		return err
	}
	response.TTL = ttl
	return to.Send(response)
}

// LeaseTimeToLive implements pb.LeaseServer. The TTL is -1 if the lease does not exist.
func (s *leaseService) LeaseTimeToLive(
	ctx context.Context, r *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, error) {
	response, err := atLeader(ctx, s.trust,
		func(ctx context.Context, epoch uint64) (*pb.LeaseTimeToLiveResponse, error) {
			return s.timeToLive(ctx, epoch, r)
		},
		func(ctx context.Context, c grpc.ClientConnInterface) (*pb.LeaseTimeToLiveResponse, error) {
			ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
			defer cancel()
			response, err := pb.NewLeaseClient(c).LeaseTimeToLive(ctx, r)
			if err == nil && response.GetTTL() < 0 {
				err = s.barrier(ctx) // The lease has ended: wait until its keys are gone here too.
			}
			return response, asRetryable(err)
		})
	if err == nil {
		err = s.authz.permitKeys(ctx, response.GetKeys())
	}
	if err != nil {
		return nil, err
	}
	response.Header = s.header(response.GetHeader().GetRevision())
	return response, nil
}

// timeToLive answers from this member's state. It confirms the epoch first, because that also waits for all writes that
// were acknowledged before, such as the grant and the puts that attach keys.
func (s *leaseService) timeToLive(
	ctx context.Context, epoch uint64, r *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, error) {
	if err := s.trust.ConfirmEpoch(ctx, epoch); err != nil {
		return nil, err
	}
	response := &pb.LeaseTimeToLiveResponse{Header: s.headerNow(), ID: r.GetID(), TTL: -1}
	left, err := s.Store.Lessor().TimeToLive(r.GetID())
	var keys [][]byte
	if err == nil && r.GetKeys() {
		keys, err = s.keys.LeaseKeys(ctx, r.GetID())
	}
	if err != nil && !errors.Is(err, kv.ErrLeaseNotFound) {
		return nil, err
	}
	// The lease is read last, so that one which has ended meanwhile is not reported as alive and without keys.
	if l, ok := s.Store.Lease(r.GetID()); ok && err == nil {
		// A negative TTL would say that the lease is gone while its keys still exist.
		response.TTL, response.GrantedTTL, response.Keys = int64(max(left, 0)/time.Second), l.TTL, keys
	}
	return response, nil
}

// LeaseLeases implements pb.LeaseServer. It lists the leases that this member knows, in order of expiry if it keeps the
// deadlines.
func (s *leaseService) LeaseLeases(
	ctx context.Context, _ *pb.LeaseLeasesRequest,
) (*pb.LeaseLeasesResponse, error) {
	response := &pb.LeaseLeasesResponse{Header: s.headerNow()}
	all := s.Store.Leases()
	if who, named := identityOf(ctx); named {
		for _, l := range all {
			if err := s.authz.permitLease(ctx, who, auth.Read, l.ID); err != nil {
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
