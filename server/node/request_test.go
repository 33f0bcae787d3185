package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"althing/process"
	"althing/server/node"
)

// fate is what becomes of the requests of one member: a stand-in for a group that is
// always in trouble. A request is taken into the log and decided later, or it is
// refused for any reason, or nothing is heard of it; and who leads changes all the
// time. Now and then the member gets the state of another in place of entries, or all
// sessions are closed. It outlives the member, as a group does.
type fate struct {
	mu       sync.Mutex
	rng      *rand.Rand
	calm     bool // all is taken, and decided soon
	epoch    uint64
	log      []process.Request // taken, not decided
	decided  []process.Entry
	lives    int
	reads    map[uint64]int // by number: the life that asked
	members  map[string]int // by command: how often it was taken
	app      *appender      // of the present life
	dir      string         // its
	other    *appender      // another member's: all that is decided
	problems []string
}

// fickle is the process of one life.
type fickle struct {
	process.Process // for what no node calls
	*fate
	life int
}

// mark is the only record: a node must not find an empty log.
type mark struct{}

func (mark) Kind() string                          { return "mark" }
func (mark) AppendBinary(b []byte) ([]byte, error) { return append(b, 1), nil }

func (f *fate) protocol() process.Protocol {
	return process.Protocol{
		Name: "fickle",
		New: func(process.Config) process.Process {
			f.lives++
			return &fickle{fate: f, life: f.lives}
		},
		Decode: func([]byte) (process.Msg, error) { return mark{}, nil },
	}
}

func (f *fickle) Step(in process.Input, out *process.Output) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch in.Kind {
	case process.Start:
		out.Save(mark{})
		if len(f.decided) > 0 { // the application may have lost some
			out.Commit(f.decided[in.State.Index+1-f.decided[0].Index:])
		}
		out.SetTimer(1, process.Span{Min: time.Millisecond, Max: 5 * time.Millisecond})
	case process.Timeout:
		f.epoch++
		n := len(f.log)
		if !f.calm {
			n = f.rng.IntN(n + 1)
		}
		f.decide(f.log[:n], out)
		f.log = f.log[n:]
		out.SetTimer(1, process.Span{Min: time.Millisecond, Max: 5 * time.Millisecond})
	case process.Submit:
		for _, q := range in.Reqs {
			f.submit(q, out)
		}
	case process.Compact:
		durable, err := openAppender(f.dir, process.Group{})
		if at := durable.State().Index; err != nil || at < in.State.Index {
			f.problems = append(f.problems,
				fmt.Sprintf("entry %d is said to be durable, and %d is: %v", in.State.Index, at, err))
		}
		out.Checkpoint(mark{})
	}
}

func (f *fickle) decide(reqs []process.Request, out *process.Output) {
	if !f.calm && f.rng.IntN(20) == 0 {
		reqs = append(reqs[:len(reqs):len(reqs)], process.Request{Cmd: []byte(closeAll)})
	}
	if len(reqs) == 0 {
		return
	}
	var es []process.Entry
	for _, q := range reqs {
		es = append(es, process.Entry{Epoch: 1, Index: uint64(len(f.decided)+len(es)) + 2, Req: q})
	}
	f.decided = append(f.decided, es...)
	f.other.Apply(es, func(int, any) {})
	if !f.calm && f.rng.IntN(10) == 0 {
		f.app.staged = f.other.copy()
		out.LoadState()
		return
	}
	out.Commit(es)
}

func (f *fickle) submit(q process.Request, out *process.Output) {
	if q.Kind == process.Read {
		if was, ok := f.reads[q.Seq]; ok && was != f.life {
			f.problems = append(f.problems, fmt.Sprintf("lives %d and %d both ask for read %d", was, f.life, q.Seq))
		}
		f.reads[q.Seq] = f.life
	}
	luck := f.rng.IntN(4)
	switch {
	case luck == 0 && !f.calm: // lost
	case luck == 1 && !f.calm:
		why := []process.Reason{process.NotLeader, process.Changing, process.Busy}[f.rng.IntN(3)]
		out.Refuse([]process.Request{q}, why, 0)
	case q.Kind == process.Read:
		out.Serve([]process.Request{q}, uint64(len(f.decided))+1)
	default:
		if q.Kind == process.Members {
			if f.members[string(q.Cmd)]++; f.members[string(q.Cmd)] > 1 {
				f.problems = append(f.problems, fmt.Sprintf("change %x of the members is taken twice", q.Cmd))
			}
		}
		f.log = append(f.log, q)
	}
}

