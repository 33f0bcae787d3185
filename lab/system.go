package lab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"sync/atomic"

	"althing/explore/group"
	"althing/lab/internal/plain"
	"althing/process"
	"althing/sim"
)

// A System is a protocol with its properties and its fault model. Name, Nodes and Invariants are required.
type System struct {
	// Name identifies the system in reports, traces and on the command line: letters, digits, '.', '-' and '_'.
	Name string
	// Nodes are the initial states of the nodes with the IDs 1, 2, and so on. They are copied and never changed.
	Nodes []Node
	// Invariants must hold after every event.
	Invariants Invariants
	// Goals must each hold in some state of some run. They guard against a system that is safe because it does nothing.
	Goals Goals

	// Without lists the faults that the design assumes never happen. By default, all happen.
	Without Faults
	// Drift bounds how much faster one clock runs than another in Simulate: 0.05, the default, is 5 %.
	Drift float64
	// Bounds limit Explore. The zero value allows three timeouts, and one of each fault that is not excluded.
	Bounds Bounds
}

// Invariants are safety properties by name. Each returns an error that describes a violation, or nil.
type Invariants map[string]func(State) error

// Goals are conditions by name.
type Goals map[string]func(State) bool

// Faults is a set of kinds of faults.
type Faults = sim.Faults

// The kinds of faults. Links are FIFO only without both Reorder and Delay.
const (
	Loss      = sim.Loss      // messages are lost
	Duplicate = sim.Duplicate // messages arrive twice
	Reorder   = sim.Reorder   // messages of a link overtake one another
	Delay     = sim.Delay     // some messages take up to 2 s, and are overtaken
	Partition = sim.Partition // links fail for a while, in one direction or both
	Crash     = sim.Crash     // nodes lose all but their durable fields, and restart
	SlowDisk  = sim.SlowDisk  // durable fields take long to reach the disk
	Pause     = sim.Pause     // a node handles no events for a while, but its clock runs
	Drift     = sim.Drift     // clocks run at different rates
	Skew      = sim.Skew      // clocks differ by up to an hour, and jump ahead at a restart

	allFaults = Loss | Duplicate | Reorder | Delay | Partition | Crash | SlowDisk | Pause | Drift | Skew
)

const (
	// MaxNodes is the size of the largest group that the explorer and the viewer support.
	MaxNodes = group.MaxReplicas
	// MaxDrift is the largest drift that the simulator draws.
	MaxDrift = 0.2

	defaultDrift = 0.05
)

// validName admits only names that need no quoting in a shell or a file name.
var validName = regexp.MustCompile(`^\w[\w.-]*$`)

func (s *System) faults() Faults { return allFaults &^ s.Without }

// A program is a valid System, prepared for one call of Simulate or Explore. All its runs share it.
type program struct {
	System
	roles      []role   // by ID-1
	invariants []string // sorted, so that the same state always reports the same violation
	goals      []string

	reached   []atomic.Bool // by goal
	readClock atomic.Bool   // a node or a property has read a clock
}

// A role is what all incarnations of one node have in common.
type role struct {
	name    string // of its type
	initial []byte
	durable durableFields
	peers   []ID
}

func compile(s System) (*program, error) {
	if err := s.validate(); err != nil {
		return nil, fmt.Errorf("system %q: %w", s.Name, err)
	}
	s.Drift = cmp.Or(s.Drift, defaultDrift)
	p := &program{System: s, invariants: slices.Sorted(maps.Keys(s.Invariants)),
		goals: slices.Sorted(maps.Keys(s.Goals)), reached: make([]atomic.Bool, len(s.Goals))}
	for i := range s.Nodes {
		r, err := newRole(s.Nodes, i)
		if err != nil {
			return nil, fmt.Errorf("system %q: node %d: %w", s.Name, i+1, err)
		}
		p.roles = append(p.roles, r)
	}
	return p, nil
}

func (s *System) validate() error {
	switch {
	case !validName.MatchString(s.Name):
		return errors.New("expected a Name of letters, digits, '.', '-' and '_'")
	case len(s.Nodes) == 0 || len(s.Nodes) > MaxNodes:
		return fmt.Errorf("%d nodes: expected 1 to %d", len(s.Nodes), MaxNodes)
	case len(s.Invariants) == 0:
		return errors.New("there is nothing to check: add an invariant")
	case !(s.Drift >= 0 && s.Drift <= MaxDrift):
		return fmt.Errorf("a Drift of %v: expected 0 to %v", s.Drift, MaxDrift)
	}
	for _, name := range builtIn {
		if _, ok := s.Invariants[name]; ok {
			return fmt.Errorf("%s is the name of a built-in check: rename the invariant", name)
		}
	}
	return nil
}

func newRole(nodes []Node, i int) (role, error) {
	v := reflect.ValueOf(nodes[i])
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return role{}, fmt.Errorf("expected a non-nil pointer to a struct, not this %T", nodes[i])
	}
	initial, err := plain.Encode(nodes[i])
	if err != nil {
		return role{}, err
	}
	r := role{name: plain.Name(nodes[i]), initial: initial}
	for j, other := range nodes {
		if j != i && reflect.TypeOf(other) == v.Type() {
			r.peers = append(r.peers, ID(j+1))
		}
	}
	r.durable, err = findDurable(v.Elem().Type())
	return r, err
}

// A mode is a set of options for the processes of a program.
type mode uint8

const (
	// verbose shows the whole state of a node as its role. That is for traces, because it is slow.
	verbose mode = 1 << iota
	// punctual makes it a violation that a timer fires before it is due.
	punctual
)

// protocol adapts the program to the contract of package process.
func (p *program) protocol(m mode) process.Protocol {
	return process.Protocol{
		Name:    p.Name,
		New:     func(c process.Config) process.Process { return newReplica(p, c.Self, m) },
		Decode:  decodeMessage,
		Monitor: func() process.Monitor { return p.newMonitor() },
	}
}
