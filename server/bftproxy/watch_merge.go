package bftproxy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"
)

// A step is the next thing that a member reports for a watch: the events of one revision, or the end of the watch. Its
// chain is a digest of all steps so far, so members that agree on it also agree on all earlier ones. A step with
// neither is a progress notification or reports a compaction, and is not counted.
type step struct {
	from      int
	index     int   // the number of counted steps before it
	compacted int64 // the member cannot resume the watch, because of a compaction at this revision
	chain     [sha256.Size]byte
	revision  int64
	events    []*mvccpb.Event
	end       *pb.WatchResponse
}

// A position is a place in the sequence of steps.
type position struct {
	steps int
	chain [sha256.Size]byte // of the last step
	next  int64             // the lowest revision that a further event can have
}

// maxAhead bounds the steps of one member that wait for the others.
const maxAhead = 1024

// follow passes on the steps that f+1 members agree on.
func (w *watchStream) follow(ctx context.Context, x *watch, q *pb.WatchCreateRequest) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	steps := make(chan step)
	m := merger{need: w.faults + 1, ahead: make([]chan struct{}, len(w.members)), distinct: w.distinct,
		claims: make([]progressClaim, len(w.members)), compactions: make([]int64, len(w.members))}
	var agreed atomic.Pointer[position]
	agreed.Store(&position{next: q.GetStartRevision()})
	for i := range w.members {
		m.ahead[i] = make(chan struct{}, maxAhead)
		r := &reader{from: i, agreed: &agreed, ctx: w.outgoing(ctx, i), to: steps, ahead: m.ahead[i], ask: x.asks[i]}
		w.work.Go(func() { w.listen(r, q) })
	}
	for {
		select {
		case s := <-steps:
			passed := m.add(&s)
			reached := m.reached()
			at := position{m.done, m.chain, max(agreed.Load().next, reached+1)}
			for _, p := range passed {
				at.next = max(at.next, p.revision+1)
			}
			agreed.Store(&at)
			if end := m.compactedAfter(at.next); end != nil {
				passed = append(passed, end)
			} else if s.compacted > at.next {
				x.ask() // If the others have passed the compaction, that member can resume from there.
			}
			if !w.pass(x, passed) {
				w.forget(x.id)
				return
			}
			if reached > 0 && w.passed(x, reached) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// pass sends steps of a watch to its client. It returns false when the watch has ended.
func (w *watchStream) pass(x *watch, agreed []*step) bool {
	for _, s := range agreed {
		r := &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: s.revision}, Events: s.events}
		if s.end != nil {
			r = s.end
		}
		r.WatchId = x.id
		w.mu.Lock()
		x.idle, w.sent = false, max(w.sent, s.revision)
		w.mu.Unlock()
		if w.send(r) != nil || s.end != nil {
			return false
		}
		w.mu.Lock()
		x.reached = max(x.reached, s.revision)
		w.signalProgress()
		w.mu.Unlock()
	}
	return true
}

// listen reads the steps of one member, and resumes the watch when the connection is lost. It skips what the others
// have agreed on meanwhile, which may have been compacted.
func (w *watchStream) listen(r *reader, q *pb.WatchCreateRequest) {
	for try := 2; r.ctx.Err() == nil; try++ {
		if at := r.agreed.Load(); at.steps >= r.steps && at.next > r.next {
			r.position = *at
		}
		q := proto.CloneOf(q)
		q.StartRevision = r.next
		err := r.read(w.members[r.from], q)
		if errors.Is(err, errEnded) {
			return
		}
		w.log.Debug("a watch of a member ended", "member", w.members[r.from].name, "error", err)
		if !backOff(r.ctx, try) {
			return
		}
	}
}

// A reader turns the responses of one member into steps.
type reader struct {
	position
	agreed *atomic.Pointer[position] // what the client has been sent, or is about to be
	from   int
	ctx    context.Context
	to     chan<- step
	ahead  chan struct{}
	ask    <-chan struct{} // the member is to say how far it is
	asked  atomic.Int32    // answers that the member owes, at most
}

var errEnded = errors.New("the watch has ended")

// askProgress forwards progress requests until the stream ends.
func (r *reader) askProgress(ctx context.Context, to pb.Watch_WatchClient) {
	for {
		select {
		case <-r.ask:
			r.asked.Add(1)
			q := &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
			if to.Send(&pb.WatchRequest{RequestUnion: q}) != nil {
				return // Recv returns the reason.
			}
		case <-ctx.Done():
			return
		}
	}
}

