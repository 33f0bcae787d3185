package etcd

import (
	"context"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/admission"
	"althing/process"
	"althing/server/kv"
)

const (
	// maxLatency is how long a write may take under full load. Replicas suspect the leader if a request waits long.
	maxLatency = 500 * time.Millisecond
	// minInFlight writes are admitted however slow the group is.
	minInFlight = 64
	// initialInFlight writes are admitted before the group's speed is known.
	initialInFlight = 1024
)

// byzantineTrust is the Trust of a Byzantine fault-tolerant cluster. No member acts on the word of a single other one,
// not even the leader: clients sign their commands, operators sign membership changes, and leases expire by vote.
type byzantineTrust struct {
	*replica
	*byzantineCredentials
	propose proposeFunc
	intake  admission.Gate
}

func newByzantineTrust(r *replica, propose proposeFunc) *byzantineTrust {
	t := &byzantineTrust{
		replica: r, propose: propose, byzantineCredentials: &byzantineCredentials{replica: r, propose: propose},
	}
	t.intake.Wait, t.intake.Least, t.intake.Burst = maxLatency, minInFlight, initialInFlight
	return t
}

func (t *byzantineTrust) Admit(request any) (release func(), ok bool) {
	switch request.(type) {
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.TxnRequest, *pb.LeaseGrantRequest:
		began := time.Now()
		return func() { t.intake.Leave(began, time.Now()) }, t.intake.Enter(began)
	}
	return func() {}, true
}

func (t *byzantineTrust) LimitsWrites() bool { return true }

// AtLeader never forwards, because the leader's answer would be that of one member, which may be Byzantine.
func (t *byzantineTrust) AtLeader(ctx context.Context, here localCall, _ remoteCall) error {
	bounded, cancel := t.withTimeout(ctx)
	defer cancel()
	return here(bounded, 0)
}

func (t *byzantineTrust) ConfirmEpoch(ctx context.Context, _ uint64) error { return t.barrier(ctx) }

// ServePeer serves no forwarded request, because this member would sign what a Byzantine one asks for.
func (t *byzantineTrust) ServePeer(
	ctx context.Context, method string, request []byte, serve peerHandler,
) (proto.Message, error) {
	switch method {
	case pb.Maintenance_HashKV_FullMethodName:
		return serve(ctx, method, request)
	case attestMethod:
		var login pb.AuthenticateRequest
		if err := proto.Unmarshal(request, &login); err != nil {
			return nil, err
		}
		return new(pb.AuthenticateResponse), t.attestPassword(ctx, &login)
	}
	return nil, status.Errorf(codes.PermissionDenied, "members of a Byzantine fault-tolerant cluster do not forward %s",
		method)
}

// RenewLease goes through the log, because every member keeps the deadlines.
func (t *byzantineTrust) RenewLease(ctx context.Context, id int64) (ttl int64, err error) {
	result, err := t.propose(ctx, &kv.LeaseRenew{ID: id})
	if err != nil {
		return 0, err
	}
	if r, ok := result.Reply.(*kv.LeaseReply); ok {
		ttl = r.TTL
	}
	t.Metrics.Clients.Renewed.Inc()
	return ttl, nil
}

// CheckpointLeases does nothing, because the next leader has its own deadlines.
func (t *byzantineTrust) CheckpointLeases(context.Context) {}

// MayLeave is false until the group without this member has taken over.
func (t *byzantineTrust) MayLeave() bool {
	st, _ := t.Group.Status()
	return st.Role == process.Removed
}

func (t *byzantineTrust) Run() {
	if t.Unregistered {
		t.trackLeases()
		return
	}
	var voting sync.WaitGroup
	voting.Go(t.voteOnExpiry)
	t.voteOnVersionAndClock()
	voting.Wait()
}

func (t *byzantineTrust) Close() error { return nil }

// voteOnExpiry reports the leases that have expired by this member's clock, whoever leads. A lease ends when more
// members say so than can be Byzantine.
func (t *byzantineTrust) voteOnExpiry() {
	lessor := t.Store.Lessor()
	defer lessor.Demote()
	for t.life.Err() == nil {
		lessor.PromoteByzantine()
		for lessor.IsPrimary() && pause(t.life, upkeepInterval) { // This ends when the store loads a snapshot.
			t.expireLeases(t.life)
		}
		pause(t.life, upkeepInterval)
	}
}
