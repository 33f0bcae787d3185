package pow

import (
	"slices"
	"sync/atomic"

	"althing/process"
	"althing/protocol/nakamoto"
)

// A chainView is what a process publishes, so that queries do not wait for the node's loop.
type chainView struct {
	newest      atomic.Pointer[[]nakamoto.Recent]
	sync        atomic.Pointer[nakamoto.Sync]
	needsReplay atomic.Bool
}

// A watchedChain is a process that keeps a view up to date.
type watchedChain struct {
	*nakamoto.Nakamoto
	view *chainView
}

// Step implements process.Process. The blocks are published when the process saves or commits, as it does with each
// change of its chain.
func (c watchedChain) Step(in process.Input, out *process.Output) {
	c.Nakamoto.Step(in, out)
	if in.Kind == process.Recover {
		return
	}
	if slices.ContainsFunc(out.Effects, func(e process.Effect) bool {
		return e.Kind == process.Save || e.Kind == process.Commit
	}) {
		c.view.newest.Store(new(c.Unconfirmed()))
	}
	if now, old := c.Sync(), c.view.sync.Load(); old == nil || *old != now {
		c.view.sync.Store(new(now))
	}
	c.view.needsReplay.Store(c.NeedsReplay())
}

// LogProtocol returns the configured protocol, with a process that publishes its view.
func (m *Mode) LogProtocol() process.Protocol { return m.watched(m.Host.Protocol) }

func (m *Mode) watched(p process.Protocol) process.Protocol {
	plain := p.New
	p.New = func(c process.Config) process.Process {
		proc := plain(c)
		if chain, ok := proc.(*nakamoto.Nakamoto); ok {
			return watchedChain{chain, &m.chain}
		}
		return proc
	}
	return p
}
