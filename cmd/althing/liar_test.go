package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"althing/cmd/internal/cli/serve"
	"althing/internal/freeport"
	"althing/policy"
	"althing/process"
	"althing/protocol"
	"althing/protocol/hotstuff"
	"althing/protocol/pbft"
	"althing/protocol/pnyx"
	"althing/server/etcd/bftstream"
	"althing/server/kv"
)

// liarName has the member of that name lie, whatever the command is.
const liarName = "TEST_LIAR"

// lieAs replaces the protocols of this process by ones that lie, if it serves the member of that name.
func lieAs(name string) {
	if name == "" || !slices.Contains(os.Args, "--name="+name) {
		return
	}
	serve.NewRules = func(*policy.Policies) pnyx.Rules { return nil }
	for i := range protocol.All {
		p := &protocol.All[i]
		if honest := p.New; p.Facts.Faults == process.Byzantine {
			p.New = func(c process.Config) process.Process { return &twister{honest(c), c.Self} }
		}
		if twisting := p.New; p.Name == os.Getenv(inventsIn) {
			p.New = func(c process.Config) process.Process { return &inventor{Process: twisting(c), self: c.Self} }
		}
	}
}

// inventsIn names the protocol in which the liar is an inventor, too.
const inventsIn = "TEST_INVENTS"

// An inventor applies writes that nobody asked for, and offers the others that state, which seems ahead of theirs. It
// also passes on a request in the name of a client that has not signed it.
type inventor struct {
	process.Process
	self  process.ID
	index uint64 // of its own application
	ticks uint64
}

// Step implements process.Process.
func (l *inventor) Step(in process.Input, out *process.Output) {
	if l.Process.Step(in, out); in.Kind == process.Start {
		l.index = in.State.Index
	}
	put := kv.Encode(&kv.Put{Key: []byte("k0"), Value: []byte("forged")})
	for i := range out.Effects {
		if e := &out.Effects[i]; e.Kind == process.Commit {
			more := process.Entry{Epoch: e.Entries[0].Epoch, Req: process.Request{Cmd: put}}
			e.Entries = slices.Concat(slices.Repeat([]process.Entry{more}, 100), e.Entries)
			for j := range e.Entries {
				l.index++
				e.Entries[j].Index = l.index
			}
		}
	}
	if in.Kind != process.Timeout {
		return
	}
	l.ticks++
	if to := process.ID(l.ticks % 10); to >= 1 && to <= 4 && to != l.self {
		state := &pbft.State{By: l.self}
		state.Summary.N, state.Summary.Index = 1<<20, l.index
		state.Proof = &pbft.Certificate{N: state.Summary.N, Digest: state.Checkpoint.Digest()}
		out.SendState(to, state)
		unsigned := kv.Encode(&kv.Signed{Client: [32]byte{9}, Number: 1, Signature: make([]byte, 65), Command: put})
		out.Send(to, &pbft.Bundle{By: l.self, Life: 9, Number: l.ticks, Reqs: []process.Request{{Cmd: unsigned}}})
	}
}

// A twister tells different members different things, under its real signature. What it tells itself is
// true, so it goes on. Replica 4 hears the truth after the lie, and so has both signatures.
type twister struct {
	process.Process
	self process.ID
}

// Unwrap gives the host the honest replica, whose state it looks at.
func (l *twister) Unwrap() process.Process { return l.Process }

// Step implements process.Process.
func (l *twister) Step(in process.Input, out *process.Output) {
	l.Process.Step(in, out)
	for i := range out.Effects {
		if e := &out.Effects[i]; e.To > 1 && e.To != l.self { // replica 1 hears the truth
			told := *e
			e.Msg = twisted(e.Msg)
			if told.To == 4 && e.Msg != told.Msg {
				out.Effects = append(out.Effects, told)
			}
		}
	}
}

func twisted(m process.Msg) process.Msg {
	switch m := m.(type) {
	case *pbft.PrePrepare:
		c := *m
		c.Batch = nil // the requests are lost
		return &c
	case *hotstuff.Proposal:
		c, b := *m, m.Block // of the same round, without its requests
		c.Block = &hotstuff.Block{Round: b.Round, N: b.N, Parent: b.Parent, Timeouts: b.Timeouts, Epoch: b.Epoch,
			Line: b.Line}
		return &c
	case *pnyx.Report: // a lock, or what was said before
		c := *m
		c.Votes = nil
		for _, v := range m.Votes {
			c.Votes = append(c.Votes, twisted(v).(*pbft.Vote))
		}
		return &c
	case *pbft.Vote: // those of all protocols are of this type
		c := *m
		c.Digest[0]++
		return &c
	}
	return m
}

// A forger answers clients at once, and never with the truth.
type forger struct {
	pb.UnimplementedKVServer
	pb.UnimplementedWatchServer
}

