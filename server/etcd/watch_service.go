package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/server/etcd/watchhub"
	"althing/server/grpcserver"
	"althing/server/kv/auth"
)

const (
	// noWatcher is the watch ID of a response that concerns all watches or none.
	noWatcher = -1
	// maxWatchers bounds the watchers of one stream.
	maxWatchers = 1 << 16
	// waitingRequests is how many requests of a stream are read ahead.
	waitingRequests = 16
	// idleResponseBytes is the largest buffer that a stream keeps while it waits for events.
	idleResponseBytes = 16 << 10
)

// These are the reasons for rejecting a watch. Clients show the text.
const (
	reasonDuplicate = "mvcc: duplicate watch ID provided on the WatchStream"
	reasonEmpty     = "mvcc: watcher range is empty"
	reasonCompacted = "mvcc: required revision has been compacted"
	reasonTooMany   = "mvcc: too many watchers on the WatchStream"
)

// watchService implements etcdserverpb.Watch.
type watchService struct {
	pb.UnimplementedWatchServer
	*backend
	encodes bool // whether its streams accept a grpcserver.Encoded
}

// A watch is a watcher with the options of its client.
type watch struct {
	watchhub.Watcher
	fragment bool  // large revisions may be sent in fragments
	progress bool  // periodic progress notifications are wanted
	idle     bool  // nothing was sent since the last progress interval
	sent     int64 // revision of the last event sent

	who      auth.Identity // the owner, if authentication was on
	key, end []byte        // as in the request
}

// An eventReader delivers the events of a stream's watches. It is a *watchhub.Reader or a *watchhub.Readers.
type eventReader interface {
	Watch(w *watchhub.Watcher, next int64)
	Forget(*watchhub.Watcher)
	Close()
	Wake() <-chan struct{}
	Take() (given []watchhub.Delivery, upTo int64)
	CatchUp(context.Context) (given []watchhub.Delivery, gone []*watchhub.Watcher, more bool, err error)
	Reached(w *watchhub.Watcher, upTo int64) bool
	AllReached(upTo int64) bool
	Await(upTo int64)
}

// A watchStream is a client's stream with any number of watches. One goroutine receives requests, and another does
// everything else.
type watchStream struct {
	*backend
	to       pb.Watch_WatchServer
	requests chan *pb.WatchRequest // closed when the client is done
	readErr  error                 // why; valid once requests is closed
	eventSource
	watches        map[int64]*watch
	nextID         int64
	sent           int64       // highest revision of an event sent
	progressWanted bool        // a progress request is unanswered
	progressFloor  int64       // the revision at that request; the answer must not be lower
	access         *auth.Table // the permissions against which the watches were last checked
	encodes        bool        // see watchService
	response       grpcserver.Encoded
	tick           <-chan time.Time // for progress notifications; nil until one is wanted
}

func (s *watchService) Watch(to pb.Watch_WatchServer) error {
	t := &watchStream{
		backend:  s.backend,
		to:       to,
		encodes:  s.encodes,
		requests: make(chan *pb.WatchRequest, waitingRequests),
		watches:  make(map[int64]*watch),
		access:   s.Store.Auth(),
	}
	t.eventSource = s.keys.Events()
	defer t.reader.Close()
	m := s.Metrics.Clients
	m.WatchStreams.Inc()
	defer func() {
		m.WatchStreams.Dec()
		m.Watchers.Sub(float64(len(t.watches)))
	}()
	go t.receive()
	return t.run()
}

// receive reads requests until the stream ends.
func (t *watchStream) receive() {
	defer close(t.requests)
	for {
		r, err := t.to.Recv()
		if err != nil {
			t.readErr = err
			return
		}
		select {
		case t.requests <- r:
		case <-t.to.Context().Done():
			t.readErr = context.Cause(t.to.Context())
			return
		}
	}
}

