package backup

import (
	"encoding/binary"
	"errors"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"althing/server/kv/auth"
)

// Keys in the bucket auth; the buckets of users and roles have one record for each name.
const (
	bucketUsers = "authUsers"
	bucketRoles = "authRoles"

	keyAuth         = "authEnabled"
	keyAuthRevision = "authRevision"
)

// An accessReader gathers users and roles from their buckets.
type accessReader struct {
	on       bool
	revision uint64
	users    []*auth.User
	roles    []*auth.Role
}

func (r *accessReader) auth(k, v []byte) error {
	switch string(k) {
	case keyAuth:
		r.on = len(v) == 1 && v[0] == 1
	case keyAuthRevision:
		if len(v) != 8 {
			return errRecord
		}
		r.revision = binary.BigEndian.Uint64(v)
	}
	return nil
}

func (r *accessReader) user(_, v []byte) error {
	var u authpb.User
	err := proto.Unmarshal(v, &u)
	if err == nil && len(u.Name) == 0 {
		return errRecord
	}
	r.users = append(r.users, &auth.User{Name: string(u.Name), Hash: u.Password, Roles: u.Roles,
		NoPassword: u.GetOptions().GetNoPassword()})
	return err
}

func (r *accessReader) role(_, v []byte) error {
	var role authpb.Role
	err := proto.Unmarshal(v, &role)
	if err == nil && len(role.Name) == 0 {
		return errRecord
	}
	to := &auth.Role{Name: string(role.Name)}
	for _, p := range role.KeyPermission {
		to.Grants = append(to.Grants, auth.Grant{Key: p.Key, End: p.RangeEnd,
			Read:  p.PermType != authpb.Permission_WRITE,
			Write: p.PermType != authpb.Permission_READ})
	}
	r.roles = append(r.roles, to)
	return err
}

// table returns what was gathered.
func (r *accessReader) table() *auth.Table {
	t := auth.New()
	t.On, t.Revision = r.on, max(r.revision, 1)
	t.Fill(r.users, r.roles)
	return t
}

// PermissionOf returns a grant as clients of etcd know it.
func PermissionOf(g *auth.Grant) *authpb.Permission {
	p := &authpb.Permission{Key: g.Key, RangeEnd: g.End, PermType: authpb.Permission_READWRITE}
	switch {
	case !g.Write:
		p.PermType = authpb.Permission_READ
	case !g.Read:
		p.PermType = authpb.Permission_WRITE
	}
	return p
}

// writeAccess writes users and roles. Who has them has no password in clear text.
func writeAccess(tx *bbolt.Tx, t *auth.Table) error {
	on := []byte{0}
	if t.On {
		on[0] = 1
	}
	b := tx.Bucket([]byte(bucketAuth))
	err := errors.Join(b.Put([]byte(keyAuth), on),
		b.Put([]byte(keyAuthRevision), binary.BigEndian.AppendUint64(nil, t.Revision)))
	put := func(bucket, name string, record proto.Message) error {
		v, err := proto.Marshal(record)
		return errors.Join(err, tx.Bucket([]byte(bucket)).Put([]byte(name), v))
	}
	for _, name := range t.Users() {
		u := t.User(name)
		err = errors.Join(err, put(bucketUsers, name, &authpb.User{Name: []byte(name), Password: u.Hash, Roles: u.Roles,
			Options: &authpb.UserAddOptions{NoPassword: u.NoPassword}}))
	}
	for _, name := range t.Roles() {
		role := &authpb.Role{Name: []byte(name)}
		for _, g := range t.Role(name).Grants {
			role.KeyPermission = append(role.KeyPermission, PermissionOf(&g))
		}
		err = errors.Join(err, put(bucketRoles, name, role))
	}
	return err
}