func (forger) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	kv := &mvccpb.KeyValue{Key: r.GetKey(), Value: []byte("forged"), CreateRevision: 1, ModRevision: 1, Version: 1}
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 1}, Kvs: []*mvccpb.KeyValue{kv}, Count: 1}, nil
}

func (forger) Put(context.Context, *pb.PutRequest) (*pb.PutResponse, error) {
	return &pb.PutResponse{Header: &pb.ResponseHeader{Revision: 1}}, nil
}

func (forger) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	return &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: 1}, Succeeded: true}, nil
}

func (forger) Watch(s pb.Watch_WatchServer) error {
	for {
		if _, err := s.Recv(); err != nil {
			return err
		}
		for revision := int64(1); revision < 100; revision++ {
			kv := &mvccpb.KeyValue{Key: []byte("k0"), Value: []byte("forged"), ModRevision: revision}
			err := s.Send(&pb.WatchResponse{Header: &pb.ResponseHeader{}, Events: []*mvccpb.Event{{Kv: kv}}})
			if err != nil {
				return err
			}
		}
	}
}

// Talk implements bftstream.Handler: the forger says that all was done, and does nothing.
func (forger) Talk(s grpc.ServerStream) error {
	if err := bftstream.Send(s, (&bftstream.Answer{}).Append(nil)); err != nil {
		return err
	}
	done, err := proto.Marshal(&pb.PutResponse{Header: &pb.ResponseHeader{Revision: 1}})
	if err != nil {
		return err
	}
	for {
		b, err := bftstream.Receive(s)
		if err != nil {
			return err
		}
		r, err := bftstream.ParseRequest(b)
		if err != nil {
			return err
		}
		if c, err := kv.Decode(r.Signed); err == nil {
			a := bftstream.Told(c.(*kv.Signed).Number, bftstream.AppendResult(nil, done, nil))
			if err := bftstream.Send(s, a.Append(nil)); err != nil {
				return err
			}
		}
	}
}

// Fetch implements bftstream.Handler.
func (forger) Fetch(_ uint64, s grpc.ServerStream) error { return bftstream.Send(s, []byte("forged")) }

// A member that leads and lies, to the others and to clients, deceives nobody who uses a proxy. The
// client is an unmodified etcdctl.
func TestLiar(t *testing.T) {
	etcdctl, err := exec.LookPath("etcdctl")
	if err != nil {
		t.Skip("there is no etcdctl")
	}
	const leads = "n2" // in the first view
	t.Setenv(liarName, leads)
	t.Setenv(inventsIn, "pbft")
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--processes", "--data", dir, "--protocol=pbft", "--nodes=4",
		fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50)))
	up.await(t, `Ready after`, 1)
	up.await(t, `leader_elected .*node_id=n3`, 1) // the others have noticed
	up.await(t, `too few members have signed a state`, 1)
	up.await(t, `dropped messages that are forged`, 1)

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	lies := grpc.NewServer()
	pb.RegisterKVServer(lies, forger{})
	pb.RegisterWatchServer(lies, forger{})
	bftstream.Register(lies, forger{})
	go lies.Serve(l)
	defer lies.Stop()
	at := endpoints(t, dir)
	at[1] = l.Addr().String()
	slices.Reverse(at[:2]) // the proxy asks the first to submit what it is asked
	listen := freeport.Addr(t)
	proxy := launch(t, "proxy", "--endpoints="+strings.Join(at, ","), "--listen="+listen,
		"--watch-progress-notify-interval=200ms")
	proxy.await(t, `Serving the etcd API`, 1)

	client := func(args ...string) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		out, err := exec.CommandContext(ctx, etcdctl, append([]string{"--endpoints=" + listen,
			"--command-timeout=30s"}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("etcdctl %s: %v: %s", strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	const writes = 10
	for i := range writes {
		key, value := fmt.Sprintf("k%d", i%3), fmt.Sprint("v", i)
		client("put", key, value)
		if got := client("get", key, "--print-value-only"); got != value {
			t.Errorf("%s holds %q, want %q", key, got, value)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	revision := int64(2)
	for r := range dial(t, listen).Watch(ctx, "k", clientv3.WithPrefix(), clientv3.WithRev(revision)) {
		for _, e := range r.Events {
			if e.Kv.ModRevision != revision || string(e.Kv.Value) == "forged" {
				t.Fatalf("an event of revision %d says %q, want revision %d", e.Kv.ModRevision, e.Kv.Value, revision)
			}
			revision++
		}
		if revision >= 2+writes {
			break
		}
	}
	if ctx.Err() != nil {
		t.Fatalf("the watch ended before revision %d", revision)
	}
	largeThrough(ctx, t, dial(t, listen))
	leasesThrough(ctx, t, dial(t, listen))
	lockThrough(ctx, t, dial(t, listen))
	progressThrough(ctx, t, dial(t, listen))
	if got := client("lock", "l", "echo", "held"); got != "held" {
		t.Errorf("the command that needs a lock said %q", got)
	}
	usersThrough(ctx, t, listen)
}
