package etcd

import (
	"context"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"althing/server/grpcserver"
	"althing/server/kv"
)

// The fastPath serves plain puts and gets through callbacks, without a goroutine for each. It decides nothing unusual:
// if authentication is on, or there is any reason to reject a call or to wait, it leaves the call to the handler.
type fastPath struct{ *kvService }

// route returns the fast path for calls of a method with the given metadata, or nil if there is none.
func (f *fastPath) route(method string, md metadata.MD) grpcserver.FastPath {
	for name := range md {
		if strings.HasPrefix(name, "althing-") { // These headers change the meaning of a call: see package signing.
			return nil
		}
	}
	var start grpcserver.FastPath
	switch {
	case method == pb.KV_Range_FullMethodName:
		start = f.startGet
	case method == pb.KV_Put_FullMethodName && !f.trust.LimitsWrites():
		start = f.startPut
	default:
		return nil
	}
	needsLeader := len(md.Get(rpctypes.MetadataRequireLeaderKey)) > 0
	return func(c grpcserver.Call, request []byte) bool {
		return f.gate.allowsCall(needsLeader) && start(c, request)
	}
}

// observe reports a call that has ended without passing the interceptor.
func (f *fastPath) observe(method string, began time.Time, err error) {
	if f.Observe != nil {
		f.Observe(method, time.Since(began), err)
	}
}

// putOverhead is the most by which the command of a put is larger than its request.
const putOverhead = 16

// A putCall is a put on the fast path. The Keyspace ends it with one call of finish or fallBack.
type putCall struct {
	path  *fastPath
	call  grpcserver.Call
	op    kv.Put // shares the memory of the request
	began time.Time
}

func (f *fastPath) startPut(c grpcserver.Call, request []byte) bool {
	op, ok := plainPut(request)
	if !ok {
		return false
	}
	p := &putCall{path: f, call: c, op: op, began: time.Now()}
	return f.gate.allowsPut(&p.op, len(request)+putOverhead) && f.keys.StartPut(p)
}

func (p *putCall) finish(r *kv.Result, err error) {
	if p.path.observe(pb.KV_Put_FullMethodName, p.began, err); err != nil {
		p.call.Fail(err)
		return
	}
	reply := replyPool.Get().(*grpcserver.Encoded)
	defer replyPool.Put(reply)
	reply.Reset()
	reply.B = p.path.appendHeader(reply.B, r.Revision)
	p.call.Answer(reply)
}

// fallBack has a worker run the handler for a put that has had no effect.
func (p *putCall) fallBack() {
	p.call.Continue(func() (response any, err error) {
		defer func() { p.path.observe(pb.KV_Put_FullMethodName, p.began, err) }()
		r := &pb.PutRequest{Key: p.op.Key, Value: p.op.Value, Lease: p.op.Lease}
		return callAuthorized(p.call.Context(), p.path.authz, r, p.path.Put)
	})
}

// A getCall is a read of the current version of one key on the fast path. The Keyspace ends it with one call of answer,
// answerFromMemory, fail or fallBack.
type getCall struct {
	path         *fastPath
	call         grpcserver.Call
	key          []byte // shares the memory of the request
	serializable bool
	began        time.Time
}

func (f *fastPath) startGet(c grpcserver.Call, request []byte) bool {
	key, serializable, ok := plainGet(request)
	if !ok || serializable && !f.recovered() {
		return false
	}
	f.keys.StartGet(getCall{path: f, call: c, key: key, serializable: serializable, began: time.Now()})
	return true
}

// stillAllowed must be checked after the read: authentication may have been enabled before the version was written.
func (g getCall) stillAllowed() bool { return g.path.gate.allowsAnonymous() }

// answerFromMemory answers from a store that is recent enough. If that needs the disk, a worker does it.
func (g getCall) answerFromMemory(store *kv.Store) {
	if pair, revision := store.GetCached(g.key); pair != nil && g.stillAllowed() {
		g.answer(pair, revision)
	} else {
		g.fallBack(true)
	}
}

// answer sends a version of the key. Version 0 means that the key does not exist.
func (g getCall) answer(pair *kv.KeyValue, revision int64) {
	reply := replyPool.Get().(*grpcserver.Encoded)
	defer replyPool.Put(reply)
	reply.Reset()
	if reply.B = g.path.appendHeader(reply.B, revision); pair.Version > 0 {
		reply.B = appendRangeEnd(appendKeyValue(reply.B, pair), 1, false)
	}
	g.path.observe(pb.KV_Range_FullMethodName, g.began, nil)
	g.call.Answer(reply)
}

func (g getCall) fail(err error) {
	g.path.observe(pb.KV_Range_FullMethodName, g.began, err)
	g.call.Fail(err)
}

// fallBack has a worker run the handler. If the store is known to be readable, the handler skips its barrier.
func (g getCall) fallBack(readable bool) {
	g.call.Continue(func() (response any, err error) {
		defer func() { g.path.observe(pb.KV_Range_FullMethodName, g.began, err) }()
		r := &pb.RangeRequest{Key: g.key}
		return g.path.authz.runAuthorized(g.call.Context(), r, func(ctx context.Context, _ any) (any, error) {
			if readable {
				return g.path.read(ctx, rangeOf(r))
			}
			return g.path.Range(ctx, r)
		})
	})
}
