package etcd

import (
	"cmp"
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/process"
	"althing/server/capability"
	"althing/server/kv"
)

// versionReconfig is the first level of members whose group can change although some of them may lie.
const versionReconfig = 3

var (
	errNoOperatorSignature = status.Error(codes.FailedPrecondition, "etcdserver: in a Byzantine fault-tolerant cluster, an "+
		"operator signs membership changes: start `althing proxy --operator-key=OPERATOR_KEY "+
		"--endpoints=ALL_MEMBERS`, and send the request there")
	errReplicaUsed = status.Error(codes.OutOfRange, "etcdserver: the number of the new replica was used before")
)

// changeSigned has a change of the members decided that an operator has signed, whatever else the request says.
// The procedure is that of the request, and matters only if it is not signed.
func (s *Server) changeSigned(ctx context.Context, p capability.Procedure) ([]*pb.Member, error) {
	cmd := []byte(headerOf(ctx, signing.HeaderChange))
	if len(cmd) == 0 {
		return nil, cmp.Or(s.refuse(p), errNoOperatorSignature)
	}
	if err := s.Store.Ordered(cmd); errors.Is(err, kv.ErrNoOperator) {
		return nil, status.Error(codes.PermissionDenied, "etcdserver: this member does not know the operator who "+
			"signed: start it with --operator-keys")
	} else if err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.requireVersion(versionReconfig, "how the group changes", ""); err != nil {
		return nil, err
	}
	g, c, _ := kv.DecodeMembers(cmd) // as Ordered did
	if err := s.refuse(procedureOf(&g)); err != nil {
		return nil, err
	}
	if s.isApplied(&g, &c) {
		return pbMembers(s.members()), nil
	}
	last := s.Store.LastReplica()
	returns := func(id process.ID) bool { return id <= last && !slices.Contains(g.Outgoing, id) }
	if slices.ContainsFunc(g.Voters, returns) {
		return nil, errReplicaUsed
	}
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	v, err := s.Group.Do(bounded, process.Members, cmd)
	if err == nil {
		if r, ok := v.(*kv.Result); ok {
			err = r.Err
		}
	}
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return pbMembers(s.members()), nil
}

// isApplied reports whether the members are as a change wants them: the client has asked another member, too.
func (s *Server) isApplied(g *process.Group, c *kv.MemberChange) bool {
	if !slices.Equal(s.Store.State().Group.Voters, g.Voters) {
		return false
	}
	return c.Upsert == nil || slices.ContainsFunc(s.Store.Members(), func(m kv.Member) bool {
		return m.ID == c.Upsert.ID && slices.Equal(m.PeerURLs, c.Upsert.PeerURLs)
	})
}
