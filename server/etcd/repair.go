package etcd

import (
	"errors"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// RepairPrefix starts each error in a member's status that describes an unfinished repair.
const RepairPrefix = "unfinished repair: "

// errRebuilding has the code that makes a client try another member.
var errRebuilding = status.Error(codes.Unavailable, "etcdserver: this member is rebuilding its damaged store: "+
	"ask another member")

// errDamaged is for the request that finds the damage. It has the same code, and leaves the paths to the log.
var errDamaged = status.Error(codes.Unavailable, "etcdserver: a file of the store is damaged: ask another member")

// errSyncing has the same code.
var errSyncing = status.Error(codes.Unavailable, "etcdserver: this miner has not synced the chain yet: ask another one")

func (r *replica) rebuilding() bool { return r.Rebuilding != nil && r.Rebuilding() || r.syncing() }

func (r *replica) syncing() bool { return r.Syncing != nil && r.Syncing() }

// checkRebuilt returns an error if a method needs the store, and that is being rebuilt.
func (r *replica) checkRebuilt(method string) error {
	switch {
	case method == pb.Maintenance_Status_FullMethodName || !r.rebuilding():
		return nil
	case r.syncing():
		return errSyncing
	}
	return errRebuilding
}

func (r *replica) unrepaired() []string {
	if r.Unrepaired == nil {
		return nil
	}
	return r.Unrepaired()
}

// checkRepaired returns an error that describes the unfinished repairs, if there are any.
func (r *replica) checkRepaired() error {
	if all := r.unrepaired(); len(all) > 0 {
		return errors.New(RepairPrefix + strings.Join(all, "; "))
	}
	return nil
}
