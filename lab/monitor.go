package lab

import (
	"encoding/binary"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"time"

	"althing/process"
)

// A State is all nodes at one moment, as invariants and goals see them. It is valid only during their call.
type State struct {
	program *program
	nodes   []observed // by ID-1
}

// observed is what properties can see of one node. It is zero while the node is down.
type observed struct {
	node         Node
	state        []byte
	clock, ahead time.Duration // the host's reading, and replica.ahead
}

// Nodes returns the running nodes of type T with their IDs, in ascending order. T may be an interface. A node that is
// down is left out until it has restarted; a paused one is included. Do not change the nodes. It is an error
// if no node of the system has type T.
func Nodes[T any](s State) iter.Seq2[ID, T] {
	// A property over no nodes would hold without checking anything.
	if !slices.ContainsFunc(s.program.Nodes, func(n Node) bool { _, ok := n.(T); return ok }) {
		panic(misuse(fmt.Sprintf("no node has the type %v, and node 1 is a %T", reflect.TypeFor[T](),
			s.program.Nodes[0])))
	}
	return func(yield func(ID, T) bool) {
		for i := range s.nodes {
			if n, ok := s.nodes[i].node.(T); ok && !yield(ID(i+1), n) {
				return
			}
		}
	}
}

// Clock returns what Context.Now would return at a running node at this moment, even if the node is paused.
func (s State) Clock(id ID) time.Duration {
	s.program.readClock.Store(true)
	return s.nodes[id-1].clock + s.nodes[id-1].ahead
}

// A monitor evaluates the properties after each step. It is a group.Historian and a world.TimedMonitor.
type monitor struct{ state State }

func (p *program) newMonitor() *monitor { return &monitor{State{p, make([]observed, len(p.roles))}} }

func (m *monitor) Crashed(id ID)                       { m.state.nodes[id-1] = observed{} }
func (m *monitor) ClockShows(id ID, now time.Duration) { m.state.nodes[id-1].clock = now }

func (m *monitor) Stepped(id ID, p process.Process, in *process.Input, _ []process.Effect) error {
	r := p.(*replica)
	if r.violation != nil {
		return r.violation
	}
	if in.Kind == process.Recover {
		return nil // The node is down until it has handled Start.
	}
	m.state.nodes[id-1] = observed{r.node, r.state, in.Now, r.ahead}
	return m.evaluate()
}

func (m *monitor) evaluate() (err error) {
	p, name := m.state.program, ""
	defer func() {
		if x := recover(); x != nil {
			err = recovered(x, "property "+name)
		}
	}()
	for _, name = range p.invariants {
		if err := p.Invariants[name](m.state); err != nil {
			return &Violation{Name: name, Detail: err.Error()}
		}
	}
	for i := range p.goals {
		if name = p.goals[i]; !p.reached[i].Load() && p.Goals[name](m.state) {
			p.reached[i].Store(true)
		}
	}
	return nil
}

func (m *monitor) Clone() process.Monitor {
	return &monitor{State{m.state.program, slices.Clone(m.state.nodes)}}
}

func (m *monitor) AppendState(b []byte) []byte {
	for _, n := range m.state.nodes {
		b = append(binary.AppendUvarint(b, uint64(len(n.state))), n.state...)
		b = binary.AppendVarint(b, int64(n.clock+n.ahead))
	}
	return b
}
