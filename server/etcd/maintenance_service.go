package etcd

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/process"
	"althing/server/kv"
)

// maintenanceService implements etcdserverpb.Maintenance.
type maintenanceService struct {
	pb.UnimplementedMaintenanceServer
	*backend
	backups *backupWriter
}

func (s *maintenanceService) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if r.GetAction() == pb.AlarmRequest_GET {
		if err := s.barrier(ctx); err != nil {
			return nil, err
		}
		alarms := slices.DeleteFunc(s.alarms(), func(a kv.Alarm) bool {
			return r.GetAlarm() != pb.AlarmType_NONE && pb.AlarmType(a.Kind) != r.GetAlarm()
		})
		return &pb.AlarmResponse{Header: s.headerNow(), Alarms: pbAlarms(alarms)}, nil
	}
	if r.GetAlarm() == pb.AlarmType_NONE {
		return &pb.AlarmResponse{Header: s.headerNow()}, nil
	}
	set := &kv.SetAlarm{
		Alarm: kv.Alarm{Member: r.GetMemberID(), Kind: kv.AlarmKind(enum(int32(r.GetAlarm())))},
		Raise: r.GetAction() == pb.AlarmRequest_ACTIVATE,
	}
	if err := kv.Validate(set, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if set.Raise { // With a forged token, one Byzantine member could have f+1 members stop all writes.
		if err := s.trust.VerifyRoot(ctx); err != nil {
			return nil, err
		}
	}
	result, err := s.propose(ctx, set)
	if err != nil {
		return nil, err
	}
	response := &pb.AlarmResponse{Header: s.header(result.Revision)}
	if a, ok := result.Reply.(*kv.AlarmReply); ok {
		response.Alarms = pbAlarms(a.Changed)
	}
	return response, nil
}

func (s *maintenanceService) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	st, _ := s.Group.Status()
	total, inUse := sizeOf(s.keys)
	response := &pb.StatusResponse{
		Header:           s.headerNow(),
		Version:          s.Version,
		DbSize:           total,
		DbSizeInUse:      max(inUse, 1), // JSON would omit 0, which etcd never reports.
		DbSizeQuota:      s.QuotaBytes,
		RaftIndex:        st.Commit,
		RaftTerm:         st.Epoch,
		RaftAppliedIndex: s.Group.Applied(),
		IsLearner:        !s.isVoter(),
		StorageVersion:   majorMinor(s.Version),
		DowngradeInfo:    &pb.DowngradeInfo{},
	}
	for _, m := range s.Store.Members() {
		if process.ID(m.Replica) == st.Leader {
			response.Leader = m.ID
		}
	}
	if st.Leader == s.Self { // An unregistered miner has no record.
		response.Leader = s.Member
	}
	if st.Leader == 0 {
		response.Errors = append(response.Errors, rpctypes.ErrorDesc(rpctypes.ErrGRPCNoLeader))
	}
	for _, text := range s.unrepaired() {
		response.Errors = append(response.Errors, RepairPrefix+text)
	}
	for _, a := range pbAlarms(s.alarms()) {
		response.Errors = append(response.Errors, fmt.Sprintf("memberID:%d alarm:%s", a.MemberID, a.Alarm))
	}
	return response, nil
}

// majorMinor returns the first two numbers of a version.
func majorMinor(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

// Defragment implements pb.MaintenanceServer. When it returns, the space of compacted versions is free. Reads and
// writes continue meanwhile.
func (s *maintenanceService) Defragment(
	ctx context.Context, _ *pb.DefragmentRequest,
) (*pb.DefragmentResponse, error) {
	s.Metrics.Clients.Defrags.Inc()
	defer s.Metrics.Clients.Defrags.Dec()
	if err := s.keys.EachStore(func(store *kv.Store) error { return store.Reclaim(ctx) }); err != nil {
		return nil, clientError(ctx, err)
	}
	return &pb.DefragmentResponse{}, nil // As in etcd, there is no header.
}

// Hash implements pb.MaintenanceServer. It is HashKV at the current revision.
func (s *maintenanceService) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	h, err := s.keys.Hash(0)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return &pb.HashResponse{Header: s.header(h.Revision), Hash: visibleHash(h.Sum)}, nil
}

func (s *maintenanceService) HashKV(
	ctx context.Context, r *pb.HashKVRequest,
) (*pb.HashKVResponse, error) {
	h, err := s.keys.Hash(r.GetRevision())
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return &pb.HashKVResponse{
		Header: s.headerNow(), Hash: visibleHash(h.Sum), HashRevision: h.Revision,
		CompactRevision: cmp.Or(h.Compacted, -1), // As in etcd, it is -1 before the first compaction.
	}, nil
}

// visibleHash returns the hash that clients see. An empty store has the hash 0, which JSON would omit.
func visibleHash(sum uint32) uint32 { return max(sum, 1) }

// MoveLeader implements pb.MaintenanceServer. It returns once the target leads.
func (s *maintenanceService) MoveLeader(
	ctx context.Context, r *pb.MoveLeaderRequest,
) (*pb.MoveLeaderResponse, error) {
	if _, ok := s.leading(); !ok {
		return nil, rpctypes.ErrGRPCNotLeader
	}
	members, group := s.Store.Members(), s.Store.State().Group
	i := slices.IndexFunc(members, func(m kv.Member) bool {
		return m.ID == r.GetTargetID() && group.Votes(process.ID(m.Replica))
	})
	if i < 0 {
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	}
	target := process.ID(members[i].Replica)
	if target == s.Self {
		return &pb.MoveLeaderResponse{Header: s.headerNow()}, nil
	}
	if err := s.checkPriority(&members[i]); err != nil {
		return nil, err
	}
	s.trust.CheckpointLeases(ctx)
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	cmd := binary.AppendUvarint(nil, uint64(target))
	if _, err := s.Group.Do(bounded, process.Transfer, cmd); err != nil {
		return nil, clientError(ctx, err)
	}
	for {
		st, changed := s.Group.Status()
		if st.Leader == target {
			return &pb.MoveLeaderResponse{Header: s.headerNow()}, nil
		}
		select {
		case <-changed:
		case <-bounded.Done():
			return nil, clientError(ctx, bounded.Err())
		}
	}
}

// Downgrade implements pb.MaintenanceServer. No earlier version of etcd reads the data of this
// server, so none is a valid target; "althing migrate" copies them to a cluster of etcd.
func (s *maintenanceService) Downgrade(_ context.Context, r *pb.DowngradeRequest) (*pb.DowngradeResponse, error) {
	if r.GetAction() == pb.DowngradeRequest_CANCEL { // No downgrade is in progress, which etcd also treats as success.
		return &pb.DowngradeResponse{Header: s.headerNow(), Version: majorMinor(s.Version)}, nil
	}
	if !versionNumber.MatchString(r.GetVersion()) {
		return nil, rpctypes.ErrGRPCWrongDowngradeVersionFormat
	}
	return nil, rpctypes.ErrGRPCInvalidDowngradeTargetVersion
}

// versionNumber matches versions such as 3.6 and 3.6.1.
var versionNumber = regexp.MustCompile(`^\d+\.\d+(\.\d+)?$`)
