package bftproxy

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

type watchService struct {
	pb.UnimplementedWatchServer
	*Proxy
}

// A watchStream is one client's stream, with any number of watches.
type watchStream struct {
	*signer
	to      pb.Watch_WatchServer
	ctx     context.Context
	end     context.CancelCauseFunc // ends the stream with an error for the client
	sending sync.Mutex              // one message at a time
	work    sync.WaitGroup

	mu      sync.Mutex
	last    int64 // the highest watch ID given
	watches map[int64]*watch
	sent    int64         // highest revision of an event that was sent, or is about to be
	asked   bool          // a progress request is unanswered
	moved   chan struct{} // closed when a watch has advanced
}

// A watch is one watch of a client. The mutex of its stream guards the fields that change.
type watch struct {
	id     int64
	stop   context.CancelFunc
	asks   []chan struct{} // each requests a progress notification from one member
	report bool            // periodic progress notifications are wanted

	reached int64 // all events up to this revision were sent
	idle    bool  // no event was sent since the last report
	due     bool  // a notification is due
}

// noWatch is the ID of a response that is about all watches, or none.
const noWatch = -1

// Watch implements pb.WatchServer.
func (s *watchService) Watch(to pb.Watch_WatchServer) error {
	x, err := s.as(to.Context())
	if err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(to.Context())
	w := &watchStream{signer: x, to: to, ctx: ctx, end: end, watches: make(map[int64]*watch),
		moved: make(chan struct{})}
	defer w.work.Wait()
	defer end(nil)
	requests := make(chan *pb.WatchRequest)
	go w.receive(requests)
	tick := time.NewTicker(s.progress + rand.N(s.progress/10+1)) // The jitter keeps streams from ticking together.
	defer tick.Stop()
	for {
		select {
		case r := <-requests:
			if err := w.take(r); err != nil {
				end(err) // unless it has ended, and that is why
			}
		case <-tick.C:
			w.reportIdle()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// receive reads requests until the stream ends. Watches continue after the client has closed its side.
func (w *watchStream) receive(to chan<- *pb.WatchRequest) {
	for {
		r, err := w.to.Recv()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			w.end(err)
			return
		}
		select {
		case to <- r:
		case <-w.ctx.Done():
			return
		}
	}
}

func (w *watchStream) take(r *pb.WatchRequest) error {
	switch r := r.GetRequestUnion().(type) {
	case *pb.WatchRequest_CreateRequest:
		return w.create(r.CreateRequest)
	case *pb.WatchRequest_CancelRequest:
		id := r.CancelRequest.GetWatchId()
		if x := w.forget(id); x != nil {
			x.stop()
			return w.send(&pb.WatchResponse{WatchId: id, Canceled: true})
		}
	case *pb.WatchRequest_ProgressRequest:
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.asked && len(w.watches) > 0 { // or there is nobody to tell
			w.asked = true
			w.work.Go(w.sendProgress)
		}
	}
	return nil
}

// forget takes out a watch, and returns it; nil if there is none.
func (w *watchStream) forget(id int64) *watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	x := w.watches[id]
	delete(w.watches, id)
	w.signalProgress()
	return x
}

// signalProgress wakes those who wait for watches to advance. w.mu is held.
func (w *watchStream) signalProgress() {
	close(w.moved)
	w.moved = make(chan struct{})
}

func (w *watchStream) send(r *pb.WatchResponse) error {
	w.sending.Lock()
	defer w.sending.Unlock()
	return w.write(r)
}

// write sends a response. If the client does not take it, the stream ends. w.sending is held.
func (w *watchStream) write(r *pb.WatchResponse) error {
	if r.Header == nil {
		r.Header = &pb.ResponseHeader{}
	}
	r.Header.ClusterId = w.cluster
	err := w.to.Send(r)
	if err != nil {
		w.end(err)
	}
	return err
}

// create starts a watch, at the same revision on all members.
func (w *watchStream) create(r *pb.WatchCreateRequest) error {
	now, err := w.revision(w.ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(w.ctx)
	x := w.add(r, stop)
	if x == nil {
		stop()
		return w.send(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: now}, WatchId: noWatch, Created: true,
			Canceled: true, CancelReason: "mvcc: duplicate watch ID provided on the WatchStream"})
	}
	created := &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: now}, WatchId: x.id, Created: true}
	if err := w.send(created); err != nil {
		stop()
		return err
	}
	q := proto.CloneOf(r)
	q.WatchId, q.Fragment, q.ProgressNotify = 0, false, false
	if q.StartRevision <= 0 {
		q.StartRevision = now + 1
	}
	w.work.Go(func() {
		defer stop()
		w.follow(ctx, x, q)
	})
	return nil
}

// add adds a watch, and gives it an ID if the client does not. It returns nil if the client's is taken.
func (w *watchStream) add(r *pb.WatchCreateRequest, stop context.CancelFunc) *watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	x := &watch{id: r.GetWatchId(), stop: stop, report: r.GetProgressNotify(), idle: true}
	if x.id == 0 {
		for w.last++; w.watches[w.last] != nil; {
			w.last++
		}
		x.id = w.last
	}
	if w.watches[x.id] != nil || x.id == noWatch {
		return nil
	}
	for range w.members {
		x.asks = append(x.asks, make(chan struct{}, 1))
	}
	w.watches[x.id] = x
	return x
}
