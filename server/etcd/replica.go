package etcd

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/kv"
)

// A replica is this member's view of the consensus group. It has the primitives that all other parts build on, and
// they are the same in every mode.
type replica struct {
	*Options
	life     context.Context // ends when the server closes
	caughtUp chan struct{}   // see Server.CaughtUp
}

func newReplica(life context.Context, o *Options) *replica {
	return &replica{Options: o, life: life, caughtUp: make(chan struct{})}
}

// header returns the header of a response about a revision.
func (r *replica) header(revision int64) *pb.ResponseHeader {
	st, _ := r.Group.Status()
	return &pb.ResponseHeader{
		ClusterId: r.Cluster, MemberId: r.Member, Revision: revision, RaftTerm: st.Epoch,
	}
}

// timeout is how long a request is tried: the time that a slow disk may take, plus two elections. A client's shorter
// deadline takes precedence.
func (r *replica) timeout() time.Duration { return 5*time.Second + 2*r.Election }

// commit appends an encoded command to the log without any check, and returns its result once it is applied here.
func (r *replica) commit(ctx context.Context, cmd []byte) (*kv.Result, error) {
	bounded, cancel := r.withTimeout(ctx)
	defer cancel()
	v, err := r.Group.Do(bounded, process.Command, cmd)
	return resultOf(ctx, v, err)
}

// resultOf converts the group's outcome of a request into the store's result, with the errors that clients know.
func resultOf(ctx context.Context, v any, err error) (*kv.Result, error) {
	if err != nil {
		return nil, clientError(ctx, err)
	}
	r, ok := v.(*kv.Result)
	if !ok { // A leadership transfer has no result.
		return &kv.Result{}, nil
	}
	return r, clientError(ctx, r.Err)
}

// withIdentity returns cmd, the encoding of c, wrapped so that the store authorizes it for the caller when it is
// applied. Commands that only the server issues need no wrapper.
func withIdentity(ctx context.Context, c kv.Command, cmd []byte) []byte {
	if who, named := identityOf(ctx); named {
		switch c.(type) {
		case kv.Op, *kv.LeaseGrant, *kv.LeaseRevoke, *kv.ChangeAuth:
			return kv.Encode(&kv.As{Who: who, Command: c})
		}
	}
	return cmd
}

// barrier returns once a read of the store is linearizable.
func (r *replica) barrier(ctx context.Context) error {
	bounded, cancel := r.withTimeout(ctx)
	defer cancel()
	_, err := r.Group.Barrier(bounded)
	return clientError(ctx, err)
}

// leading reports whether this member leads, and in which epoch.
func (r *replica) leading() (epoch uint64, ok bool) {
	st, _ := r.Group.Status()
	return st.Epoch, st.Leader == r.Self && !r.Unregistered
}

func (r *replica) hasLeader() bool {
	st, _ := r.Group.Status()
	return st.Leader != 0
}

// isVoter reports whether this member votes. A member that was added as a voter does so once it has caught up. An
// unregistered miner counts as one, because it is no learner and serves all reads and writes.
func (r *replica) isVoter() bool {
	g := r.Store.State().Group
	return r.Unregistered || g.Votes(r.Self)
}

// isLearner reports whether this member rejects the requests that etcd's learners reject. A member that was added as a
// voter serves them even before it votes.
func (r *replica) isLearner() bool {
	if r.isVoter() {
		return false
	}
	members := r.Store.Members()
	i := slices.IndexFunc(members, func(m kv.Member) bool { return m.ID == r.Member })
	return i < 0 || members[i].Learner // Without a record, it is still waiting for its state.
}

// members returns the records of the members that are in the group. Other records exist only after a start with
// --force-new-cluster, until the leader removes them.
func (r *replica) members() []kv.Member {
	group := r.Store.State().Group
	return slices.DeleteFunc(r.Store.Members(), func(m kv.Member) bool {
		return len(group.Voters) > 0 && !group.Has(process.ID(m.Replica))
	})
}

// catchUp closes caughtUp once the store has applied all that was committed when this server started.
func (r *replica) catchUp() {
	for r.barrier(r.life) != nil {
		if !pause(r.life, upkeepInterval) {
			return
		}
	}
	close(r.caughtUp)
}

// recovered reports whether the store is at least as recent as any state that this member exposed before a restart.
func (r *replica) recovered() bool {
	if index := r.Group.RecoveredIndex(); index > 0 && r.Group.Applied() >= index {
		return true
	}
	select {
	case <-r.caughtUp:
		return true
	default:
		return false
	}
}

// waitRecovered returns once this member may serve a serializable read. Only a member that has just restarted waits.
func (r *replica) waitRecovered(ctx context.Context) error {
	if r.recovered() {
		return nil
	}
	bounded, cancel := r.withTimeout(ctx)
	defer cancel()
	for pause(bounded, forwardPause) {
		if r.recovered() {
			return nil
		}
	}
	if ctx.Err() != nil {
		return clientError(ctx, ctx.Err())
	}
	return errStale
}

// errStale is the answer of a restarted member that has not heard from a leader yet. Its disk may lack writes that
// were committed since.
var errStale = status.Error(codes.FailedPrecondition, "etcdserver: this member was restarted and has found no "+
	"leader yet, so its data may be out of date: ask another member")

// pauseGrid aligns periodic timers: a pause that is a multiple of it also ends on a multiple of it.
const pauseGrid = 100 * time.Millisecond

// pause sleeps for about d. It returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	if d >= pauseGrid && d%pauseGrid == 0 { // Periodic work that ends together shares one wake-up; see core.TimerGrid.
		end := time.Now().Add(d)
		d += end.Round(pauseGrid).Sub(end)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
