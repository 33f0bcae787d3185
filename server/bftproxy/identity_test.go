package bftproxy

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/etcd/bftstream"
)

func TestSameAddressTwice(t *testing.T) {
	for _, again := range []string{"127.0.0.1:1", "localhost:1"} {
		err := checkEndpoints(t.Context(), &Options{Endpoints: []string{"127.0.0.1:1", "127.0.0.1:2", again}})
		if err == nil || !strings.Contains(err.Error(), "same member") {
			t.Errorf("%s: %v", again, err)
		}
	}
}

// The first two endpoints answer as one member, whether they are or one of them only claims it.
func TestMemberCountsOnce(t *testing.T) {
	p := &Proxy{faults: 1, log: slog.New(slog.DiscardHandler), members: []*member{{}, {}, {}, {}}}
	for i, id := range []uint64{10, 10, 30, 40} {
		p.learnID(p.members[i], &pb.ResponseHeader{MemberId: id})
		p.learnID(p.members[i], &pb.ResponseHeader{MemberId: uint64(100 + i)}) // too late
	}
	answers := make(chan answer[*pb.PutResponse], 4)
	for i, revision := range []int64{9, 9, 5, 5} {
		answers <- answer[*pb.PutResponse]{from: i,
			response: &pb.PutResponse{Header: &pb.ResponseHeader{Revision: revision}}}
	}
	if r, err := agree(t.Context(), p, 2, answers, sameHeader); r.GetHeader().GetRevision() != 5 {
		t.Errorf("a call returns %v, %v", r, err)
	}

	s := &signer{Proxy: p, pending: map[uint64]*batch{1: {number: 1, said: make([]*bftstream.Answer, 4)}}}
	m := merger{need: 2, distinct: p.distinct, ahead: make([]chan struct{}, 4)}
	for i, want := range []bool{false, false, true} {
		s.onAnswer(i, &bftstream.Answer{Number: 1})
		m.ahead[i] = make(chan struct{}, 1)
		m.ahead[i] <- struct{}{}
		agreed := m.add(&step{from: i, end: &pb.WatchResponse{}})
		if (len(s.pending) == 0) != want || (len(agreed) > 0) != want {
			t.Errorf("after %d endpoints, %d batches wait and %d events are passed on",
				i+1, len(s.pending), len(agreed))
		}
	}
}

// A read must not use a fence that began before it: that may precede an acknowledged write.
func TestReadWaitsForTheNextFence(t *testing.T) {
	s := &signer{Proxy: &Proxy{together: 1, faults: 1, members: make([]*member, 1)}, pending: map[uint64]*batch{},
		key: make([]byte, 64)}
	s.gate.Wait, s.gate.Least, s.gate.Burst = maxWait, minAdmitted, initialAdmitted
	s.links = []*memberStream{{signer: s, out: make(chan bftstream.Request, 2)}}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, _ = s.revision(ended) // It starts a fence, and does not wait for it.
	<-s.links[0].out
	s.fences.mu.Lock()
	if s.fences.next != nil {
		t.Error("a read that arrives now would join the fence that is under way")
	}
	s.fences.mu.Unlock()
	s.run(ended) // ends the fence
}
