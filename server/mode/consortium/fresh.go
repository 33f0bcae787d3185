package consortium

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/mode/internal/leaderless"
)

const (
	// freshElections is how long a read waits for this member to catch up, in election timeouts.
	freshElections = 4
	// firstPause is the time until a read that is behind looks again. It doubles up to a quarter of a heartbeat.
	firstPause = 500 * time.Microsecond
)

// A round asks all members for their frontiers, for the reads that began before it.
type round struct {
	ctx      context.Context // ends when no read needs the round
	cancel   context.CancelFunc
	answered chan struct{} // is closed when a quorum has answered, or none can

	// view is set before answered is closed. rounds.mu guards the rest.
	view      *view
	readers   int
	frontiers map[process.ID]*frontier
	absent    map[process.ID]error
}

// rounds runs one round at a time. The reads that arrive meanwhile share the next one.
type rounds struct {
	mu      sync.Mutex
	next    *round
	running bool
}

// joinRound returns a round that has not begun yet. The caller must call leave when it is done with it.
func (m *Mode) joinRound() (_ *round, leave func()) {
	q := &m.rounds
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.next == nil {
		q.next = &round{answered: make(chan struct{}), frontiers: make(map[process.ID]*frontier),
			absent: make(map[process.ID]error)}
		q.next.ctx, q.next.cancel = context.WithCancel(context.Background())
	}
	r := q.next
	if r.readers++; !q.running {
		q.running = true
		go m.runRounds()
	}
	return r, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if r.readers--; r.readers > 0 {
			return
		}
		if r.cancel(); q.next == r {
			q.next = nil
		}
	}
}

func (m *Mode) runRounds() {
	for q := &m.rounds; ; {
		q.mu.Lock()
		r := q.next
		q.next, q.running = nil, r != nil
		q.mu.Unlock()
		if r == nil {
			return
		}
		m.begin(r)
		select {
		case <-r.answered:
		case <-r.ctx.Done():
		case <-m.Host.Clock.After(m.Host.Heartbeat):
		}
	}
}

// begin sends the questions of a round.
func (m *Mode) begin(r *round) {
	m.rounds.mu.Lock()
	defer m.rounds.mu.Unlock()
	v, release := m.view.Load(), sync.OnceFunc(func() { close(r.answered) })
	r.view = v
	for _, id := range v.voters {
		go func() {
			ctx, cancel := context.WithTimeout(r.ctx, freshElections*m.Host.Election)
			defer cancel()
			var f *frontier
			b, err := m.ask(ctx, id, []byte{askFrontier})
			if err == nil {
				f, err = parseFrontier(b)
			}
			m.rounds.mu.Lock()
			defer m.rounds.mu.Unlock()
			if err != nil {
				r.absent[id] = err
			} else {
				r.frontiers[id] = f
			}
			if need := m.Quorum(len(v.voters)); len(r.frontiers) >= need || len(v.voters)-len(r.absent) < need {
				release()
			}
		}()
	}
}

// CatchUp implements api.Member. It needs any quorum, so a Byzantine member cannot hold it up with a false frontier.
func (m *Mode) CatchUp(ctx context.Context, key string) (stale string) {
	h := m.Host
	ctx, cancel := context.WithTimeout(ctx, freshElections*h.Election)
	defer cancel()
	for began := h.Clock.Now(); ; {
		if m.view.Load().standing != pnyx.Serving && m.view.Load().standing != pnyx.Late {
			return "this member is " + m.view.Load().standing.String()
		}
		s := m.followRound(ctx, key)
		switch {
		case s.fresh:
			return ""
		case s.superseded && ctx.Err() == nil:
		case s.upgrading || h.Since(began) >= h.Election || !h.Sleep(ctx, h.Heartbeat): // Connections may be new.
			return fmt.Sprintf("this member could not confirm with %d members that it is up to date: %s", s.need,
				m.peers.Describe(s.lacking))
		}
	}
}

// A roundStatus is how far a read has got with a round.
type roundStatus struct {
	need       int
	fresh      bool
	superseded bool // the era has changed, and with it the quorum
	hopeless   bool // too many members are absent
	upgrading  bool // some of them run an earlier release
	lacking    leaderless.Absences
}

// followRound waits until this member has reached the frontiers of a quorum, or that is impossible, or ctx ends.
func (m *Mode) followRound(ctx context.Context, key string) roundStatus {
	r, leave := m.joinRound()
	defer leave()
	select {
	case <-r.answered:
	case <-ctx.Done():
	}
	for pause := firstPause; ; pause = min(2*pause, m.Host.Heartbeat/4) {
		if s := m.statusOf(r, key); s.fresh || s.superseded || s.hopeless || !m.Host.Sleep(ctx, pause) {
			return s
		}
	}
}

func (m *Mode) statusOf(r *round, key string) roundStatus {
	m.rounds.mu.Lock()
	v, frontiers, absent := r.view, maps.Clone(r.frontiers), maps.Clone(r.absent)
	m.rounds.mu.Unlock()
	if v == nil { // The round has not even begun.
		v = m.view.Load()
	}
	s := roundStatus{need: m.Quorum(len(v.voters)), lacking: make(leaderless.Absences)}
	for _, id := range v.voters {
		if s.lacking[id] = errNoAnswer.Error(); absent[id] != nil {
			s.lacking[id] = absent[id].Error()
		}
	}
	err := m.inspect(func(own *pnyx.Replica) {
		s.superseded = own.Configuration().Era != v.era
		for id, f := range frontiers {
			if s.lacking[id] = "has transactions that this one has not finished"; f.reached(own, key) {
				delete(s.lacking, id)
			}
		}
		s.fresh = !s.superseded && own.Era().Number == v.era && len(v.voters)-len(s.lacking) >= s.need
	})
	if err != nil {
		return roundStatus{hopeless: true}
	}
	s.hopeless = len(v.voters)-len(absent) < s.need
	maps.DeleteFunc(s.lacking, func(id process.ID, _ string) bool { // Their answers may just be on the way.
		return absent[id] == nil && (s.hopeless || id == m.Host.Self.Replica() && frontiers[id] == nil)
	})
	s.upgrading = slices.ContainsFunc(slices.Collect(maps.Values(absent)), func(err error) bool {
		return errors.Is(err, errEarlierRelease)
	})
	return s
}
