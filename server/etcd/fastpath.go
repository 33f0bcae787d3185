package etcd

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"althing/process"
	"althing/server/grpcserver"
	"althing/server/kv"
)

// shortcut returns what does plain puts and gets without a goroutine for each. A shortcut decides nothing that is
// unusual: it leaves the call to Server.unary and the handler if there are users, or any reason to refuse it or to
// wait.
func (s *Server) shortcut(method string, md metadata.MD) grpcserver.FastPath {
	for name := range md {
		if strings.HasPrefix(name, "althing-") { // see package keys
			return nil
		}
	}
	var take grpcserver.FastPath
	switch {
	case method == pb.KV_Range_FullMethodName:
		take = s.takeGet
	case method == pb.KV_Put_FullMethodName && !s.Byzantine: // those pass the intake
		take = s.takePut
	default:
		return nil
	}
	needsLeader := len(md.Get(rpctypes.MetadataRequireLeaderKey)) > 0
	return func(c grpcserver.Call, request []byte) bool {
		return !s.Store.Access().On && s.isVoter() && (!needsLeader || s.hasLeader()) && take(c, request)
	}
}

// observe tells of a call that a shortcut has ended.
func (s *Server) observe(method string, began time.Time, err error) {
	if s.Observe != nil {
		s.Observe(method, time.Since(began), err)
	}
}

// takePut submits a put, and has the applier answer it.
func (s *Server) takePut(c grpcserver.Call, request []byte) bool {
	p, ok := plainPut(request)
	if !ok {
		return false
	}
	if size := len(request) + putOverhead; size > s.RequestBytes || s.space().Refuses ||
		s.inUse()+int64(size) > s.QuotaBytes {
		return false
	}
	began := time.Now()
	if s.Store.Sharded() {
		return s.takeRangePut(c, p, began)
	}
	bounded, cancel := s.withTimeout(c.Context())
	s.Group.Submit(bounded, process.Command, kv.Encode(&p), func(v any, err error) {
		cancel()
		r, err := resultOf(c.Context(), v, err)
		if err == errSharded { // just now
			s.continuePut(c, request, began)
		} else {
			s.answerPut(c, began, r, err)
		}
	})
	return true
}

// putOverhead is how many more bytes the command of a put has than its request, at most.
const putOverhead = 16

// takeRangePut gives a put to the ranges.
func (s *Server) takeRangePut(c grpcserver.Call, p kv.Put, began time.Time) bool {
	if !s.trust.holds(began) || s.Store.Access().On || len(s.Store.Alarms()) > 0 {
		return false
	}
	s.Ranges.Write(&p, func(r *kv.Result) { s.answerPut(c, began, r, clientError(c.Context(), r.Err)) })
	return true
}

// continuePut has a worker do a put as the handler does.
func (s *Server) continuePut(c grpcserver.Call, request []byte, began time.Time) {
	c.Continue(func() (response any, err error) {
		defer func() { s.observe(pb.KV_Put_FullMethodName, began, err) }()
		p, _ := plainPut(request)
		return callAuthorized(c.Context(), s, &pb.PutRequest{Key: p.Key, Value: p.Value, Lease: p.Lease},
			(&kvService{Server: s}).Put)
	})
}

func (s *Server) answerPut(c grpcserver.Call, began time.Time, r *kv.Result, err error) {
	if s.observe(pb.KV_Put_FullMethodName, began, err); err != nil {
		c.Fail(err)
		return
	}
	reply := replyPool.Get().(*grpcserver.Encoded)
	defer replyPool.Put(reply)
	reply.Reset()
	reply.B = s.appendHeader(reply.B, r.Revision)
	c.Answer(reply)
}

// A getCall is a call that asks for one key as it is now.
type getCall struct {
	call  grpcserver.Call
	key   []byte
	began time.Time
}

// takeGet answers a serializable get, and queues a linearizable one.
func (s *Server) takeGet(c grpcserver.Call, request []byte) bool {
	key, serializable, ok := plainGet(request)
	switch g := (getCall{c, key, time.Now()}); {
	case !ok || serializable && !s.recovered():
		return false
	case s.Store.Sharded():
		s.takeRangeGet(g)
	case serializable:
		s.answerGet(g)
	default:
		s.queueGet(g)
	}
	return true
}

