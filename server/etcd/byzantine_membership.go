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

// versionReconfig is the first wire version that can reconfigure a Byzantine fault-tolerant group.
const versionReconfig = 3

var (
	errNoOperatorSignature = status.Error(codes.FailedPrecondition, "etcdserver: in a Byzantine fault-tolerant "+
		"cluster, an operator signs membership changes: start `althing proxy --operator-key=OPERATOR_KEY "+
		"--endpoints=ALL_MEMBERS`, and send the request there")
	errReplicaUsed = status.Error(codes.OutOfRange, "etcdserver: the number of the new replica was used before")
)

// ChangeMembers commits the change that an operator has signed, whatever else the request says. The procedure of the
// request matters only for the error if it is not signed.
func (t *byzantineTrust) ChangeMembers(
	ctx context.Context, p capability.Procedure, _ memberChange,
) ([]*pb.Member, error) {
	// Refusals name no endpoint, because a proxy passes on only one that several members word alike.
	var anywhere capability.Target
	cmd := []byte(headerOf(ctx, signing.HeaderChange))
	if len(cmd) == 0 {
		return nil, cmp.Or(t.checkCapability(p, anywhere), errNoOperatorSignature)
	}
	if err := t.Store.CheckOperatorSignature(cmd); errors.Is(err, kv.ErrNoOperator) {
		return nil, status.Error(codes.PermissionDenied, "etcdserver: this member does not know the operator who "+
			"signed: start it with --operator-keys")
	} else if err != nil {
		return nil, clientError(ctx, err)
	}
	if err := t.requireVersion(versionReconfig, "how the group changes", ""); err != nil {
		return nil, err
	}
	g, c, _ := kv.DecodeMembers(cmd) // Ordered has decoded it without an error.
	if err := t.checkCapability(procedureOf(&g), anywhere); err != nil {
		return nil, err
	}
	if t.isApplied(&g, &c) {
		return pbMembers(t.members()), nil
	}
	last := t.Store.LastReplica()
	returns := func(id process.ID) bool { return id <= last && !slices.Contains(g.Outgoing, id) }
	if slices.ContainsFunc(g.Voters, returns) {
		return nil, errReplicaUsed
	}
	bounded, cancel := t.withTimeout(ctx)
	defer cancel()
	v, err := t.Group.Do(bounded, process.Members, cmd)
	if err == nil {
		if r, ok := v.(*kv.Result); ok {
			err = r.Err
		}
	}
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return pbMembers(t.members()), nil
}

// isApplied reports whether a change is already in force, because the client has sent it to another member too.
func (t *byzantineTrust) isApplied(g *process.Group, c *kv.MemberChange) bool {
	if !slices.Equal(t.Store.State().Group.Voters, g.Voters) {
		return false
	}
	return c.Upsert == nil || slices.ContainsFunc(t.Store.Members(), func(m kv.Member) bool {
		return m.ID == c.Upsert.ID && slices.Equal(m.PeerURLs, c.Upsert.PeerURLs)
	})
}

// procedureOf returns what a signed change of the group does.
func procedureOf(g *process.Group) capability.Procedure {
	switch {
	case slices.Equal(g.Voters, g.Outgoing):
		return capability.Move
	case len(g.Voters) < len(g.Outgoing):
		return capability.Remove
	}
	return capability.Add
}
