package concurrency

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// errSeen ends a watch that has seen what it was for.
var errSeen = errors.New("seen")

// A watcher is the client's side of a call of Watch in this process.
type watcher struct {
	grpc.ServerStream // nil: the handler needs only what is below
	ctx               context.Context
	requests          []*pb.WatchCreateRequest
	see               func(*pb.WatchResponse) error
}

// watch has see called with each response, until that returns an error or ctx ends. It returns nil after
// errSeen, and if the events were compacted before they were seen.
func (h *Handlers) watch(
	ctx context.Context, see func(*pb.WatchResponse) error, requests ...*pb.WatchCreateRequest,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the handler's wait for requests
	err := h.Watch.Watch(&watcher{ctx: ctx, requests: requests, see: see})
	if errors.Is(err, errSeen) {
		return nil
	}
	return err
}

func (w *watcher) Context() context.Context { return w.ctx }

func (w *watcher) Recv() (*pb.WatchRequest, error) {
	if len(w.requests) == 0 {
		<-w.ctx.Done()
		return nil, w.ctx.Err()
	}
	r := w.requests[0]
	w.requests = w.requests[1:]
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}, nil
}

func (w *watcher) Send(r *pb.WatchResponse) error {
	switch {
	case r.GetCompactRevision() != 0:
		return errSeen
	case r.GetCanceled():
		return errors.New(r.GetCancelReason())
	}
	return w.see(r)
}
