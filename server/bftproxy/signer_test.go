package bftproxy

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/etcd/bftstream"
	"althing/server/kv"
)

// A group stands for members that agree: each signed command is done once, and all are told.
type group struct {
	mu      sync.Mutex
	puts    map[string]int // by value, how often it was put
	rev     int64
	results map[uint64][]byte
	members []*peer
}

// longBytes is how long values were before.
const longBytes = 3 * bftstream.MaxPiece

// A peer is a member as the proxy sees it.
type peer struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	group *group
	lie   func(p *peer, r bftstream.Request) (lied bool, err error) // nil: it is honest
	out   chan []byte
}

func (p *peer) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: &pb.ResponseHeader{ClusterId: 7}, Members: make([]*pb.Member, 4)}, nil
}

// Put does what a signed call asks for, as members of an earlier release do.
func (p *peer) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	number, err := strconv.ParseUint(metadata.ValueFromIncomingContext(ctx, signing.HeaderNumber)[0], 10, 64)
	if err != nil {
		return nil, err
	}
	g := p.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.results[number] == nil {
		g.rev++
		g.puts[string(r.GetValue())]++
		g.results[number] = binary.AppendVarint(nil, g.rev)
	}
	rev, _ := binary.Varint(g.results[number])
	return &pb.PutResponse{Header: &pb.ResponseHeader{Revision: rev}}, nil
}

func (p *peer) say(a bftstream.Answer) { p.out <- a.Append(nil) }

// Talk implements bftstream.Handler.
func (p *peer) Talk(s grpc.ServerStream) error {
	failed := make(chan error, 1)
	go func() {
		for {
			b, err := bftstream.Receive(s)
			if err == nil {
				err = p.take(b)
			}
			if err != nil {
				failed <- err
				return
			}
		}
	}()
	if err := bftstream.Send(s, (&bftstream.Answer{}).Append(nil)); err != nil {
		return err
	}
	for {
		select {
		case b := <-p.out:
			if err := bftstream.Send(s, b); err != nil {
				return err
			}
		case err := <-failed:
			return err
		}
	}
}

func (p *peer) take(b []byte) error {
	r, err := bftstream.ParseRequest(b)
	if err != nil {
		return err
	}
	if p.lie != nil {
		if lied, err := p.lie(p, r); lied || err != nil {
			return err
		}
	}
	g := p.group
	if r.Signed != nil {
		return g.submit(r.Signed)
	}
	g.mu.Lock()
	known := g.results[r.Number]
	g.mu.Unlock()
	if known != nil {
		p.say(bftstream.Told(r.Number, known))
	}
	return nil
}

func (g *group) submit(cmd []byte) error {
	c, err := kv.Decode(cmd)
	if err != nil {
		return err
	}
	signed := c.(*kv.Signed)
	inner, err := kv.Decode(signed.Command)
	if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.results[signed.Number] != nil {
		return nil
	}
	results := []byte{}
	for _, one := range inner.(*kv.Batch).Commands {
		put := one.(*kv.Put)
		g.rev++
		g.puts[string(put.Value)]++
		response := &pb.PutResponse{Header: &pb.ResponseHeader{Revision: g.rev}}
		if put.PrevKV {
			response.PrevKv = &mvccpb.KeyValue{Key: put.Key, Value: make([]byte, longBytes)}
		}
		m, err := proto.Marshal(response)
		if err != nil {
			return err
		}
		results = bftstream.AppendResult(results, m, nil)
	}
	g.results[signed.Number] = results
	for _, p := range g.members {
		p.say(bftstream.Told(signed.Number, results))
	}
	return nil
}

