package member

import (
	"errors"
	"fmt"
	"net"
	"sync"
)

// close stops the run: first the client servers, then the node, then the store.
func (m *run) close() error {
	m.closing.Store(true)
	if m.archiver != nil { // Its last upload needs the store and the ranges.
		m.archiver.Close()
	}
	return m.life.Close(func() error {
		if m.observer != nil && m.observer.recorder != nil {
			m.observer.recorder.Close()
		}
		return m.release()
	})
}

// release closes whatever the start has opened, in reverse order.
func (m *run) release() error {
	h := m.host
	var errs closeErrors
	stopMode := sync.OnceFunc(func() {
		if m.mode != nil {
			m.mode.Stop()
		}
	})
	m.front.stop(&errs, stopMode)
	stopMode()
	m.front.close(&errs)
	switch {
	case h.Node != nil:
		errs.add("node", h.Node.Close())
	case m.config.Peer != nil:
		errs.add("listener", m.config.Peer.Close())
	}
	if h.Store != nil {
		errs = append(errs, m.mode.Close())
		errs.add("store", h.Store.Stop())
	}
	if m.peers != nil {
		errs.add("identity", m.peers.SaveLogEnds(0))
	}
	if m.lock != nil {
		errs.add("directory", m.lock.Close())
	}
	return errors.Join(errs...)
}

// closeErrors collects the errors of a shutdown.
type closeErrors []error

// add records an error, unless it only says that a listener was already closed.
func (e *closeErrors) add(name string, err error) {
	if err != nil && !errors.Is(err, net.ErrClosed) {
		*e = append(*e, fmt.Errorf("close %s: %w", name, err))
	}
}
