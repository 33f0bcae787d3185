package bftproxy

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net/url"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/process"
	"althing/server/etcd"
	"althing/server/kv"
)

// changeTimeout bounds a membership change, for which the group may first have to replace its leader.
const changeTimeout = 20 * time.Second

var (
	errNoOperator = status.Error(codes.PermissionDenied, "an operator signs for changes of the members: start this "+
		"proxy with --operator-key")
	errNoKey = status.Error(codes.InvalidArgument, "put the new member's public key before its address, as in "+
		"http://KEY@HOST:2380: althing keys new creates a key and prints that")
	errLearners = status.Error(codes.Unimplemented, "a Byzantine fault-tolerant cluster has no learners: add the "+
		"member without --learner")
)

// replicaOf returns the number of a member's replica, which is part of its ID.
func replicaOf(m *pb.Member) process.ID { return process.ID(m.GetID() & (1<<16 - 1)) }

func voters(members []*pb.Member) (ids []process.ID) {
	for _, m := range members {
		ids = append(ids, replicaOf(m))
	}
	slices.Sort(ids)
	return ids
}

// agreed returns the members as f+1 of them know them.
func (s *clusterService) agreed(ctx context.Context) ([]*pb.Member, error) {
	r, err := s.MemberList(ctx, &pb.MemberListRequest{})
	return r.GetMembers(), err
}

// recordOf returns a member as its record in the store.
func recordOf(m *pb.Member) *kv.Member {
	return &kv.Member{ID: m.GetID(), Replica: uint16(replicaOf(m)), Name: m.GetName(), PeerURLs: m.GetPeerURLs(),
		ClientURLs: m.GetClientURLs()}
}

// MemberAdd implements pb.ClusterServer, like those below.
func (s *clusterService) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	urls, err := etcd.CleanURLs(r.GetPeerURLs())
	switch {
	case err != nil:
		return nil, err
	case r.GetIsLearner():
		return nil, errLearners
	case keyOf(urls) == "":
		return nil, errNoKey
	}
	var b [6]byte
	if _, err := rand.Read(b[:]); err != nil {
		return nil, err
	}
	random := binary.BigEndian.Uint64(append([]byte{0, 0}, b[:]...)) | 1
	var added *pb.Member
	var used process.ID // the highest number that was tried
	members, err := s.change(ctx, func(now []*pb.Member) (next []process.ID, c kv.MemberChange, err error) {
		if slices.ContainsFunc(now, func(m *pb.Member) bool { return shares(m.GetPeerURLs(), urls) }) {
			return nil, c, rpctypes.ErrGRPCPeerURLExist
		}
		used = max(used, slices.Max(voters(now))) + 1
		added = &pb.Member{ID: random<<16 | uint64(used), PeerURLs: urls}
		c.Upsert = recordOf(added)
		return append(voters(now), used), c, nil
	}, func(now []*pb.Member) bool {
		return slices.ContainsFunc(now, func(m *pb.Member) bool { return m.GetID() == added.GetID() })
	})
	if err != nil {
		return nil, err
	}
	return &pb.MemberAddResponse{Header: &pb.ResponseHeader{ClusterId: s.cluster}, Member: added, Members: members}, nil
}

// MemberRemove implements pb.ClusterServer.
func (s *clusterService) MemberRemove(
	ctx context.Context, r *pb.MemberRemoveRequest,
) (*pb.MemberRemoveResponse, error) {
	is := func(m *pb.Member) bool { return m.GetID() == r.GetID() }
	members, err := s.change(ctx, func(now []*pb.Member) (next []process.ID, c kv.MemberChange, err error) {
		rest := slices.DeleteFunc(slices.Clone(now), is)
		if len(rest) == len(now) {
			return nil, c, rpctypes.ErrGRPCMemberNotFound
		}
		return voters(rest), kv.MemberChange{Remove: r.GetID()}, nil
	}, func(now []*pb.Member) bool { return !slices.ContainsFunc(now, is) })
	if err != nil {
		return nil, err
	}
	return &pb.MemberRemoveResponse{Header: &pb.ResponseHeader{ClusterId: s.cluster}, Members: members}, nil
}

