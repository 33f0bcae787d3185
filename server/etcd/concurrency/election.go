package concurrency

import (
	"bytes"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"althing/server/etcd/concurrency/queuepb"
)

// elections is the service v3electionpb.Election.
type elections struct {
	queuepb.UnimplementedElectionServer
	Handlers
}

func (s *elections) Campaign(ctx context.Context, r *queuepb.CampaignRequest) (*queuepb.CampaignResponse, error) {
	p, err := s.enter(ctx, r.GetName(), r.GetValue(), r.GetLease())
	if err == nil && !bytes.Equal(p.value, r.GetValue()) { // the client has campaigned before
		if p.header, err = s.proclaim(ctx, p.key, p.created, r.GetValue(), p.lease); err != nil {
			s.giveUp(ctx, p)
		}
	}
	if err == nil {
		err = s.await(ctx, p, errNotLeader)
	}
	if err != nil {
		return nil, failure(ctx, err)
	}
	return &queuepb.CampaignResponse{Header: p.header, Leader: &queuepb.LeaderKey{
		Name: r.GetName(), Key: p.key, Rev: p.created, Lease: p.lease,
	}}, nil
}

func (s *elections) Proclaim(ctx context.Context, r *queuepb.ProclaimRequest) (*queuepb.ProclaimResponse, error) {
	l := r.GetLeader()
	if l == nil {
		return nil, failure(ctx, errNoKey)
	}
	lease, err := s.grant(ctx, l.GetLease())
	if err != nil {
		return nil, failure(ctx, err)
	}
	h, err := s.proclaim(ctx, l.GetKey(), l.GetRev(), r.GetValue(), lease)
	if err != nil {
		return nil, failure(ctx, err)
	}
	return &queuepb.ProclaimResponse{Header: h}, nil
}

// proclaim changes the value of a key that was created in a revision.
func (s *elections) proclaim(
	ctx context.Context, key []byte, revision int64, value []byte, lease int64,
) (*pb.ResponseHeader, error) {
	r, err := s.KV.Txn(ctx, &pb.TxnRequest{
		Compare: created(key, revision),
		Success: []*pb.RequestOp{opPut(&pb.PutRequest{Key: key, Value: value, Lease: lease})},
	})
	if err == nil && !r.GetSucceeded() {
		err = errNotLeader
	}
	return r.GetHeader(), err
}

func (s *elections) Leader(ctx context.Context, r *queuepb.LeaderRequest) (*queuepb.LeaderResponse, error) {
	l, err := s.KV.Range(ctx, oldest(r.GetName()))
	switch {
	case err != nil:
		return nil, failure(ctx, err)
	case len(l.GetKvs()) == 0:
		return nil, failure(ctx, errNoLeader)
	}
	return &queuepb.LeaderResponse{Header: l.GetHeader(), Kv: l.GetKvs()[0]}, nil
}

func (s *elections) Observe(r *queuepb.LeaderRequest, to queuepb.Election_ObserveServer) error {
	o := &observer{Election_ObserveServer: to}
	for {
		l, err := s.KV.Range(to.Context(), oldest(r.GetName()))
		if err != nil {
			return failure(to.Context(), err)
		}
		next := &pb.WatchCreateRequest{StartRevision: l.GetHeader().GetRevision() + 1}
		if len(l.GetKvs()) == 0 {
			next.Key, next.RangeEnd = prefix(r.GetName())
		} else {
			if err := o.tell(l.GetHeader(), l.GetKvs()[0]); err != nil {
				return err
			}
			next.Key = o.last.GetKey()
		}
		if err := s.watch(to.Context(), o.see, next); err != nil {
			return failure(to.Context(), err)
		}
	}
}

// An observer is a client that is told who leads.
type observer struct {
	queuepb.Election_ObserveServer
	last *mvccpb.KeyValue // that it was told; nil: none yet
}

// tell sends the leader's key and value, if the client does not know them.
func (o *observer) tell(h *pb.ResponseHeader, kv *mvccpb.KeyValue) error {
	if bytes.Equal(kv.GetKey(), o.last.GetKey()) && kv.GetModRevision() == o.last.GetModRevision() {
		return nil
	}
	o.last = kv
	return o.Send(&queuepb.LeaderResponse{Header: h, Kv: kv})
}

// see tells of new values of the leader. It ends the watch when another one may lead.
func (o *observer) see(w *pb.WatchResponse) error {
	for _, e := range w.GetEvents() {
		if e.GetType() == mvccpb.Event_DELETE || !bytes.Equal(e.GetKv().GetKey(), o.last.GetKey()) {
			return errSeen
		}
		if err := o.tell(w.GetHeader(), e.GetKv()); err != nil {
			return err
		}
	}
	return nil
}

func (s *elections) Resign(ctx context.Context, r *queuepb.ResignRequest) (*queuepb.ResignResponse, error) {
	l := r.GetLeader()
	if l == nil {
		return nil, failure(ctx, errNoKey)
	}
	h, err := s.leave(ctx, l.GetKey(), l.GetRev())
	if err != nil {
		return nil, failure(ctx, err)
	}
	return &queuepb.ResignResponse{Header: h}, nil
}