// answerGet answers from the store as it is now. It does not wait for the disk: a worker does that.
func (s *Server) answerGet(g getCall) {
	pair, rev := s.Store.Recall(g.key)
	if pair == nil || s.Store.Access().On { // looked at after the read: the version may be for some users only
		s.continueGet(g, true)
		return
	}
	s.sendGet(g, pair, rev)
}

// takeRangeGet gives a get to the ranges.
func (s *Server) takeRangeGet(g getCall) {
	s.Ranges.Read(&kv.Range{Key: bytes.Clone(g.key)}, func(r *kv.Result) {
		switch reply, _ := r.Reply.(*kv.RangeReply); {
		case r.Err != nil:
			err := clientError(g.call.Context(), r.Err)
			s.observe(pb.KV_Range_FullMethodName, g.began, err)
			g.call.Fail(err)
		case !s.trust.holds(time.Now()) || s.Store.Access().On:
			s.continueGet(g, false)
		case len(reply.KVs) == 0:
			s.sendGet(g, &kv.KeyValue{}, r.Revision)
		default:
			s.sendGet(g, &reply.KVs[0], r.Revision)
		}
	})
}

// sendGet answers with a version, or that there is none.
func (s *Server) sendGet(g getCall, pair *kv.KeyValue, rev int64) {
	reply := replyPool.Get().(*grpcserver.Encoded)
	defer replyPool.Put(reply)
	reply.Reset()
	if reply.B = s.appendHeader(reply.B, rev); pair.Version > 0 {
		reply.B = appendRangeEnd(appendKeyValue(reply.B, pair), 1, false)
	}
	s.observe(pb.KV_Range_FullMethodName, g.began, nil)
	g.call.Answer(reply)
}

// continueGet has a worker answer a get as the handler does. If the store is fresh enough for it, it needs no barrier.
func (s *Server) continueGet(g getCall, fresh bool) {
	g.call.Continue(func() (response any, err error) {
		defer func() { s.observe(pb.KV_Range_FullMethodName, g.began, err) }()
		r, keys := &pb.RangeRequest{Key: g.key}, &kvService{Server: s}
		return s.runAuthorized(g.call.Context(), r, func(ctx context.Context, _ any) (any, error) {
			if fresh {
				return keys.read(ctx, rangeOf(r))
			}
			return keys.Range(ctx, r)
		})
	})
}

// roundInterval is how long gets wait for the end of the round before theirs. A round costs each member a wake-up and
// two system calls, however few gets it has; but between distant members, gets must not wait for two round trips.
const roundInterval = 2 * time.Millisecond

// A getQueue gathers linearizable gets into rounds. A round is one goroutine and one barrier, which begins after all
// its gets have come.
type getQueue struct {
	mu      sync.Mutex
	waiting []getCall
	rounds  int         // under way
	timer   *time.Timer // begins another round for those that wait
}

func (s *Server) queueGet(g getCall) {
	q := &s.gets
	q.mu.Lock()
	defer q.mu.Unlock()
	switch q.waiting = append(q.waiting, g); {
	case q.rounds == 0:
		q.rounds++
		go s.runRounds()
	case len(q.waiting) > 1: // the first has seen to a round
	case q.timer == nil:
		q.timer = time.AfterFunc(roundInterval, s.addRound)
	default:
		q.timer.Reset(roundInterval)
	}
}

func (s *Server) addRound() {
	s.gets.mu.Lock()
	s.gets.rounds++
	s.gets.mu.Unlock()
	s.runRounds()
}

// runRounds answers the gets that wait, until none does.
func (s *Server) runRounds() {
	q := &s.gets
	var gets []getCall
	for {
		clear(gets)
		q.mu.Lock()
		if len(q.waiting) == 0 {
			q.rounds--
			q.mu.Unlock()
			return
		}
		if gets, q.waiting = q.waiting, gets[:0]; q.timer != nil {
			q.timer.Stop()
		}
		q.mu.Unlock()
		s.runRound(gets)
	}
}

// runRound answers gets after one barrier. If that takes long, each get waits by itself, within its own deadline.
func (s *Server) runRound(gets []getCall) {
	short := &lazyDeadline{Context: s.life, at: time.Now().Add(s.Election / 2)}
	err := s.Group.SharedBarrier(short, len(gets))
	short.end()
	for _, g := range gets {
		if err != nil {
			s.continueGet(g, false)
		} else {
			s.answerGet(g)
		}
	}
}
