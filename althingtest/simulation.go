package althingtest

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"althing"
	"althing/process"
	"althing/server/rsm"
	"althing/sim/eventqueue"
)

const (
	heartbeat = 100 * time.Millisecond
	election  = 500 * time.Millisecond
	maxDelay  = 20 * time.Millisecond
	// retryEvery is close to the time of a commit, so that many retries are duplicates.
	retryEvery = 3 * maxDelay
	// A lossy network drops one in lossOdds messages, and duplicates as many.
	lossOdds = 8
	// settleTime bounds the recovery of a cluster without faults.
	settleTime = time.Minute
)

// A simulation is one run: replicas, their network and their clients, in virtual time.
type simulation[M althing.StateMachine] struct {
	model    *model[M]
	clients  clients
	replicas []*replica[M]
	founders []rsm.Member

	now      time.Duration
	events   eventqueue.Queue
	actions  eventqueue.Pool[func()]
	rand     *rand.Rand
	isolated process.ID
	lossy    bool
	stats    struct{ transfers, restarts int }
}

// simulate makes a run, and returns its violation or nil. prepare may be nil.
func simulate[M althing.StateMachine](t *testing.T, spec *Spec[M], steps []step, prepare func(*simulation[M])) (
	v *violation,
) {
	s := &simulation[M]{model: &model[M]{spec: spec, live: make(map[*instance[M]]bool)},
		rand: rand.New(rand.NewPCG(0, 0))}
	if spec.Open != nil {
		s.model.root = t.TempDir()
	}
	if prepare != nil {
		prepare(s)
	}
	synctest.Test(t, func(*testing.T) {
		defer s.model.closeAll()
		defer func() {
			if r := recover(); r != nil {
				if v, _ = r.(*violation); v == nil {
					v = &violation{NoFailure, fmt.Sprintf("panic: %v\n%s", r, debug.Stack())}
				}
			}
		}()
		s.found(spec.Replicas)
		for _, step := range steps {
			s.rand = rand.New(rand.NewPCG(step.seed, 0))
			s.do(step)
			s.run(step.wait)
		}
		s.finish()
	})
	return v
}

func (s *simulation[M]) schedule(after time.Duration, f func()) {
	s.events.Push(eventqueue.Event{At: s.now + after, Arg: s.actions.Add(f)})
}

// run runs the events of a period. The bubble's clock follows, since the machine may read it.
func (s *simulation[M]) run(period time.Duration) {
	over := false
	s.schedule(period, func() { over = true })
	for !over {
		e := s.events.Pop()
		time.Sleep(e.At - s.now)
		s.now = e.At
		s.actions.Take(e.Arg)()
	}
}

func (s *simulation[M]) runUntil(what string, done func() bool) {
	for began := s.now; !done(); s.run(heartbeat) {
		if s.now-began > settleTime {
			violate(NoFailure, "%s within %v without faults", what, settleTime)
		}
	}
}

func (s *simulation[M]) delay() time.Duration {
	return 1 + time.Duration(s.rand.Int64N(int64(maxDelay)))
}

// send delivers something to a replica, if the network lets it through.
func (s *simulation[M]) send(from, to process.ID, deliver func(*replica[M])) {
	r, copies := s.replicas[to-1], 1
	if from == to {
		r.after(0, func() { deliver(r) })
		return
	}
	if n := s.rand.IntN(lossOdds); s.lossy && n < 2 {
		copies = 2 * n
	}
	for range copies {
		s.schedule(s.delay(), func() {
			if r.life != nil && s.isolated != from && s.isolated != to {
				deliver(r)
			}
		})
	}
}

// submit forwards a request to the leader that a replica knows.
func (s *simulation[M]) submit(at *replica[M], q process.Request) {
	if leader := at.life.proc.Status().Leader; leader != 0 {
		s.send(at.id, leader, func(r *replica[M]) {
			r.step(process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
		})
	}
}

// found starts the replicas, and opens the clients' session.
func (s *simulation[M]) found(n int) {
	for id := process.ID(1); int(id) <= n; id++ {
		s.founders = append(s.founders, rsm.Member{Replica: id, Name: nameOf(id)})
		s.replicas = append(s.replicas, &replica[M]{simulation: s, id: id, machineDir: s.model.newDir()})
	}
	for _, r := range s.replicas {
		r.start()
	}
	s.runUntil("no leader was elected", func() bool {
		if s.clients.session == 0 {
			s.submit(s.replicas[0], process.Request{Kind: process.Session, Client: 1, Seq: 1})
		}
		return s.clients.session != 0
	})
}

func (s *simulation[M]) do(step step) {
	switch r := s.replicas[step.replica-1]; {
	case step.kind == stepCommand, step.kind == stepRead:
		s.attempt(s.clients.call(step), r.life)
	case step.kind == stepSnapshot && r.life != nil:
		r.snapshot()
	case step.kind == stepCrash && r.life != nil:
		r.crash()
	case step.kind == stepRestart && r.life == nil:
		r.start()
		s.stats.restarts++
	case step.kind == stepIsolate:
		s.isolated = r.id
	case step.kind == stepLoss:
		s.lossy = true
	case step.kind == stepHeal:
		s.isolated, s.lossy = 0, false
	}
}

// attempt submits an operation until it returns. When its replica crashes, only one with a key moves on to another.
func (s *simulation[M]) attempt(op *operation, life *incarnation[M]) {
	r := s.replicas[op.replica-1]
	switch {
	case op.done:
		return
	case r.life != nil && r.life == life:
		if op.kind == stepRead {
			s.clients.tryRead(op, life.store.Summary())
		}
		s.submit(r, s.clients.request(op))
	case op.key != "":
		r = s.replicas[int(op.replica)%len(s.replicas)]
		op.replica = r.id
	default:
		return
	}
	pause := retryEvery
	if r.life == nil || r.life.proc.Status().Leader == 0 || r.id == s.isolated {
		pause = election
	}
	life = r.life
	s.schedule(pause, func() {
		if op.key != "" || op.position == 0 || r.life == nil || r.life.state.commands < op.position {
			s.attempt(op, life) // Otherwise a snapshot has taken the result with it.
		}
	})
}

// finish ends the faults, lets the cluster converge, and checks its last state once more.
func (s *simulation[M]) finish() {
	s.do(step{kind: stepHeal, replica: 1})
	for _, r := range s.replicas {
		s.do(step{kind: stepRestart, replica: r.id})
	}
	s.run(3 * election)
	s.runUntil("the cluster has not recovered", func() bool {
		waits := func(op *operation) bool { return op.key != "" && !op.done }
		lags := func(r *replica[M]) bool { return r.life.state.commands < len(s.model.log) }
		return !slices.ContainsFunc(s.clients.operations, waits) && !slices.ContainsFunc(s.replicas, lags)
	})
	last := s.replicas[0]
	s.model.checkSnapshot(last.read(last.image()))
	for _, r := range s.replicas {
		if r.life.held != nil {
			s.model.checkSnapshot(r.read(r.life.held))
		}
		r.crash()
	}
	s.model.finish()
}
