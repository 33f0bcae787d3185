package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"althing/server/kv/engine"
	"althing/server/member/core"
)

const (
	// restartTimeout bounds the shutdown before a repair. After it the member fails, and its next start repairs it.
	restartTimeout = 30 * time.Second
	// A disk that damages every new store must not keep the peers busy with snapshots. So each restart waits one
	// election timeout longer than the last, until a run has lasted for stableRun.
	stableRun = 10 * time.Minute
)

// A Member runs from Start until Close. If one of its stores is damaged, it restarts within the process, with an empty
// store in its place.
type Member struct {
	config  Config
	sockets sockets
	life    *core.Lifecycle
	latest  atomic.Pointer[run]
	stopped chan struct{} // closed when no further run can start

	restarts int // in a row; see stableRun
}

// Start starts a member; ctx limits only the start. The member accepts requests immediately, but they wait or are
// refused until there is a leader, and until a new member has received its state.
func Start(ctx context.Context, c Config) (*Member, error) {
	c.setDefaults()
	m := &Member{config: c, life: core.NewLifecycle(), stopped: make(chan struct{})}
	m.sockets.all = make(map[net.Listener]*socket)
	if err := m.start(ctx); err != nil {
		return nil, errors.Join(err, m.sockets.close())
	}
	m.life.Go(m.supervise)
	return m, nil
}

// current returns the latest run that has started.
func (m *Member) current() *run { return m.latest.Load() }

// start starts a run, and another one whenever the start finds damage that can be repaired.
func (m *Member) start(ctx context.Context) error {
	for {
		if m.restarts > 1 && !m.config.Sleep(ctx, time.Duration(m.restarts-1)*m.config.Election) {
			return ctx.Err()
		}
		r := newRun(m.sockets.lend(m.config))
		r.restarted = m.restarts > 0
		err := r.start(ctx)
		if err == nil {
			m.latest.Store(r)
			return nil
		}
		restart, markErr := r.host.Repairs.Mark()
		err = errors.Join(fmt.Errorf("start member %s: %w", m.config.Name, r.advice.explain(err)), markErr)
		if !restart {
			return errors.Join(err, r.life.Close(r.release))
		}
		if stuck := m.retire(ctx, r); stuck != nil {
			return stuck
		}
	}
}

// supervise restarts the member after each failure that can be repaired, and reports any other.
func (m *Member) supervise(ctx context.Context) {
	defer close(m.stopped)
	for {
		r, began := m.current(), m.config.Clock.Now()
		select {
		case <-r.life.Failed():
		case <-ctx.Done():
			return
		}
		restart, err := r.host.Repairs.Mark()
		if !restart || errors.Is(r.life.Err(), ErrRemoved) {
			m.life.Fail(errors.Join(r.life.Err(), err))
			return
		}
		if m.config.Since(began) > stableRun {
			m.restarts = 0
		}
		if err = m.retire(ctx, r); err == nil {
			err = m.start(ctx)
		}
		if err != nil {
			if ctx.Err() == nil {
				m.life.Fail(err)
			}
			return
		}
	}
}

// retire closes a run whose damaged stores are marked. It fails if the run may still use its files.
func (m *Member) retire(ctx context.Context, r *run) error {
	m.restarts++
	r.host.Log.Warn("restarting within the process, to replace a damaged store")
	closed := make(chan error, 1)
	go func() { closed <- r.close() }()
	select {
	case err := <-closed:
		if !errors.Is(err, engine.ErrStuck) { // Other errors follow from the damage.
			return ctx.Err()
		}
	case <-m.config.Clock.After(restartTimeout):
	}
	return fmt.Errorf("a store in %s is damaged and cannot be closed: start this member again, and it repairs itself",
		m.config.Dir)
}

// Close stops the member: first the client servers, then the node, then the store. Acknowledged writes are durable.
func (m *Member) Close() error {
	return m.life.Close(func() (err error) {
		<-m.stopped
		m.sockets.final.Store(true)
		if r := m.current(); !r.closing.Load() {
			err = r.close()
		}
		if err != nil && m.life.Err() != nil { // It follows from the failure, and would bury its remedy.
			m.current().host.Log.Warn("could not close cleanly after the failure", "error", oneLine{err})
			err = nil
		}
		return errors.Join(err, m.sockets.close())
	})
}