// MemberUpdate implements pb.ClusterServer. A member keeps its key for good.
func (s *clusterService) MemberUpdate(
	ctx context.Context, r *pb.MemberUpdateRequest,
) (*pb.MemberUpdateResponse, error) {
	urls, err := etcd.CleanURLs(r.GetPeerURLs())
	if err != nil {
		return nil, err
	}
	var want []string
	members, err := s.change(ctx, func(now []*pb.Member) (next []process.ID, c kv.MemberChange, err error) {
		i := slices.IndexFunc(now, func(m *pb.Member) bool { return m.GetID() == r.GetID() })
		if i < 0 {
			return nil, c, rpctypes.ErrGRPCMemberNotFound
		}
		m := recordOf(now[i])
		m.PeerURLs = withKey(urls, keyOf(m.PeerURLs))
		want, c.Upsert = m.PeerURLs, m
		return voters(now), c, nil
	}, func(now []*pb.Member) bool {
		return slices.ContainsFunc(now, func(m *pb.Member) bool {
			return m.GetID() == r.GetID() && slices.Equal(m.GetPeerURLs(), want)
		})
	})
	if err != nil {
		return nil, err
	}
	return &pb.MemberUpdateResponse{Header: &pb.ResponseHeader{ClusterId: s.cluster}, Members: members}, nil
}

// MemberPromote implements pb.ClusterServer.
func (*clusterService) MemberPromote(context.Context, *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	return nil, errLearners
}

// change plans a membership change against the list that f+1 members agree on, and returns the new list. It sends the
// change to all members, because any one may be Byzantine. The change is complete when f+1 say so.
func (s *clusterService) change(
	ctx context.Context, plan func(now []*pb.Member) ([]process.ID, kv.MemberChange, error),
	done func(now []*pb.Member) bool,
) ([]*pb.Member, error) {
	if s.operator == nil {
		return nil, errNoOperator
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for {
		now, err := s.agreed(ctx)
		if err != nil {
			return nil, err
		}
		next, c, err := plan(now)
		if err != nil {
			return nil, err
		}
		cmd := kv.SignMembers(s.operator, s.cluster, process.Group{Voters: next, Outgoing: voters(now)}, c)
		refused := s.order(ctx, cmd)
		if status.Code(refused) == codes.OutOfRange { // That ID belonged to a member that has left.
			continue
		}
		for look := 1; refused == nil || look <= pollsAfterRefusal; look++ {
			if now, err = s.agreed(ctx); err == nil && done(now) {
				return now, nil
			}
			if !backOff(ctx, look) {
				return nil, rpctypes.ErrGRPCTimeout
			}
		}
		if !errors.Is(refused, rpctypes.ErrGRPCUnhealthy) { // Otherwise another change came first.
			return nil, refused
		}
	}
}

// pollsAfterRefusal is how often the member list is checked after a refusal. One member may have made the change that
// the others refuse to repeat.
const pollsAfterRefusal = 4

// order sends a signed change to all members, and returns the error with which f+1 of them refused it.
func (s *clusterService) order(ctx context.Context, cmd []byte) error {
	x, err := s.as(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan error, len(s.members))
	none := new(pb.MemberAddRequest) // Only the signed header counts.
	for i, m := range s.members {
		go func() {
			call := metadata.AppendToOutgoingContext(x.outgoing(ctx, i), signing.HeaderChange, string(cmd))
			_, err := pb.NewClusterClient(m.conn).MemberAdd(call, none)
			answers <- err
		}()
	}
	votes := make(map[string]int)
	for range s.members {
		err := <-answers
		if err == nil {
			return nil // The member list shows whether that is true.
		}
		if votes[err.Error()]++; votes[err.Error()] > s.faults {
			return err
		}
	}
	return status.Errorf(codes.Unavailable, "of %d members, no %d answer alike", len(s.members), s.faults+1)
}

// keyOf returns the public key in a member's peer URLs, or "" if there is none.
func keyOf(urls []string) string {
	for _, raw := range urls {
		var k signing.Public
		if u, err := url.Parse(raw); err == nil && u.User != nil && k.UnmarshalText([]byte(u.User.Username())) == nil {
			return k.String()
		}
	}
	return ""
}

// withKey returns URLs with a key in them.
func withKey(urls []string, key string) []string {
	if key == "" || keyOf(urls) != "" {
		return urls
	}
	all := make([]string, len(urls))
	for i, raw := range urls {
		u, err := url.Parse(raw)
		if all[i] = raw; err == nil {
			u.User = url.User(key)
			all[i] = u.String()
		}
	}
	return all
}

// shares reports whether two members have an address in common, whatever their keys.
func shares(a, b []string) bool {
	host := func(raw string) string {
		u, err := url.Parse(raw)
		if err != nil {
			return raw
		}
		return u.Host + u.Path
	}
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return host(x) == host(y) })
	})
}
