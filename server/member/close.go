package member

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// Close stops the member: no more clients, then the node, then the store. What
// it acknowledged stays.
func (m *Member) Close() (err error) {
	m.closed.Do(func() {
		m.end()
		m.record.Close()
		err = m.undo()
		m.work.Wait()
	})
	return err
}

// undo closes what was opened, in the opposite order.
func (m *Member) undo() (err error) {
	keep := func(name string, e error) {
		if e != nil && !errors.Is(e, net.ErrClosed) {
			err = errors.Join(err, fmt.Errorf("close %s: %w", name, e))
		}
	}
	if m.page != nil {
		m.page.Close()
	}
	if m.http != nil {
		keep("HTTP", m.http.Close())
	}
	if m.server != nil {
		keep("server", m.server.Close())
	}
	if m.front != nil {
		late := time.AfterFunc(graceful, m.front.Stop)
		m.front.GracefulStop()
		late.Stop()
	}
	if m.web != nil {
		keep("HTTP", m.web.Close())
	}
	if m.redis != nil {
		m.redis.Close()
	}
	if m.gateway != nil {
		keep("gateway", m.gateway.Close())
	}
	for _, l := range slices.Concat(m.c.Clients, m.c.Web, m.c.HTTP, m.c.Redis) {
		keep("listener", l.Close())
	}
	if m.ranges != nil {
		m.ranges.Stop()
	}
	switch {
	case m.node != nil:
		keep("node", m.node.Close())
	case m.c.Peer != nil:
		keep("listener", m.c.Peer.Close())
	}
	if m.store != nil {
		keep("ranges", m.ranges.Close())
		keep("store", m.store.Stop())
	}
	if m.id != nil {
		keep("identity", m.saveLogs(0))
	}
	if m.held != nil {
		keep("directory", m.held.Close())
	}
	return err
}
