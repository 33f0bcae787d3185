package althing

import (
	"context"
	"crypto/ed25519"
)

// A Member is an entry of the member list.
type Member struct {
	Name    string
	Address string            // host:port
	Key     ed25519.PublicKey // only with a Byzantine fault-tolerant protocol
}

// A ChangeOption is an option of a membership change.
type ChangeOption struct{ operator ed25519.PrivateKey }

// SignedBy authorizes a change with the key of one of [Keys.Operators]. Byzantine fault-tolerant protocols require it,
// since a single member could otherwise remove the honest ones.
func SignedBy(operator ed25519.PrivateKey) ChangeOption { return ChangeOption{operator} }

// AddMember adds a member, which is then opened with [Config.Join] and an empty directory. With a crash fault-tolerant
// protocol, it becomes a voter once it has caught up. Adding a member that exists with the same address does nothing.
//
// Like all membership changes, it works at any member, and returns when the change is committed.
func (r *Replica) AddMember(ctx context.Context, m Member, options ...ChangeOption) error {
	return r.changeMembers(ctx, memberRequest{Op: opAdd, Name: m.Name, Address: m.Address, Key: m.Key}, options)
}

// RemoveMember removes a member, whose replica stops with [ErrRemoved]. It refuses if the reachable members that remain
// would be no quorum.
func (r *Replica) RemoveMember(ctx context.Context, name string, options ...ChangeOption) error {
	return r.changeMembers(ctx, memberRequest{Op: opRemove, Name: name}, options)
}

// ReplaceMember removes the member with m's name and adds m, in one step. It is for a member that has lost its data,
// which must not return under its old identity because it has forgotten its votes.
func (r *Replica) ReplaceMember(ctx context.Context, m Member, options ...ChangeOption) error {
	return r.changeMembers(ctx, memberRequest{Op: opReplace, Name: m.Name, Address: m.Address, Key: m.Key}, options)
}

// MoveMember changes the address of a member that keeps its data. That cuts the member off until it listens there, so
// MoveMember refuses unless the other voters have a quorum, or there are only two.
func (r *Replica) MoveMember(ctx context.Context, name, address string, options ...ChangeOption) error {
	return r.changeMembers(ctx, memberRequest{Op: opMove, Name: name, Address: address}, options)
}

func (r *Replica) changeMembers(ctx context.Context, q memberRequest, options []ChangeOption) error {
	var operator ed25519.PrivateKey
	for _, o := range options {
		operator = o.operator
	}
	return r.requests.measure("members").end(r.members.change(ctx, q, operator))
}
