package bftproxy

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// told is what a member says happened: events by revision.
func told(revisions []int64, value func(int64) string) (all []*mvccpb.Event) {
	for _, r := range revisions {
		kv := &mvccpb.KeyValue{Key: []byte("k"), Value: []byte(value(r)), ModRevision: r}
		all = append(all, &mvccpb.Event{Kv: kv})
	}
	return all
}

// Whatever one of four members says, and however far they are apart, what comes out is what the honest
// ones say, whole and in order.
func TestMerge(t *testing.T) {
	const revisions = 50
	truth := func(r int64) string { return string(rune('a' + r%26)) }
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		m := merger{need: 2, ahead: make([]chan struct{}, 4), claims: make([]progressClaim, 4)}
		said := make([][]*step, 4)
		for from := range said {
			var rs []int64
			for r := int64(1); r <= revisions; r++ {
				if from > 0 || rng.IntN(10) > 0 { // The Byzantine member omits some.
					rs = append(rs, r)
				}
			}
			value := truth
			if from == 0 && rng.IntN(2) == 0 {
				value = func(r int64) string { return truth(r + int64(rng.IntN(8)/7)) }
			}
			m.ahead[from] = make(chan struct{}, maxAhead)
			said[from] = stepsOf(t, from, told(rs, value), m.ahead[from])
		}
		var merged []*step
		for left := 4 * revisions; left > 0; left-- {
			if from := rng.IntN(4); len(said[from]) > 0 {
				merged = append(merged, m.add(said[from][0])...)
				said[from] = said[from][1:]
			}
		}
		for from := range said {
			for _, s := range said[from] {
				merged = append(merged, m.add(s)...)
			}
		}
		if len(merged) != revisions {
			t.Fatalf("seed %d: %d revisions, want %d", seed, len(merged), revisions)
		}
		for i, s := range merged {
			if r := int64(i + 1); s.revision != r || string(s.events[0].Kv.Value) != truth(r) {
				t.Fatalf("seed %d: step %d is revision %d with %q", seed, i, s.revision, s.events[0].Kv.Value)
			}
		}
		for from, ahead := range m.ahead {
			if from > 0 && len(ahead) != 0 {
				t.Errorf("seed %d: %d steps of member %d are still counted", seed, len(ahead), from)
			}
		}
	}
}

// The progress of a watch counts when f+1 members report it for the same events.
func TestReached(t *testing.T) {
	m := merger{need: 2, ahead: make([]chan struct{}, 4), claims: make([]progressClaim, 4)}
	steps := make([][]*step, 4)
	for from := range steps {
		m.ahead[from] = make(chan struct{}, maxAhead)
		value := func(int64) string { return "true" }
		if from == 0 {
			value = func(int64) string { return "forged" }
		}
		steps[from] = stepsOf(t, from, told([]int64{5}, value), m.ahead[from])
	}
	taken := make([]int, 4)
	take := func(from int) {
		m.add(steps[from][0])
		taken[from]++
	}
	say := func(from int, revision int64) {
		s := step{from: from, index: taken[from], revision: revision}
		if taken[from] > 0 {
			s.chain = steps[from][0].chain
		}
		m.add(&s)
	}
	for i, c := range []struct {
		do   func()
		want int64
	}{
		{func() { say(0, 100) }, 0},
		{func() { say(1, 3) }, 3},
		{func() { say(2, 4) }, 4},
		{func() { take(0); say(0, 100) }, 3},
		{func() { take(1); say(1, 9) }, 0}, // only one has nothing after revision 4
		{func() { take(2) }, 0},
		{func() { say(2, 8) }, 8},
		{func() { say(3, 7) }, 8}, // it has not come to the event
		{func() { take(3); say(3, 20) }, 9},
	} {
		if c.do(); m.reached() != c.want {
			t.Errorf("after %d: revision %d, want %d", i, m.reached(), c.want)
		}
	}
}

// A compaction ends a watch if f+1 members report one beyond its position, even if they report different ones.
func TestCompactedAfter(t *testing.T) {
	m := merger{need: 2, compactions: make([]int64, 4)}
	for i, c := range []struct {
		from                  int
		compacted, next, want int64
	}{{0, 1000, 5, 0}, {0, 1000, 5, 0}, {1, 5, 5, 0}, {2, 7, 5, 7}, {3, 9, 5, 9}, {3, 9, 9, 0}} {
		m.add(&step{from: c.from, compacted: c.compacted})
		var got int64
		if s := m.compactedAfter(c.next); s != nil {
			got = s.end.CompactRevision
		}
		if got != c.want {
			t.Errorf("after %d: revision %d, want %d", i, got, c.want)
		}
	}
}

// stepsOf returns the steps that a reader makes of events.
func stepsOf(t *testing.T, from int, events []*mvccpb.Event, ahead chan struct{}) (steps []*step) {
	t.Helper()
	to := make(chan step, len(events))
	r := reader{from: from, ctx: context.Background(), to: to, ahead: ahead}
	for _, e := range events {
		s := step{revision: e.Kv.ModRevision, events: []*mvccpb.Event{e}}
		if err := r.give(s, &pb.WatchResponse{Events: s.events}); err != nil {
			t.Fatal(err)
		}
		s = <-to
		steps = append(steps, &s)
	}
	return steps
}

// An answer may lack all that honest ones have.
func TestEmptyAnswers(t *testing.T) {
	sameMembers(new(pb.MemberListResponse))
	at(new(pb.RangeResponse), 5)
	sameHeader(new(pb.PutResponse))
}

// f+1 equal answers count, whatever the others say, and whenever.
func TestAgree(t *testing.T) {
	p := &Proxy{faults: 1, log: slog.New(slog.DiscardHandler), members: make([]*member, 4)}
	for i := range p.members {
		p.members[i] = &member{name: string(rune('a' + i))}
	}
	say := func(revision int64, by uint64) *pb.PutResponse {
		return &pb.PutResponse{Header: &pb.ResponseHeader{Revision: revision, MemberId: by, RaftTerm: by}}
	}
	for _, c := range []struct {
		said []int64
		want int64 // 0: none
	}{{[]int64{5, 5, 5, 5}, 5}, {[]int64{9, 5, 5, 5}, 5}, {[]int64{9, 5, 8, 5}, 5}, {[]int64{9, 5, 8, 7}, 0}} {
		answers := make(chan answer[*pb.PutResponse], 4)
		for i, r := range c.said {
			answers <- answer[*pb.PutResponse]{from: i, response: say(r, uint64(i))}
		}
		got, err := agree(t.Context(), p, 2, answers, sameHeader[*pb.PutResponse])
		if (err == nil) != (c.want != 0) || got.GetHeader().GetRevision() != c.want {
			t.Errorf("%v: %v, %v", c.said, got, err)
		}
	}
}
