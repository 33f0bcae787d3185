package etcd

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/server/etcd/backup"
	"althing/server/etcd/token"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// secretBytes is the size of the secret that signs simple tokens.
const secretBytes = 32

// authService implements etcdserverpb.Auth. The member that receives a password hashes it, so that it reaches neither
// the log nor the other members.
type authService struct {
	pb.UnimplementedAuthServer
	*backend
}

// change commits the change of users and roles that a request stands for.
func (s *authService) change(ctx context.Context, r proto.Message) (*pb.ResponseHeader, error) {
	if err := s.requireVersion(versionAuth, "users and roles", ""); err != nil {
		return nil, err
	}
	c, err := ChangeOf(r, s.PasswordCost)
	if err != nil {
		return nil, err
	}
	result, err := s.trust.ChangeAccess(ctx, c, r)
	if err != nil {
		return nil, err
	}
	return s.header(result.Revision), nil
}

func (s *authService) AuthEnable(ctx context.Context, r *pb.AuthEnableRequest) (*pb.AuthEnableResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthEnableResponse{Header: h}, err
}

func (s *authService) AuthDisable(ctx context.Context, r *pb.AuthDisableRequest) (*pb.AuthDisableResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthDisableResponse{Header: h}, err
}

func (s *authService) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	t := s.Store.Auth()
	return &pb.AuthStatusResponse{Header: s.headerNow(), Enabled: t.On, AuthRevision: t.Revision}, nil
}

// Authenticate implements pb.AuthServer: it returns a token for a password.
func (s *authService) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	t := s.Store.Auth()
	if !t.On {
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	}
	u := t.User(r.GetName())
	salt, err := s.trust.PasswordSalt(ctx, u)
	if err != nil {
		return nil, err
	}
	if salt != "" {
		return &pb.AuthenticateResponse{Header: s.headerNow(), Token: salt}, nil
	}
	if !s.knowsPassword(ctx, u, r.GetPassword()) {
		s.Log.Warn("a client gave a wrong user name or password", "user", r.GetName())
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	secret := t.Secret
	for len(secret) == 0 && !s.Tokens.IsOpen() {
		mine := make([]byte, secretBytes)
		_, _ = rand.Read(mine) // It never fails.
		set := auth.Change{Verb: auth.SetSecret, Secret: mine}
		if _, err := s.commit(ctx, kv.Encode(&kv.ChangeAuth{Change: set})); err != nil {
			return nil, err
		}
		now := s.Store.Auth()
		if !now.On {
			return nil, rpctypes.ErrGRPCAuthNotEnabled
		}
		secret = now.Secret
	}
	// The revision is the one at which the password was right.
	claims := token.Claims{User: u.Name, Revision: t.Revision}
	// Any miner that a proxy signs in at can replay the proof. The proxy's changes rest on its signature.
	claims.ReadOnly = s.Tokens.IsOpen() && headerOf(ctx, HeaderProof) != ""
	if claims.Password, err = s.trust.TokenPassword(ctx, u, secret, r.GetPassword()); err != nil {
		return nil, clientError(ctx, err)
	}
	text, err := s.Tokens.Issue(secret, claims)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	if signed(ctx) {
		if err := s.attest(ctx, auth.Identity{User: u.Name, Revision: t.Revision}); err != nil {
			return nil, err
		}
	}
	return &pb.AuthenticateResponse{Header: s.headerNow(), Token: text}, nil
}

// knowsPassword reports whether the client of a call has a user's password, or a proof by its key.
func (s *authService) knowsPassword(ctx context.Context, u *auth.User, password string) bool {
	proof := headerOf(ctx, HeaderProof)
	if proof == "" {
		return hasPassword(u, password)
	}
	client, err := s.trust.SigningClient(ctx)
	return err == nil && u != nil && u.PasswordKey() != nil &&
		ed25519.Verify(u.PasswordKey(), SignInText(s.Cluster, client), []byte(proof))
}

// attest tells the other members that the client of a call, which signs its commands, is a user.
func (s *authService) attest(ctx context.Context, who auth.Identity) error {
	if s.Unregistered {
		return errAnonymousWrite
	}
	c, err := s.trust.SigningClient(ctx)
	if err == nil {
		_, err = s.commit(ctx, kv.Encode(&kv.AuthAttestation{Client: c, Who: who}))
	}
	return err
}