// Fetch implements bftstream.Handler.
func (p *peer) Fetch(number uint64, s grpc.ServerStream) error {
	if p.lie != nil {
		return bftstream.Send(s, make([]byte, bftstream.MaxPiece))
	}
	p.group.mu.Lock()
	b := p.group.results[number]
	p.group.mu.Unlock()
	for len(b) > 0 {
		n := min(len(b), bftstream.MaxPiece)
		if err := bftstream.Send(s, b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// open returns a proxy of four members, of which the first few lie. The first one is asked to submit.
func open(t *testing.T, liars int, lie func(*peer, bftstream.Request) (bool, error)) (*Proxy, *group) {
	t.Helper()
	p, g := openOf(t, 4, liars, lie)
	for !p.anonymous.quorumReady() { // the test's own time limit bounds it
		runtime.Gosched()
	}
	return p, g
}

// openOf does as open, with so many members that know batches.
func openOf(t *testing.T, knowing, liars int, lie func(*peer, bftstream.Request) (bool, error)) (*Proxy, *group) {
	t.Helper()
	g := &group{puts: make(map[string]int), results: make(map[uint64][]byte), rev: 1}
	var o Options
	for i := range 4 {
		p := &peer{group: g, out: make(chan []byte, 1<<16)}
		if i < liars {
			p.lie = lie
		}
		g.members = append(g.members, p)
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s := grpc.NewServer()
		pb.RegisterClusterServer(s, p)
		pb.RegisterKVServer(s, p)
		if i < knowing {
			bftstream.Register(s, p)
		}
		go s.Serve(l)
		t.Cleanup(s.Stop)
		o.Endpoints = append(o.Endpoints, l.Addr().String())
	}
	p, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p, g
}

// Members of an earlier release are asked as a client might ask them.
func TestEarlierMembers(t *testing.T) {
	p, g := openOf(t, 2, 0, nil)
	for i := range 5 {
		put := &pb.PutRequest{Key: []byte("k"), Value: []byte(fmt.Sprint(i))}
		r, err := (&kvService{Proxy: p}).Put(t.Context(), put)
		if want := int64(i + 2); err != nil || r.GetHeader().GetRevision() != want {
			t.Errorf("put %d: %v, %v, want revision %d", i, r, err, want)
		}
	}
	if len(g.puts) != 5 {
		t.Errorf("%v were put", g.puts)
	}
}

// Whatever one member says over its stream, each command is done once, and its client gets the true answer.
func TestLiarsOverStreams(t *testing.T) {
	forged := func() []byte {
		m, err := proto.Marshal(&pb.PutResponse{Header: &pb.ResponseHeader{Revision: 1 << 40}})
		if err != nil {
			t.Fatal(err)
		}
		return bftstream.AppendResult(nil, m, nil)
	}
	number := func(r bftstream.Request) uint64 {
		c, err := kv.Decode(r.Signed)
		if err != nil {
			return r.Number
		}
		return c.(*kv.Signed).Number
	}
	refusal := func(r bftstream.Request, never bool) bftstream.Answer {
		return bftstream.Answer{Number: number(r), Why: status.New(codes.ResourceExhausted, "full"), Never: never}
	}
	say := func(what func(bftstream.Request) bftstream.Answer) func(*peer, bftstream.Request) (bool, error) {
		return func(p *peer, r bftstream.Request) (bool, error) { p.say(what(r)); return true, nil }
	}
	for name, lie := range map[string]func(*peer, bftstream.Request) (bool, error){
		"nobody":      nil,
		"drops all":   func(*peer, bftstream.Request) (bool, error) { return true, nil },
		"ends":        func(*peer, bftstream.Request) (bool, error) { return true, errors.New("no more") },
		"forges":      say(func(r bftstream.Request) bftstream.Answer { return bftstream.Told(number(r), forged()) }),
		"is busy":     say(func(r bftstream.Request) bftstream.Answer { return refusal(r, false) }),
		"refuses all": say(func(r bftstream.Request) bftstream.Answer { return refusal(r, true) }),
		"submits, and refuses": func(p *peer, r bftstream.Request) (bool, error) {
			p.say(refusal(r, true))
			return false, nil
		},
		"noise": func(p *peer, r bftstream.Request) (bool, error) { p.out <- []byte("noise"); return true, nil },
		"has no end": func(p *peer, r bftstream.Request) (bool, error) {
			for range 4 * answerSlack {
				p.say(bftstream.Told(number(r), forged()))
			}
			return true, nil
		},
		"large": func(p *peer, r bftstream.Request) (bool, error) { p.out <- make([]byte, 8<<20); return true, nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, g := open(t, 1, lie)
			const clients, each = 20, 3
			var work sync.WaitGroup
			var seen sync.Map
			for c := range clients {
				work.Go(func() {
					for i := range each {
						value := fmt.Sprint(c, "-", i)
						put := &pb.PutRequest{Key: []byte("k"), Value: []byte(value)}
						r, err := (&kvService{Proxy: p}).Put(t.Context(), put)
						if err != nil {
							t.Errorf("put %s: %v", value, err)
							return
						}
						h := r.GetHeader()
						other, again := seen.LoadOrStore(h.GetRevision(), value)
						if again || h.GetRevision() > 1+clients*each {
							t.Errorf("%s and %s were put in revision %d", value, other, h.GetRevision())
						}
					}
				})
			}
			work.Wait()
			g.mu.Lock()
			defer g.mu.Unlock()
			for value, n := range g.puts {
				if n != 1 {
					t.Errorf("%s was put %d times", value, n)
				}
			}
		})
	}
}

// Long results are fetched once, from a member that has them.
func TestLongResults(t *testing.T) {
	p, _ := open(t, 1, func(*peer, bftstream.Request) (bool, error) { return false, nil })
	r, err := (&kvService{Proxy: p}).Put(t.Context(), &pb.PutRequest{Key: []byte("k"), PrevKv: true})
	if n := len(r.GetPrevKv().GetValue()); err != nil || n != longBytes {
		t.Errorf("the response has a value of %d bytes, want %d: %v", n, longBytes, err)
	}
}

// What all members refuse is refused, and no member can do it later. The other commands that were signed with it
// are done.
func TestRefusal(t *testing.T) {
	bad := func(b *kv.Batch) bool {
		for _, c := range b.Commands {
			if string(c.(*kv.Put).Value) == "bad" {
				return true
			}
		}
		return false
	}
	p, g := open(t, 4, func(m *peer, r bftstream.Request) (bool, error) {
		c, err := kv.Decode(r.Signed)
		if err != nil {
			return false, nil // it asks for results
		}
		inner, err := kv.Decode(c.(*kv.Signed).Command)
		if err != nil || !bad(inner.(*kv.Batch)) {
			return false, err
		}
		why := status.Convert(rpctypes.ErrGRPCNoSpace)
		m.say(bftstream.Answer{Number: c.(*kv.Signed).Number, Why: why, Never: true})
		return true, nil
	})
	var work sync.WaitGroup
	for i := range 20 {
		work.Go(func() {
			value, want := fmt.Sprint(i), error(nil)
			if i == 10 {
				value, want = "bad", rpctypes.ErrGRPCNoSpace
			}
			_, err := (&kvService{Proxy: p}).Put(t.Context(), &pb.PutRequest{Key: []byte("k"), Value: []byte(value)})
			if !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", value, err, want)
			}
		})
	}
	work.Wait()
	if g.puts["bad"] != 0 || len(g.puts) != 19 {
		t.Errorf("%d values were put: %v", len(g.puts), g.puts)
	}
}

// A proxy of members that do nothing more takes on no more than it can hold.
func TestOverload(t *testing.T) {
	p, _ := open(t, 0, nil)
	p.gate.Least = 2
	p.gate.Wait = 0 // every request was too slow
	s := &kvService{Proxy: p}
	put := &pb.PutRequest{Key: []byte("k"), Value: []byte("v")}
	if _, err := s.Put(t.Context(), put); err != nil {
		t.Fatal(err)
	}
	for range p.gate.Least {
		if !p.gate.Enter(time.Now()) {
			t.Fatal("the gate is closed")
		}
	}
	if _, err := s.Put(t.Context(), put); !errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests) {
		t.Errorf("one more request: %v", err)
	}
}
