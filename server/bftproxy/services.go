package bftproxy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"math"
	mathrand "math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/retry"
)

// fenceTimeout bounds the wait for the current revision. It allows for two elections and a slow disk.
const fenceTimeout = 10 * time.Second

type clusterService struct {
	pb.UnimplementedClusterServer
	*Proxy
}

// sameMembers also removes the revision, because the member list does not depend on it.
func sameMembers(r *pb.MemberListResponse) {
	sameHeader(r)
	at(r, 0)
}

// MemberList implements pb.ClusterServer.
func (s *clusterService) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return ask(ctx, s.Proxy, quorumCall[*pb.MemberListResponse]{method: pb.Cluster_MemberList_FullMethodName,
		request: r, new: newMessage[pb.MemberListResponse], same: sameMembers})
}

type leaseService struct {
	pb.UnimplementedLeaseServer
	*Proxy
}

// LeaseGrant implements pb.LeaseServer. The proxy picks the ID: members would pick different ones.
func (s *leaseService) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	if r.GetID() == 0 {
		var b [8]byte
		if _, err := rand.Read(b[:]); err != nil {
			return nil, err
		}
		r = &pb.LeaseGrantRequest{TTL: r.GetTTL(), ID: int64(binary.BigEndian.Uint64(b[:])&math.MaxInt64) | 1}
	}
	return do(ctx, s.Proxy, pb.Lease_LeaseGrant_FullMethodName, r, newMessage[pb.LeaseGrantResponse])
}

// LeaseRevoke implements pb.LeaseServer.
func (s *leaseService) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	return do(ctx, s.Proxy, pb.Lease_LeaseRevoke_FullMethodName, r, newMessage[pb.LeaseRevokeResponse])
}

// LeaseTimeToLive implements pb.LeaseServer. Each member has its own clock, so the TTL is the shortest among f+1
// members. A single Byzantine member cannot make it longer.
func (s *leaseService) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, error) {
	var ttl int64
	response, err := ask(ctx, s.Proxy, quorumCall[*pb.LeaseTimeToLiveResponse]{
		method: pb.Lease_LeaseTimeToLive_FullMethodName, request: r,
		new: newMessage[pb.LeaseTimeToLiveResponse],
		same: func(r *pb.LeaseTimeToLiveResponse) {
			sameHeader(r)
			at(r, 0)
			if r.TTL > 0 && (ttl == 0 || r.TTL < ttl) {
				ttl = r.TTL
			}
			r.TTL = min(r.TTL, 0)
		}})
	if err == nil && response.TTL == 0 {
		response.TTL = ttl
	}
	return response, err
}

// LeaseLeases implements pb.LeaseServer.
func (s *leaseService) LeaseLeases(ctx context.Context, r *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	return ask(ctx, s.Proxy, quorumCall[*pb.LeaseLeasesResponse]{method: pb.Lease_LeaseLeases_FullMethodName,
		request: r, new: newMessage[pb.LeaseLeasesResponse],
		same: func(r *pb.LeaseLeasesResponse) {
			sameHeader(r)
			at(r, 0)
			slices.SortFunc(r.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.GetID(), b.GetID()) })
		}})
}

// LeaseKeepAlive implements pb.LeaseServer.
func (s *leaseService) LeaseKeepAlive(to pb.Lease_LeaseKeepAliveServer) error {
	for {
		r, err := to.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		response, err := s.renew(to.Context(), r)
		if err == nil {
			err = to.Send(response)
		}
		if err != nil {
			return err
		}
	}
}

// renew renews a lease. The TTL is 0 if the lease does not exist.
func (s *leaseService) renew(ctx context.Context, r *pb.LeaseKeepAliveRequest) (*pb.LeaseKeepAliveResponse, error) {
	x, err := s.as(ctx)
	if err != nil {
		return nil, err
	}
	if x.open && !x.await(ctx) { // There, the session's tokens authorize no unsigned renewal.
		return nil, rpctypes.ErrGRPCTimeout
	}
	if !x.open && !x.quorumReady() {
		return x.renewAlone(ctx, r)
	}
	response, err := doAs(ctx, x, pb.Lease_LeaseKeepAlive_FullMethodName, r, newMessage[pb.LeaseKeepAliveResponse])
	if errors.Is(err, rpctypes.ErrGRPCLeaseNotFound) {
		return &pb.LeaseKeepAliveResponse{Header: &pb.ResponseHeader{ClusterId: s.cluster}, ID: r.GetID()}, nil
	}
	return response, err
}

// renewAlone renews a lease with separate calls to f+1 members.
func (s *signer) renewAlone(
	ctx context.Context, r *pb.LeaseKeepAliveRequest,
) (*pb.LeaseKeepAliveResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer[*pb.LeaseKeepAliveResponse], len(s.members))
	for i, m := range s.members {
		go func() {
			a := answer[*pb.LeaseKeepAliveResponse]{from: i}
			var stream pb.Lease_LeaseKeepAliveClient
			if stream, a.err = pb.NewLeaseClient(m.conn).LeaseKeepAlive(s.outgoing(ctx, i)); a.err == nil {
				if a.err = stream.Send(r); a.err == nil || errors.Is(a.err, io.EOF) {
					a.response, a.err = stream.Recv() // If Send found the stream closed, this returns the reason.
				}
			}
			answers <- a
		}()
	}
	return agree(ctx, s.Proxy, s.faults+1, answers, func(r *pb.LeaseKeepAliveResponse) {
		sameHeader(r)
		at(r, 0)
	})
}

var errOneMember = status.Error(codes.Unimplemented, "this proxy answers only what several members confirm, and this "+
	"is known to one: ask a member directly")

type maintenanceService struct {
	pb.UnimplementedMaintenanceServer
}

// Status implements pb.MaintenanceServer, like those below.
func (*maintenanceService) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return nil, errOneMember
}

func (*maintenanceService) Defragment(context.Context, *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	return nil, errOneMember
}

func (*maintenanceService) Alarm(context.Context, *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	return nil, errOneMember
}

func (*maintenanceService) Snapshot(*pb.SnapshotRequest, pb.Maintenance_SnapshotServer) error {
	return errOneMember
}

// backOff waits before another attempt. It returns false if ctx ends first.
func backOff(ctx context.Context, try int) bool {
	t := time.NewTimer(retry.Consensus.Delay(try, mathrand.Float64()))
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
