// Package usable says which protocols each command can use. Validation, its error messages and shell completion all
// read these rules, so they cannot disagree.
package usable

import (
	"errors"
	"fmt"
	"strings"

	"althing/process"
	"althing/protocol"
	"althing/sim"
)

// A Set is the protocols that one command accepts.
type Set struct {
	among  []process.Protocol
	refuse func(process.Facts) string // why a protocol is not accepted; "" if it is
}

func none(process.Facts) string { return "" }

// The sets, by command.
var (
	// Serve is also that of "althing up".
	Serve = Set{protocol.All, func(f process.Facts) string {
		switch {
		case f.Stores:
		case !f.Serves():
			return "it cannot serve a key-value store, which needs a total order of all writes; use one that has " +
				"it, such as raft"
		case f.Replicas(1) == 0:
			return "it waits for every member, so the loss of one would stop the cluster for good: use one that " +
				"survives it, such as raft"
		}
		return ""
	}}
	Sim     = Set{protocol.Simulated, none}
	Explore = Set{protocol.Steppable, none}
	FLP     = Set{protocol.All, func(f process.Facts) string {
		return unless(f.Order.One(), "it guarantees no order of all requests: FLP says nothing about it")
	}}
	Compare = Set{protocol.All, func(f process.Facts) string {
		return unless(f.Serves() || f.Stores, "it serves no key-value workload")
	}}
	// Broadcast is for Maelstrom's broadcast workload, and Ordered for those that need a total order.
	Broadcast = Set{protocol.All, withoutKeys}
	Ordered   = Set{protocol.All, func(f process.Facts) string {
		if why := withoutKeys(f); why != "" {
			return why
		}
		return unless(f.Serves(), "this workload needs a protocol with a total order, such as raft")
	}}
)

func withoutKeys(f process.Facts) string {
	return unless(f.Faults != process.Byzantine, "it signs its messages, and Maelstrom's nodes have no keys; use "+
		"a crash-tolerant protocol, such as raft")
}

func unless(ok bool, why string) string {
	if ok {
		return ""
	}
	return why
}

// Names returns the names of the accepted protocols.
func (s Set) Names() (names []string) {
	for _, p := range s.among {
		if s.refuse(p.Facts) == "" {
			names = append(names, p.Name)
		}
	}
	return names
}

// ErrUnknown is the error for a name that no protocol has.
var ErrUnknown = errors.New("expected one of")

// Find returns the protocol with a name. The error says why it is refused, or lists the accepted ones.
func (s Set) Find(name string) (process.Protocol, error) {
	for _, p := range s.among {
		if p.Name != name {
			continue
		}
		if why := s.refuse(p.Facts); why != "" {
			return p, errors.New(why)
		}
		return p, nil
	}
	return process.Protocol{}, fmt.Errorf("%w %s", ErrUnknown, strings.Join(s.Names(), ", "))
}

// Scenarios returns the scenarios that "althing sim compare" accepts.
func Scenarios() []string {
	names := []string{"all"}
	for _, s := range sim.Scenarios {
		names = append(names, s.Name)
	}
	return names
}