// run handles requests and events in turn, requests first.
func (t *watchStream) run() error {
	for t.life.Err() == nil {
		var r *pb.WatchRequest
		var ok bool
		select {
		case r, ok = <-t.requests:
		default:
			worked, err := t.step()
			if err != nil {
				return err
			}
			if worked {
				continue
			}
			if cap(t.response.B) > idleResponseBytes {
				t.response.B = nil
			}
			select {
			case r, ok = <-t.requests:
			case <-t.reader.Wake():
				continue
			case <-t.tick:
				if err := t.notifyIdle(); err != nil {
					return err
				}
				continue
			case <-t.to.Context().Done():
				return context.Cause(t.to.Context())
			case <-t.moved:
				return errSharded // Clients resume their watches on a new stream.
			case <-t.life.Done():
				continue
			}
		}
		if !ok {
			if !errors.Is(t.readErr, io.EOF) {
				return t.readErr
			}
			t.requests = nil // The client has closed its side, but its watches continue.
			continue
		}
		if err := t.handle(r); err != nil {
			return err
		}
	}
	return rpctypes.ErrGRPCStopped
}

// step sends queued events, answers a progress request, and lets lagging watchers catch up a little. It reports whether
// there may be more to do.
func (t *watchStream) step() (worked bool, err error) {
	given, upTo := t.reader.Take()
	if err := t.sendAll(given); err != nil {
		return false, err
	}
	if err := t.sendProgress(upTo); err != nil {
		return false, err
	}
	missed, gone, more, err := t.reader.CatchUp(t.to.Context())
	if err != nil {
		return false, clientError(t.to.Context(), err)
	}
	for _, w := range gone {
		if err := t.cancelCompacted(w); err != nil {
			return false, err
		}
	}
	return more || len(given) > 0, t.sendAll(missed)
}

// sendProgress answers a progress request once all watches have reached revision upTo. It never reports a revision
// below one that was sent, because a client would resume from there.
func (t *watchStream) sendProgress(upTo int64) error {
	if !t.progressWanted {
		return nil
	}
	if upTo < t.progressFloor || upTo < t.sent && t.history != nil || !t.reader.AllReached(upTo) {
		t.reader.Await(upTo)
		return nil
	}
	t.progressWanted = false
	if len(t.watches) > 0 && upTo >= t.sent {
		return t.to.Send(&pb.WatchResponse{Header: t.header(upTo), WatchId: noWatcher})
	}
	for id, w := range t.watches { // They are in different ranges, and one may always be ahead.
		if err := t.to.Send(&pb.WatchResponse{Header: t.header(max(upTo, w.sent)), WatchId: id}); err != nil {
			return err
		}
	}
	return nil
}

func (t *watchStream) handle(r *pb.WatchRequest) error {
	defer t.Metrics.Clients.Answered(time.Now())
	switch r := r.GetRequestUnion().(type) {
	case *pb.WatchRequest_CreateRequest:
		return t.create(r.CreateRequest)
	case *pb.WatchRequest_CancelRequest:
		return t.cancel(r.CancelRequest.GetWatchId())
	case *pb.WatchRequest_ProgressRequest:
		t.progressWanted = true
		t.progressFloor = t.keys.Revision()
	}
	return nil
}

