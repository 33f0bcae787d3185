package etcd

import (
	"cmp"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/capability"
)

// checkCapability returns an error that names the alternative if a procedure does not work in the cluster's mode.
func (r *replica) checkCapability(p capability.Procedure, here capability.Target) error {
	if r.Mode == nil {
		return nil
	}
	advice := cmp.Or(r.Mode().ChangeRefusal(p, here), r.Mode().Approval(p, here))
	if advice == "" {
		return nil
	}
	return status.Error(codes.Unimplemented, status.Convert(errUnsupported).Message()+": "+advice)
}

// protocol returns the name of the cluster's protocol, or "" if the options do not have it.
func (r *replica) protocol() string {
	if r.Mode == nil {
		return ""
	}
	return r.Mode().Protocol
}
