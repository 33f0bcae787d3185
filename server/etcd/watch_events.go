package etcd

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"althing/server/etcd/watchhub"
)

// send sends items in revision order. No revision is split between responses.
func (t *watchStream) send(w *watch, items []*watchhub.Item) error {
	defer t.Metrics.Clients.Sent(len(items), time.Now())
	w.idle, w.sent = false, items[len(items)-1].Revision()
	t.sent = max(t.sent, w.sent)
	for len(items) > 0 {
		n := t.batchLen(items)
		send := t.sendMessage
		if t.encodes && !w.fragment {
			send = t.sendEncoded
		}
		if err := send(w, items[:n]); err != nil {
			return err
		}
		items = items[n:]
	}
	return nil
}

// event returns the event of an item, with the previous version if the watch asks for that.
func (t *watchStream) event(w *watch, it *watchhub.Item) (*mvccpb.Event, error) {
	if !w.Prev {
		return it.Event, nil
	}
	e, err := it.WithPrevious(t.history)
	return e, clientError(t.to.Context(), err)
}

// sendMessage sends one response with items.
func (t *watchStream) sendMessage(w *watch, items []*watchhub.Item) (err error) {
	events := make([]*mvccpb.Event, len(items))
	for i, it := range items {
		if events[i], err = t.event(w, it); err != nil {
			return err
		}
	}
	header := t.header(items[len(items)-1].Revision())
	return t.sendFragments(w, &pb.WatchResponse{Header: header, WatchId: w.ID, Events: events})
}

// sendEncoded is sendMessage with encoded events, which all watchers share.
func (t *watchStream) sendEncoded(w *watch, items []*watchhub.Item) error {
	r := &t.response
	r.Reset()
	r.B = appendNumber(t.appendHeader(r.B, items[len(items)-1].Revision()), fieldWatchID, w.ID)
	for _, it := range items {
		e, err := t.event(w, it)
		if err != nil {
			return err
		}
		b, err := it.Encoded(e)
		if err != nil {
			return clientError(t.to.Context(), err)
		}
		r.B = protowire.AppendBytes(protowire.AppendTag(r.B, fieldWatchEvents, protowire.BytesType), b)
	}
	return t.to.SendMsg(r)
}

// batchLen returns how many items go into one response: as many whole revisions as fit into RequestBytes, and at least
// one.
func (t *watchStream) batchLen(items []*watchhub.Item) int {
	size, whole := 0, 0
	for i, it := range items {
		if i > 0 && it.Revision() != items[i-1].Revision() {
			whole = i
		}
		if size += it.Size(); size > t.RequestBytes && whole > 0 {
			return whole
		}
	}
	return len(items)
}

// sendFragments splits a response if it is too large and its client can reassemble it.
func (t *watchStream) sendFragments(w *watch, r *pb.WatchResponse) error {
	if !w.fragment || proto.Size(r) < t.RequestBytes {
		return t.to.Send(r)
	}
	for rest := r.Events; len(rest) > 0; {
		n, size := 0, watchhub.EventOverhead // The overhead stands for the header.
		for n < len(rest) {
			if size += proto.Size(rest[n]) + watchhub.EventOverhead; n > 0 && size >= t.RequestBytes {
				break
			}
			n++
		}
		piece := &pb.WatchResponse{
			Header: r.Header, WatchId: r.WatchId, Events: rest[:n], Fragment: n < len(rest),
		}
		if err := t.to.Send(piece); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}
