package etcd

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"althing/process"
	"althing/server/capability"
	"althing/server/kv"
)

// clusterService implements etcdserverpb.Cluster.
type clusterService struct {
	pb.UnimplementedClusterServer
	*backend
	membership *membership
}

func (s *clusterService) MemberList(
	ctx context.Context, r *pb.MemberListRequest,
) (*pb.MemberListResponse, error) {
	if r.GetLinearizable() {
		if err := s.barrier(ctx); err != nil {
			return nil, err
		}
	}
	return &pb.MemberListResponse{Header: s.headerNow(), Members: pbMembers(s.members())}, nil
}

func (s *clusterService) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	var added *pb.Member
	members, err := s.trust.ChangeMembers(ctx, capability.Add, func() ([]*pb.Member, error) {
		urls, err := CleanURLs(r.GetPeerURLs())
		if err != nil {
			return nil, err
		}
		return s.changeAtLeader(ctx, func(ro *roster) (kv.MemberChange, error) {
			m, err := s.planAdd(ro, urls, r.GetIsLearner())
			if err == nil {
				added = pbMember(m)
			}
			return kv.MemberChange{Upsert: m}, err
		}, func(ctx context.Context, c pb.ClusterClient) ([]*pb.Member, error) {
			response, err := c.MemberAdd(ctx, r)
			added = response.GetMember()
			return response.GetMembers(), err
		})
	})
	if err != nil {
		return nil, err
	}
	return &pb.MemberAddResponse{Header: s.headerNow(), Member: added, Members: members}, nil
}

// planAdd adds a member to a roster, if that is allowed now.
func (s *clusterService) planAdd(ro *roster, urls []string, learner bool) (*kv.Member, error) {
	if ro.hasURL(urls, 0) {
		return nil, rpctypes.ErrGRPCPeerURLExist
	}
	err := ro.mayAdd(learner, s.Learners)
	if err == nil && !learner {
		err = s.requireVersion(versionPromotion, "how an added member gets its vote",
			", or add the member as a learner and promote it")
	}
	if err != nil {
		return nil, err
	}
	return ro.add(urls, learner)
}

func (s *clusterService) MemberRemove(
	ctx context.Context, r *pb.MemberRemoveRequest,
) (*pb.MemberRemoveResponse, error) {
	members, err := s.changeMembers(ctx, capability.Remove, func(ro *roster) (kv.MemberChange, error) {
		m := ro.find(r.GetID())
		if m == nil {
			return kv.MemberChange{}, rpctypes.ErrGRPCMemberNotFound
		}
		if err := ro.mayRemove(m); err != nil {
			return kv.MemberChange{}, err
		}
		if s.BeforeRemoval != nil { // This comes last, because it may hand off the member's data for good.
			if err := s.BeforeRemoval(ctx, m); err != nil {
				return kv.MemberChange{}, clientError(ctx, err)
			}
		}
		ro.remove(process.ID(m.Replica))
		return kv.MemberChange{Remove: m.ID}, nil
	}, func(ctx context.Context, c pb.ClusterClient) ([]*pb.Member, error) {
		listed := s.membership.roster().find(r.GetID()) != nil // A member that lags may not have heard of it yet.
		response, err := c.MemberRemove(ctx, r)
		return s.orApplied(ctx, response.GetMembers(), err, func(ro *roster) bool {
			return listed && ro.find(r.GetID()) == nil
		})
	})
	if err != nil {
		return nil, err
	}
	return &pb.MemberRemoveResponse{Header: s.headerNow(), Members: members}, nil
}

func (s *clusterService) MemberUpdate(
	ctx context.Context, r *pb.MemberUpdateRequest,
) (*pb.MemberUpdateResponse, error) {
	urls, err := CleanURLs(r.GetPeerURLs())
	if err != nil {
		return nil, err
	}
	members, err := s.changeMembers(ctx, capability.Move, func(ro *roster) (kv.MemberChange, error) {
		m := ro.find(r.GetID())
		if m == nil {
			return kv.MemberChange{}, rpctypes.ErrGRPCMemberNotFound
		}
		if ro.hasURL(urls, m.ID) {
			return kv.MemberChange{}, rpctypes.ErrGRPCPeerURLExist
		}
		m.PeerURLs = urls
		return kv.MemberChange{Upsert: m}, nil
	}, func(ctx context.Context, c pb.ClusterClient) ([]*pb.Member, error) {
		response, err := c.MemberUpdate(ctx, r)
		return s.orApplied(ctx, response.GetMembers(), err, func(ro *roster) bool {
			m := ro.find(r.GetID())
			return m != nil && slices.Equal(m.PeerURLs, urls)
		})
	})
	if err != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: s.headerNow(), Members: members}, nil
}

