package bftproxy

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// shown asks the members what they know of users and roles.
func shown[R headed](ctx context.Context, p *Proxy, method string, r proto.Message, response func() R) (R, error) {
	return ask(ctx, p, question[R]{method: method, request: r, new: response, same: func(r R) {
		sameHeader(r)
		at(r, 0)
	}})
}

func askStatus(ctx context.Context, p *Proxy) (*pb.AuthStatusResponse, error) {
	return shown(ctx, p, pb.Auth_AuthStatus_FullMethodName, &pb.AuthStatusRequest{}, fresh[pb.AuthStatusResponse])
}

// AuthStatus implements pb.AuthServer, like those below.
func (a *authService) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	return askStatus(ctx, a.Proxy)
}

func (a *authService) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	return shown(ctx, a.Proxy, pb.Auth_UserGet_FullMethodName, r, fresh[pb.AuthUserGetResponse])
}

func (a *authService) UserList(ctx context.Context, r *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	return shown(ctx, a.Proxy, pb.Auth_UserList_FullMethodName, r, fresh[pb.AuthUserListResponse])
}

func (a *authService) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	return shown(ctx, a.Proxy, pb.Auth_RoleGet_FullMethodName, r, fresh[pb.AuthRoleGetResponse])
}

func (a *authService) RoleList(ctx context.Context, r *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	return shown(ctx, a.Proxy, pb.Auth_RoleList_FullMethodName, r, fresh[pb.AuthRoleListResponse])
}

func (a *authService) AuthEnable(
	ctx context.Context, r *pb.AuthEnableRequest,
) (*pb.AuthEnableResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthEnableResponse])
}

func (a *authService) AuthDisable(
	ctx context.Context, r *pb.AuthDisableRequest,
) (*pb.AuthDisableResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthDisableResponse])
}

func (a *authService) UserAdd(
	ctx context.Context, r *pb.AuthUserAddRequest,
) (*pb.AuthUserAddResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthUserAddResponse])
}

func (a *authService) UserDelete(
	ctx context.Context, r *pb.AuthUserDeleteRequest,
) (*pb.AuthUserDeleteResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthUserDeleteResponse])
}

func (a *authService) UserChangePassword(
	ctx context.Context, r *pb.AuthUserChangePasswordRequest,
) (*pb.AuthUserChangePasswordResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthUserChangePasswordResponse])
}

func (a *authService) UserGrantRole(
	ctx context.Context, r *pb.AuthUserGrantRoleRequest,
) (*pb.AuthUserGrantRoleResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthUserGrantRoleResponse])
}

func (a *authService) UserRevokeRole(
	ctx context.Context, r *pb.AuthUserRevokeRoleRequest,
) (*pb.AuthUserRevokeRoleResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthUserRevokeRoleResponse])
}

func (a *authService) RoleAdd(
	ctx context.Context, r *pb.AuthRoleAddRequest,
) (*pb.AuthRoleAddResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthRoleAddResponse])
}

func (a *authService) RoleDelete(
	ctx context.Context, r *pb.AuthRoleDeleteRequest,
) (*pb.AuthRoleDeleteResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthRoleDeleteResponse])
}

func (a *authService) RoleGrantPermission(
	ctx context.Context, r *pb.AuthRoleGrantPermissionRequest,
) (*pb.AuthRoleGrantPermissionResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthRoleGrantPermissionResponse])
}

func (a *authService) RoleRevokePermission(
	ctx context.Context, r *pb.AuthRoleRevokePermissionRequest,
) (*pb.AuthRoleRevokePermissionResponse, error) {
	return change(ctx, a, r, fresh[pb.AuthRoleRevokePermissionResponse])
}