// ChangeOf returns the change of users and roles that a request stands for. The change has only the hash of a password.
func ChangeOf(r proto.Message, cost int) (c auth.Change, err error) {
	switch r := r.(type) {
	case *pb.AuthEnableRequest:
		c.Verb = auth.Enable
	case *pb.AuthDisableRequest:
		c.Verb = auth.Disable
	case *pb.AuthUserAddRequest:
		c = auth.Change{Verb: auth.AddUser, User: r.GetName(), NoPassword: r.GetOptions().GetNoPassword()}
		switch {
		case c.NoPassword:
		case r.GetHashedPassword() == "": // As in etcd, a new user may be given the empty password.
			c.Secret, err = hash(r.GetPassword(), cost)
		default:
			c.Secret, err = passwordHash(r.GetPassword(), r.GetHashedPassword(), cost)
		}
	case *pb.AuthUserDeleteRequest:
		c = auth.Change{Verb: auth.DeleteUser, User: r.GetName()}
	case *pb.AuthUserChangePasswordRequest:
		c = auth.Change{Verb: auth.SetPassword, User: r.GetName()}
		c.Secret, err = passwordHash(r.GetPassword(), r.GetHashedPassword(), cost)
	case *pb.AuthUserGrantRoleRequest:
		c = auth.Change{Verb: auth.GrantRole, User: r.GetUser(), Role: r.GetRole()}
	case *pb.AuthUserRevokeRoleRequest:
		c = auth.Change{Verb: auth.RevokeRole, User: r.GetName(), Role: r.GetRole()}
	case *pb.AuthRoleAddRequest:
		c = auth.Change{Verb: auth.AddRole, Role: r.GetName()}
	case *pb.AuthRoleDeleteRequest:
		c = auth.Change{Verb: auth.DeleteRole, Role: r.GetRole()}
	case *pb.AuthRoleGrantPermissionRequest:
		c.Verb, c.Role = auth.GrantKeys, r.GetName()
		c.Grant, err = grantOf(r.GetPerm())
	case *pb.AuthRoleRevokePermissionRequest:
		c = auth.Change{Verb: auth.RevokeKeys, Role: r.GetRole(),
			Grant: auth.Grant{Key: r.GetKey(), End: r.GetRangeEnd()}}
	default:
		err = status.Errorf(codes.Internal, "%T changes no users or roles", r)
	}
	return c, err
}

func grantOf(p *authpb.Permission) (g auth.Grant, err error) {
	if p == nil {
		return g, rpctypes.ErrGRPCPermissionNotGiven
	}
	if _, ok := authpb.Permission_Type_name[int32(p.PermType)]; !ok {
		return g, errInvalidRequest
	}
	return auth.Grant{Key: p.GetKey(), End: p.GetRangeEnd(),
		Read: p.PermType != authpb.Permission_WRITE, Write: p.PermType != authpb.Permission_READ}, nil
}

func (s *authService) UserAdd(ctx context.Context, r *pb.AuthUserAddRequest) (*pb.AuthUserAddResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthUserAddResponse{Header: h}, err
}

func (s *authService) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	u := s.Store.Auth().User(r.GetName())
	if u == nil {
		return nil, rpctypes.ErrGRPCUserNotFound
	}
	return &pb.AuthUserGetResponse{Header: s.headerNow(), Roles: u.Roles}, nil
}

func (s *authService) UserList(ctx context.Context, _ *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	return &pb.AuthUserListResponse{Header: s.headerNow(), Users: s.Store.Auth().Users()}, nil
}

func (s *authService) UserDelete(ctx context.Context, r *pb.AuthUserDeleteRequest) (*pb.AuthUserDeleteResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthUserDeleteResponse{Header: h}, err
}

func (s *authService) UserChangePassword(
	ctx context.Context, r *pb.AuthUserChangePasswordRequest,
) (*pb.AuthUserChangePasswordResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthUserChangePasswordResponse{Header: h}, err
}

func (s *authService) UserGrantRole(
	ctx context.Context, r *pb.AuthUserGrantRoleRequest,
) (*pb.AuthUserGrantRoleResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthUserGrantRoleResponse{Header: h}, err
}

func (s *authService) UserRevokeRole(
	ctx context.Context, r *pb.AuthUserRevokeRoleRequest,
) (*pb.AuthUserRevokeRoleResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthUserRevokeRoleResponse{Header: h}, err
}

func (s *authService) RoleAdd(ctx context.Context, r *pb.AuthRoleAddRequest) (*pb.AuthRoleAddResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthRoleAddResponse{Header: h}, err
}

func (s *authService) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	role := s.Store.Auth().Role(r.GetRole())
	if role == nil {
		return nil, rpctypes.ErrGRPCRoleNotFound
	}
	response := &pb.AuthRoleGetResponse{Header: s.headerNow()}
	if role.Name == auth.Root {
		response.Perm = []*authpb.Permission{{PermType: authpb.Permission_READWRITE, RangeEnd: []byte{0}}}
		return response, nil
	}
	for i := range role.Grants {
		response.Perm = append(response.Perm, backup.PermissionOf(&role.Grants[i]))
	}
	return response, nil
}

func (s *authService) RoleList(ctx context.Context, _ *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	return &pb.AuthRoleListResponse{Header: s.headerNow(), Roles: s.Store.Auth().Roles()}, nil
}

func (s *authService) RoleDelete(ctx context.Context, r *pb.AuthRoleDeleteRequest) (*pb.AuthRoleDeleteResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthRoleDeleteResponse{Header: h}, err
}

func (s *authService) RoleGrantPermission(
	ctx context.Context, r *pb.AuthRoleGrantPermissionRequest,
) (*pb.AuthRoleGrantPermissionResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthRoleGrantPermissionResponse{Header: h}, err
}

func (s *authService) RoleRevokePermission(
	ctx context.Context, r *pb.AuthRoleRevokePermissionRequest,
) (*pb.AuthRoleRevokePermissionResponse, error) {
	h, err := s.change(ctx, r)
	return &pb.AuthRoleRevokePermissionResponse{Header: h}, err
}
