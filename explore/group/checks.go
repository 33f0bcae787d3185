package group

import (
	"fmt"

	"althing/process"
)

// A Historian is a Monitor whose memory can be part of a state: two with equal bytes find the same violation in
// whatever follows. New refuses any other Monitor, because a state would not determine what it remembers.
type Historian interface {
	process.Monitor
	Clone() process.Monitor
	AppendState(b []byte) []byte
}

// historian returns a new Monitor of p, or nil if p has none.
func historian(p *process.Protocol) (Historian, error) {
	if p.Monitor == nil {
		return nil, nil
	}
	m := p.Monitor()
	h, ok := m.(Historian)
	if m != nil && !ok {
		return nil, fmt.Errorf("group: the monitor of %s cannot be explored: give %T the methods Clone() "+
			"process.Monitor and AppendState([]byte) []byte, or set Protocol.Monitor to nil to explore without it",
			p.Name, m)
	}
	return h, nil
}

// Watched reports whether the protocol has a Monitor, which is then asked in each state.
func (g *Model) Watched() bool { return g.monitored }

// Unchecked lists what even a complete search of g does not cover, although the Bounds allow it.
func (g *Model) Unchecked() []string {
	var gaps []string
	if f := &g.protocol.Facts; f.Order.One() && f.Loses {
		gaps = append(gaps, "Linearizability, because the protocol may undo commits")
	}
	if g.narrowed {
		gaps = append(gaps, "random choices at the first start of a replica, which all have the outcome 0")
	}
	return gaps
}
