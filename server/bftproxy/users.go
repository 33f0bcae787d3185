package bftproxy

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// queryAuth asks the members about users and roles.
func queryAuth[R hasHeader](
	ctx context.Context, p *Proxy, method string, r proto.Message, response func() R,
) (R, error) {
	return ask(ctx, p, quorumCall[R]{method: method, request: r, new: response, same: func(r R) {
		sameHeader(r)
		at(r, 0)
	}})
}

func askStatus(ctx context.Context, p *Proxy) (*pb.AuthStatusResponse, error) {
	return queryAuth(ctx, p, pb.Auth_AuthStatus_FullMethodName, &pb.AuthStatusRequest{},
		newMessage[pb.AuthStatusResponse])
}

// AuthStatus implements pb.AuthServer, like those below.
func (a *authService) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	return askStatus(ctx, a.Proxy)
}

func (a *authService) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	return queryAuth(ctx, a.Proxy, pb.Auth_UserGet_FullMethodName, r, newMessage[pb.AuthUserGetResponse])
}

func (a *authService) UserList(ctx context.Context, r *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	return queryAuth(ctx, a.Proxy, pb.Auth_UserList_FullMethodName, r, newMessage[pb.AuthUserListResponse])
}

func (a *authService) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	return queryAuth(ctx, a.Proxy, pb.Auth_RoleGet_FullMethodName, r, newMessage[pb.AuthRoleGetResponse])
}

func (a *authService) RoleList(ctx context.Context, r *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	return queryAuth(ctx, a.Proxy, pb.Auth_RoleList_FullMethodName, r, newMessage[pb.AuthRoleListResponse])
}

func (a *authService) AuthEnable(
	ctx context.Context, r *pb.AuthEnableRequest,
) (*pb.AuthEnableResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthEnableResponse])
}

func (a *authService) AuthDisable(
	ctx context.Context, r *pb.AuthDisableRequest,
) (*pb.AuthDisableResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthDisableResponse])
}

func (a *authService) UserAdd(
	ctx context.Context, r *pb.AuthUserAddRequest,
) (*pb.AuthUserAddResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthUserAddResponse])
}

func (a *authService) UserDelete(
	ctx context.Context, r *pb.AuthUserDeleteRequest,
) (*pb.AuthUserDeleteResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthUserDeleteResponse])
}

func (a *authService) UserChangePassword(
	ctx context.Context, r *pb.AuthUserChangePasswordRequest,
) (*pb.AuthUserChangePasswordResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthUserChangePasswordResponse])
}

func (a *authService) UserGrantRole(
	ctx context.Context, r *pb.AuthUserGrantRoleRequest,
) (*pb.AuthUserGrantRoleResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthUserGrantRoleResponse])
}

func (a *authService) UserRevokeRole(
	ctx context.Context, r *pb.AuthUserRevokeRoleRequest,
) (*pb.AuthUserRevokeRoleResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthUserRevokeRoleResponse])
}

func (a *authService) RoleAdd(
	ctx context.Context, r *pb.AuthRoleAddRequest,
) (*pb.AuthRoleAddResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthRoleAddResponse])
}

func (a *authService) RoleDelete(
	ctx context.Context, r *pb.AuthRoleDeleteRequest,
) (*pb.AuthRoleDeleteResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthRoleDeleteResponse])
}

func (a *authService) RoleGrantPermission(
	ctx context.Context, r *pb.AuthRoleGrantPermissionRequest,
) (*pb.AuthRoleGrantPermissionResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthRoleGrantPermissionResponse])
}

func (a *authService) RoleRevokePermission(
	ctx context.Context, r *pb.AuthRoleRevokePermissionRequest,
) (*pb.AuthRoleRevokePermissionResponse, error) {
	return change(ctx, a, r, newMessage[pb.AuthRoleRevokePermissionResponse])
}