func (t *watchStream) create(r *pb.WatchCreateRequest) error {
	rev, err := t.keys.WatchRevision(t.to.Context())
	if err != nil {
		return err
	}
	next := r.GetStartRevision()
	w := &watch{
		fragment: r.GetFragment(), progress: r.GetProgressNotify(), idle: true,
	}
	w.ID, w.Span, w.Prev = r.GetWatchId(), watchhub.SpanOf(r.GetKey(), r.GetRangeEnd()), r.GetPrevKv()
	w.key, w.end = r.GetKey(), r.GetRangeEnd()
	if len(w.key) == 0 {
		w.key = []byte{0}
	}
	for _, f := range r.GetFilters() {
		w.NoPut = w.NoPut || f == pb.WatchCreateRequest_NOPUT
		w.NoDelete = w.NoDelete || f == pb.WatchCreateRequest_NODELETE
	}
	if w.ID == 0 {
		for t.watches[t.nextID] != nil {
			t.nextID++
		}
		w.ID = t.nextID
		t.nextID++
	}
	reason := ""
	switch {
	case t.watches[w.ID] != nil || w.ID == noWatcher:
		reason = reasonDuplicate
	case w.Span.Empty():
		reason = reasonEmpty
	case next < 0:
		reason = reasonCompacted
	case len(t.watches) == maxWatchers:
		reason = reasonTooMany
	default:
		if w.who, err = t.authz.authorizeWatch(t.to.Context(), w.key, w.end); err != nil {
			reason = err.Error()
		}
	}
	created := &pb.WatchResponse{Header: t.header(rev), WatchId: w.ID, Created: true}
	if reason != "" {
		created.WatchId, created.Canceled, created.CancelReason = noWatcher, true, reason
		return t.to.Send(created)
	}
	if next == 0 {
		next = rev + 1
	}
	t.watches[w.ID] = w
	t.Metrics.Clients.Watchers.Inc()
	t.reader.Watch(&w.Watcher, next)
	if w.progress && t.tick == nil {
		// The jitter keeps streams that began together from ticking together.
		d := t.ProgressInterval
		t.tick = time.Tick(d + rand.N(d/10))
	}
	return t.to.Send(created) // No event can precede this, because the same goroutine sends them.
}

// reauthorize cancels the watches whose users may no longer read their keys. It runs before events are sent, so nobody
// sees what was written after a permission was revoked.
func (t *watchStream) reauthorize() error {
	now := t.Store.Auth()
	if now == t.access {
		return nil
	}
	t.access = now
	for id, w := range t.watches {
		w.who.Revision = now.Revision // A new password cancels no watch.
		err := now.Permit(w.who, auth.Read, w.key, w.end)
		if err == nil {
			continue
		}
		t.remove(&w.Watcher)
		if err := t.to.Send(&pb.WatchResponse{Header: t.headerNow(), WatchId: id, Canceled: true,
			CancelReason: clientError(t.to.Context(), err).Error()}); err != nil {
			return err
		}
	}
	return nil
}

// remove ends a watch.
func (t *watchStream) remove(w *watchhub.Watcher) {
	t.reader.Forget(w)
	delete(t.watches, w.ID)
	t.Metrics.Clients.Watchers.Dec()
}

// cancel ends a watch at its client's request.
func (t *watchStream) cancel(id int64) error {
	w := t.watches[id]
	if w == nil {
		return nil
	}
	t.remove(&w.Watcher)
	return t.to.Send(&pb.WatchResponse{Header: t.headerNow(), WatchId: id, Canceled: true})
}

// cancelCompacted ends a watch whose next revision was compacted.
func (t *watchStream) cancelCompacted(w *watchhub.Watcher) error {
	t.remove(w)
	_, compacted := t.Store.Revisions()
	return t.to.Send(&pb.WatchResponse{
		Header: t.headerNow(), WatchId: w.ID, Canceled: true, CompactRevision: compacted,
	})
}

// notifyIdle sends a progress notification to each watch that wants them and was idle for an interval.
func (t *watchStream) notifyIdle() error {
	defer t.Metrics.Clients.Told(time.Now())
	given, upTo := t.reader.Take()
	if err := t.sendAll(given); err != nil {
		return err
	}
	for id, w := range t.watches {
		if !w.progress {
			continue
		}
		if w.idle && w.sent <= upTo && t.reader.Reached(&w.Watcher, upTo) {
			if err := t.to.Send(&pb.WatchResponse{Header: t.header(upTo), WatchId: id}); err != nil {
				return err
			}
		}
		w.idle = true
	}
	return nil
}

func (t *watchStream) sendAll(given []watchhub.Delivery) error {
	if len(given) == 0 {
		return nil
	}
	if err := cmp.Or(t.keys.WaitMetadata(t.to.Context()), t.reauthorize()); err != nil {
		return err
	}
	for _, g := range given {
		w := t.watches[g.Watcher.ID]
		if w == nil {
			continue // It has just been canceled.
		}
		if err := t.send(w, g.Items); err != nil {
			return err
		}
	}
	return nil
}