func (r *reader) read(m *member, q *pb.WatchCreateRequest) error {
	if err := m.identify(r.ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(m.conn).Watch(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}})
	if err != nil {
		return err
	}
	r.asked.Store(1) // it says that the watch was created
	go r.askProgress(ctx, stream)
	for {
		w, err := stream.Recv()
		if err != nil {
			return err
		}
		if w.GetCanceled() && w.GetCompactRevision() > 0 {
			return cmp.Or(r.pass(step{compacted: w.GetCompactRevision()}), rpctypes.ErrCompacted)
		}
		if w.GetCanceled() {
			end := &pb.WatchResponse{Canceled: true, CancelReason: w.GetCancelReason()}
			if err := r.give(step{end: end}, end); err != nil {
				return err
			}
			return errEnded
		}
		if len(w.GetEvents()) == 0 {
			if r.asked.Add(-1) < 0 {
				return errUnsolicited
			}
			if w.GetCreated() {
				continue
			}
			if err := r.pass(step{revision: w.GetHeader().GetRevision()}); err != nil {
				return err
			}
		}
		for es := w.GetEvents(); len(es) > 0; {
			n, revision := 1, es[0].GetKv().GetModRevision()
			for n < len(es) && es[n].GetKv().GetModRevision() == revision {
				n++
			}
			if revision < r.next {
				return errors.New("the member repeats a revision")
			}
			if err := r.give(step{revision: revision, events: es[:n]}, &pb.WatchResponse{Events: es[:n]}); err != nil {
				return err
			}
			r.next, es = revision+1, es[n:]
		}
	}
}

func (r *reader) give(s step, content proto.Message) error {
	b, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(r.chain[:], content)
	if err != nil {
		return err
	}
	r.chain = sha256.Sum256(b)
	select {
	case r.ahead <- struct{}{}: // there is room
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
	err = r.pass(s)
	r.steps++
	return err
}

func (r *reader) pass(s step) error {
	s.from, s.index, s.chain = r.from, r.steps, r.chain
	select {
	case r.to <- s:
		return nil
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
}

// A merger finds the steps that f+1 members agree on.
type merger struct {
	need        int
	distinct    func([]int) []int // see Proxy.distinct; nil: all endpoints are
	ahead       []chan struct{}   // of each member: steps that are not agreed on yet
	done        int               // steps agreed on
	chain       [sha256.Size]byte // of the last of them
	claims      []progressClaim   // of each member: the last
	compactions []int64           // of each member: the last that kept it from resuming
	open        []map[[sha256.Size]byte][]*step
}

// enough reports whether some endpoints are f+1 members.
func (m *merger) enough(endpoints []int) bool {
	if m.distinct != nil {
		endpoints = m.distinct(endpoints)
	}
	return len(endpoints) >= m.need
}

// add takes in the next step of a member, and returns those that are agreed on now.
func (m *merger) add(s *step) (agreed []*step) {
	if s.compacted > 0 {
		m.compactions[s.from] = s.compacted
		return nil
	}
	if s.events == nil && s.end == nil {
		m.claims[s.from] = progressClaim{steps: s.index, chain: s.chain, revision: s.revision}
		return nil
	}
	at := s.index - m.done
	if at < 0 { // The others were faster.
		<-m.ahead[s.from]
		return nil
	}
	for len(m.open) <= at {
		m.open = append(m.open, make(map[[sha256.Size]byte][]*step))
	}
	m.open[at][s.chain] = append(m.open[at][s.chain], s)
	var from []int
	for _, o := range m.open[at][s.chain] {
		from = append(from, o.from)
	}
	if !m.enough(from) {
		return nil
	}
	// A member that agrees on a step has agreed on all earlier ones, so they are all present.
	for i := range at + 1 {
		for _, same := range m.open[i] {
			for _, o := range same {
				<-m.ahead[o.from]
				if o.from == s.from {
					agreed = append(agreed, o)
				}
			}
		}
	}
	m.open = m.open[at+1:]
	m.done, m.chain = m.done+at+1, s.chain
	return agreed
}

// compactedAfter returns the end of the watch if f+1 members report a compaction after a revision, and otherwise nil.
// They may have seen different compactions, so it names the highest revision that f+1 have compacted.
func (m *merger) compactedAfter(revision int64) *step {
	var told []int
	for i, compacted := range m.compactions {
		if compacted > revision {
			told = append(told, i)
		}
	}
	slices.SortFunc(told, func(a, b int) int { return cmp.Compare(m.compactions[b], m.compactions[a]) })
	for n, i := range told {
		if m.enough(told[:n+1]) {
			return &step{end: &pb.WatchResponse{Canceled: true, CompactRevision: m.compactions[i]}}
		}
	}
	return nil
}
