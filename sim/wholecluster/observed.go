package wholecluster

import (
	"sync/atomic"

	"althing/process"
)

// observed returns the protocol for one incarnation of a member. Its process keeps only trailing entries for replicas
// that are behind, so that they need a state transfer. see is called with each message that the member decodes, from
// the network or from its WAL.
func observed(p process.Protocol, trailing uint64, see func(self process.ID, m process.Msg)) process.Protocol {
	var self atomic.Uint64
	plain := p
	p.New = func(c process.Config) process.Process {
		self.Store(uint64(c.Self))
		c.Trailing = trailing
		return plain.New(c)
	}
	p.Decode = func(b []byte) (process.Msg, error) {
		m, err := plain.Decode(b)
		if id := self.Load(); err == nil && id != 0 {
			see(process.ID(id), m)
		}
		return m, err
	}
	return p
}