func (s *clusterService) MemberPromote(
	ctx context.Context, r *pb.MemberPromoteRequest,
) (*pb.MemberPromoteResponse, error) {
	leads := false
	members, err := s.changeMembers(ctx, capability.Add, func(ro *roster) (kv.MemberChange, error) {
		leads = true
		m := ro.find(r.GetID())
		switch {
		case m == nil:
			return kv.MemberChange{}, rpctypes.ErrGRPCMemberNotFound
		case !m.Learner: // If it was added as a voter, the leader promotes it by itself: see step.
			return kv.MemberChange{}, rpctypes.ErrGRPCMemberNotLearner
		}
		if err := ro.mayPromote(m); err != nil {
			return kv.MemberChange{}, err
		}
		m.Learner = false
		ro.promote(process.ID(m.Replica))
		return kv.MemberChange{Upsert: m}, nil
	}, func(ctx context.Context, c pb.ClusterClient) ([]*pb.Member, error) {
		response, err := c.MemberPromote(ctx, r)
		return response.GetMembers(), err
	})
	if leads {
		s.Metrics.Clients.Promoted(err)
	}
	if err != nil {
		return nil, err
	}
	return &pb.MemberPromoteResponse{Header: s.headerNow(), Members: members}, nil
}

// orApplied returns the leader's answer to a change. Moving or removing the leader closes the connection to it,
// often before its answer. The change has succeeded all the same if the member list shows it.
func (s *clusterService) orApplied(
	ctx context.Context, members []*pb.Member, err error, applied func(*roster) bool,
) ([]*pb.Member, error) {
	shown := func() bool { return applied(s.membership.roster()) }
	if errors.Is(err, errUnanswered) && (shown() || s.barrier(ctx) == nil && shown()) {
		return pbMembers(s.members()), nil
	}
	return members, err
}

// A remoteChange forwards a membership change to the leader, and returns the new member list.
type remoteChange func(context.Context, pb.ClusterClient) ([]*pb.Member, error)

// changeMembers changes the membership as the Trust requires, and returns the new member list.
func (s *clusterService) changeMembers(
	ctx context.Context, p capability.Procedure, plan changePlan, there remoteChange,
) ([]*pb.Member, error) {
	return s.trust.ChangeMembers(ctx, p, func() ([]*pb.Member, error) { return s.changeAtLeader(ctx, plan, there) })
}

// changeAtLeader carries out a plan if this member leads, and forwards the request otherwise.
func (s *clusterService) changeAtLeader(
	ctx context.Context, plan changePlan, there remoteChange,
) ([]*pb.Member, error) {
	return atLeader(ctx, s.trust,
		func(ctx context.Context, epoch uint64) ([]*pb.Member, error) {
			if err := s.membership.change(ctx, epoch, plan); err != nil {
				return nil, err
			}
			return pbMembers(s.members()), nil
		},
		func(ctx context.Context, c grpc.ClientConnInterface) ([]*pb.Member, error) {
			return there(ctx, pb.NewClusterClient(c))
		})
}

// CleanURLs validates a member's URLs, which may have only a scheme, a host and a port. It returns them sorted.
func CleanURLs(urls []string) ([]string, error) {
	if len(urls) == 0 {
		return nil, rpctypes.ErrGRPCMemberBadURLs
	}
	clean := make([]string, 0, len(urls))
	for _, raw := range urls {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err == nil && (u.Scheme == "unix" || u.Scheme == "unixs") && u.Host+u.Path != "" {
			clean = append(clean, u.String())
			continue
		}
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Path != "" || u.RawQuery != "" {
			return nil, rpctypes.ErrGRPCMemberBadURLs
		}
		if _, port, err := net.SplitHostPort(u.Host); err != nil || port == "" {
			return nil, rpctypes.ErrGRPCMemberBadURLs
		}
		clean = append(clean, u.String())
	}
	slices.Sort(clean)
	return slices.Compact(clean), nil
}