func (f *fickle) Status() process.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return process.Status{Role: "leader", Epoch: f.epoch, Leader: 1, Commit: uint64(len(f.decided)) + 1}
}

func (f *fickle) Progress(b []process.Progress) []process.Progress { return b }

// TestUnreliableGroup: whatever a group makes of requests, a member's answers are true. A
// command that was answered has one effect, one that is said not to be done has none,
// then or later. A change of the members is never asked for again once it may be in a
// log, and no life of a member takes an answer that is for another.
func TestUnreliableGroup(t *testing.T) {
	f := &fate{rng: rand.New(rand.NewPCG(1, 1)), reads: map[uint64]int{}, members: map[string]int{}}
	c := newCluster(t, 1, func(o *node.Options) {
		o.Protocol, o.CompactEvery = f.protocol(), 5
		f.app, f.dir = o.Groups[1].(*appender), o.Dir
		if f.other == nil {
			f.other, _ = openAppender(t.TempDir(), process.Group{Voters: []process.ID{1}})
		}
	})
	said := map[string]error{}
	for incarnation := range 3 {
		if incarnation > 0 {
			c.close(1)
			c.open(1, c.founder)
		}
		f.ask(c.group(1), incarnation, said)
	}
	f.mu.Lock()
	f.calm = true
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for tries := 1; ; tries++ { // decided after all that was taken before
		_, err := c.group(1).Do(ctx, process.Command, []byte("end"))
		if err == nil {
			break
		}
		if !errors.Is(err, node.ErrLost) || tries == 20 {
			t.Fatalf("in a calm group, after %d tries: %v", tries, err)
		}
	}
	text, unsure := c.apps[1].text(), 0
	for cmd, err := range said {
		n := strings.Count(text, cmd)
		maybe := errors.Is(err, node.ErrLost) || errors.Is(err, node.ErrClosed) // the life ended before the answer came
		if errors.Is(err, node.ErrLost) {
			unsure++
		}
		if n > 1 || n == 0 && err == nil || n == 1 && err != nil && !maybe {
			t.Errorf("%s has %d effects, and its caller was told %v", cmd, n, err)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.problems {
		t.Error(p)
	}
	if unsure == 0 || unsure == len(said) || len(f.members) == 0 || len(f.reads) == 0 {
		t.Errorf("of %d commands %d were in doubt, with %d changes of the members and %d reads: it shows little",
			len(said), unsure, len(f.members), len(f.reads))
	}
}

// ask lets clients ask for all kinds of things at once, most with little patience.
func (f *fate) ask(g *node.Group, incarnation int, said map[string]error) {
	var clients sync.WaitGroup
	for client := range 8 {
		rng := rand.New(rand.NewPCG(uint64(incarnation), uint64(client)))
		clients.Go(func() {
			for i := range 25 {
				patience := time.Duration(1+rng.IntN(40)) * time.Millisecond
				ctx, cancel := context.WithTimeout(context.Background(), patience)
				switch rng.IntN(8) {
				case 0:
					_, _ = g.Barrier(ctx)
				case 1:
					learner := process.ID(10 + 1000*incarnation + 100*client + i)
					group := process.Group{Voters: []process.ID{1}, Learners: []process.ID{learner}}
					_, _ = g.Do(ctx, process.Members, process.AppendGroup(nil, group))
				default:
					cmd := fmt.Sprintf("<%d.%d.%d>", incarnation, client, i)
					_, err := g.Do(ctx, process.Command, []byte(cmd))
					f.mu.Lock()
					said[cmd] = err
					f.mu.Unlock()
				}
				cancel()
			}
		})
	}
	answered := make(chan struct{})
	go func() { clients.Wait(); close(answered) }()
	select {
	case <-answered:
	case <-time.After(time.Minute):
		panic("a caller that gave up long ago is not answered")
	}
}
