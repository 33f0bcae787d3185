package etcd

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"althing/process"
	"althing/quorum"
	"althing/server/capability"
	"althing/server/kv"
	"althing/server/node"
)

// clusterService is the service etcdserverpb.Cluster. The leader makes all changes, one at a
// time: only it knows which members are healthy, and it checks each change against the
// state after the previous one.
type clusterService struct {
	pb.UnimplementedClusterServer
	*Server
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

// members returns the records of the members that are in the group. The leader removes others soon
// after, and there are some only after a start with --force-new-cluster.
func (s *Server) members() []kv.Member {
	group := s.Store.State().Group
	return slices.DeleteFunc(s.Store.Members(), func(m kv.Member) bool {
		return len(group.Voters) > 0 && !group.Has(process.ID(m.Replica))
	})
}

func (s *clusterService) MemberAdd(
	ctx context.Context, r *pb.MemberAddRequest,
) (*pb.MemberAddResponse, error) {
	if s.Byzantine {
		members, err := s.changeSigned(ctx, capability.Add)
		return &pb.MemberAddResponse{Header: s.headerNow(), Members: members}, err
	}
	if err := s.refuse(capability.Add); err != nil {
		return nil, err
	}
	urls, err := CleanURLs(r.GetPeerURLs())
	if err != nil {
		return nil, err
	}
	response, err := atLeader(ctx, s.Server,
		func(ctx context.Context, epoch uint64) (*pb.MemberAddResponse, error) {
			var added *kv.Member
			err := s.change(ctx, epoch, func(ro *roster) (kv.MemberChange, error) {
				if ro.hasURL(urls, 0) {
					return kv.MemberChange{}, rpctypes.ErrGRPCPeerURLExist
				}
				err := ro.mayAdd(r.GetIsLearner(), s.Learners)
				if err == nil && !r.GetIsLearner() {
					err = s.requireVersion(versionPromotion, "how an added member gets its vote",
						", or add the member as a learner and promote it")
				}
				if err != nil {
					return kv.MemberChange{}, err
				}
				added, err = ro.add(urls, r.GetIsLearner())
				return kv.MemberChange{Upsert: added}, err
			})
			if err != nil {
				return nil, err
			}
			return &pb.MemberAddResponse{Member: pbMember(added), Members: pbMembers(s.members())}, nil
		},
		func(ctx context.Context, c grpc.ClientConnInterface) (*pb.MemberAddResponse, error) {
			return pb.NewClusterClient(c).MemberAdd(ctx, r)
		})
	if err != nil {
		return nil, err
	}
	response.Header = s.headerNow()
	return response, nil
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
		if s.BeforeRemoval != nil { // last, for it may give away what the member has for good
			if err := s.BeforeRemoval(ctx, m); err != nil {
				return kv.MemberChange{}, clientError(ctx, err)
			}
		}
		ro.remove(process.ID(m.Replica))
		return kv.MemberChange{Remove: m.ID}, nil
	}, func(ctx context.Context, c pb.ClusterClient) ([]*pb.Member, error) {
		listed := s.roster().find(r.GetID()) != nil // A member that lags may not have heard of it yet.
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
		case !m.Learner: // or the leader makes it a voter by itself: see step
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
	if errors.Is(err, errUnanswered) && (applied(s.roster()) || s.barrier(ctx) == nil && applied(s.roster())) {
		return pbMembers(s.members()), nil
	}
	return members, err
}

// changeMembers changes the group, here or at the leader, and returns the
// members after it.
func (s *clusterService) changeMembers(
	ctx context.Context, p capability.Procedure, plan func(*roster) (kv.MemberChange, error),
	there func(context.Context, pb.ClusterClient) ([]*pb.Member, error),
) ([]*pb.Member, error) {
	if s.Byzantine {
		return s.changeSigned(ctx, p)
	}
	if err := s.refuse(p); err != nil {
		return nil, err
	}
	return atLeader(ctx, s.Server,
		func(ctx context.Context, epoch uint64) ([]*pb.Member, error) {
			if err := s.change(ctx, epoch, plan); err != nil {
				return nil, err
			}
			return pbMembers(s.members()), nil
		},
		func(ctx context.Context, c grpc.ClientConnInterface) ([]*pb.Member, error) {
			return there(ctx, pb.NewClusterClient(c))
		})
}

// change has a plan carried out: it is made of what is in force, and proposed.
// While the protocol is busy with another change it is made anew.
func (s *clusterService) change(
	ctx context.Context, epoch uint64, plan func(*roster) (kv.MemberChange, error),
) error {
	s.changes.Lock()
	defer s.changes.Unlock()
	for {
		// The plan must know of every change that anybody was told of.
		if err := s.confirm(ctx, epoch); err != nil {
			return err
		}
		ro := s.roster()
		c, err := plan(ro)
		if err != nil {
			return err
		}
		v, err := s.Group.Do(ctx, process.Members, kv.EncodeMembers(ro.group, c))
		if err == nil {
			if r, ok := v.(*kv.Result); ok {
				err = r.Err
			}
			return clientError(ctx, err)
		}
		var refused *node.RefusedError
		if !errors.As(err, &refused) || refused.Why != process.Changing || !pause(ctx, forwardPause) {
			return clientError(ctx, err)
		}
	}
}

// roster returns the members and the group as of now.
func (s *Server) roster() *roster {
	state := s.Store.State()
	st, _ := s.Group.Status()
	ro := &roster{
		members: s.Store.Members(), group: state.Group.Clone(), last: s.Store.LastReplica(),
		progress: s.Group.Progress(), healthyWithin: s.Election, commit: st.Commit,
	}
	voters := len(ro.group.Voters)
	ro.stable = s.CalmBeforeChange == 0 || voters == 1 ||
		s.lead.stableFor() >= s.CalmBeforeChange && ro.healthyVoters() >= quorum.Majority(voters+1)
	return ro
}

// A roster is the members as the leader knows them, and the group that is
// wanted.
type roster struct {
	members       []kv.Member // by Replica
	group         process.Group
	last          process.ID // the highest that any replica ever had
	progress      []process.Progress
	healthyWithin time.Duration // how lately one must have been heard of to be well
	commit        uint64        // index of the last decided entry
	stable        bool          // nothing that Limits.CalmBeforeChange says speaks against a change
}

func (ro *roster) find(id uint64) *kv.Member {
	for i := range ro.members {
		if ro.members[i].ID == id {
			return &ro.members[i]
		}
	}
	return nil
}

// hasURL reports whether a member other than the one named is reached by one
// of urls.
func (ro *roster) hasURL(urls []string, but uint64) bool {
	taken := func(u string) bool { return slices.Contains(urls, u) }
	return slices.ContainsFunc(ro.members, func(m kv.Member) bool {
		return m.ID != but && slices.ContainsFunc(m.PeerURLs, taken)
	})
}

// voters counts the voters of the group, and those of them that have started.
func (ro *roster) voters() (all, started int) {
	for i := range ro.members {
		if m := &ro.members[i]; ro.group.Votes(process.ID(m.Replica)) {
			all++
			if m.Name != "" {
				started++
			}
		}
	}
	return all, started
}

// isHealthy reports whether the leader has heard of a replica of late. Its clock is
// not known here; but one of the others it must have heard just now, or it
// would lead no more.
func (ro *roster) isHealthy(id process.ID) bool {
	var now time.Duration
	for _, p := range ro.progress {
		now = max(now, p.Heard)
	}
	for _, p := range ro.progress {
		if p.ID == id {
			return p.Heard > 0 && now-p.Heard < ro.healthyWithin
		}
	}
	return true // the leader itself
}

// healthyVoters counts the voters that are well, the leader among them.
func (ro *roster) healthyVoters() (n int) {
	for _, id := range ro.group.Voters {
		if ro.isHealthy(id) {
			n++
		}
	}
	return n
}

// mayAdd tells why a member may not be added now. Quorums are no reason: a new
// member is in none before it has started and caught up.
func (ro *roster) mayAdd(learner bool, most int) error {
	learners, waiting := 0, 0
	for i := range ro.members {
		switch m := &ro.members[i]; {
		case m.Learner:
			learners++
		case !ro.group.Votes(process.ID(m.Replica)):
			waiting++
		}
	}
	switch {
	case !ro.stable:
		return rpctypes.ErrGRPCUnhealthy
	case learner && learners >= most:
		return rpctypes.ErrGRPCTooManyLearners
	case !learner && waiting >= maxWaiting:
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	return nil
}

// mayRemove tells why m may not be removed now: what is left must have a
// quorum of members that are well.
func (ro *roster) mayRemove(m *kv.Member) error {
	if !ro.group.Votes(process.ID(m.Replica)) {
		return nil // no quorum is with it
	}
	all, started := ro.voters()
	if m.Name != "" {
		started--
	}
	if left := quorum.Majority(all - 1); started < left {
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	if !ro.isHealthy(process.ID(m.Replica)) {
		return nil // no quorum is without one that is down already
	}
	if !ro.stable || ro.healthyVoters()-1 < quorum.Majority(len(ro.group.Voters)-1) {
		return rpctypes.ErrGRPCUnhealthy
	}
	return nil
}

// mayPromote tells why m may not vote yet. Whether it has caught up, the
// protocol knows; but one that has caught up may have stopped since.
func (ro *roster) mayPromote(m *kv.Member) error {
	if !ro.isHealthy(process.ID(m.Replica)) {
		return rpctypes.ErrGRPCLearnerNotReady
	}
	return nil
}

// maxReplica is the highest number of a replica.
const maxReplica = 1<<16 - 1

// add puts a new member into the group.
func (ro *roster) add(urls []string, learner bool) (*kv.Member, error) {
	if ro.last == maxReplica {
		return nil, rpctypes.ErrGRPCMemberExist // no number is left: 65,535 members have been
	}
	replica := ro.last + 1
	m := &kv.Member{Replica: uint16(replica), PeerURLs: urls, Learner: learner}
	for m.ID == 0 || ro.find(m.ID) != nil {
		// The low bits are the replica's: one that joins learns it from the
		// member list.
		m.ID = rand.Uint64()<<16 | uint64(replica)
	}
	// The highest of all. A voter too begins as a learner: see step.
	ro.group.Learners = append(ro.group.Learners, replica)
	return m, nil
}

func (ro *roster) remove(id process.ID) {
	is := func(other process.ID) bool { return other == id }
	ro.group.Voters = slices.DeleteFunc(ro.group.Voters, is)
	ro.group.Learners = slices.DeleteFunc(ro.group.Learners, is)
}

func (ro *roster) promote(id process.ID) {
	ro.remove(id)
	ro.group.Voters = append(ro.group.Voters, id)
	slices.Sort(ro.group.Voters)
}

// CleanURLs checks where a member is to be reached: scheme, host and port, and
// nothing else. It returns them in order.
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
