// Package maelstrom implements "althing maelstrom", which runs a node of the Maelstrom workbench.
package maelstrom

import (
	"errors"
	"os"
	"strings"
	"time"

	"althing/cmd/internal/maelstrom"
	"althing/cmd/internal/usable"
	"althing/internal/terminal"
	"althing/process"
)

// Command is "althing maelstrom".
type Command struct {
	Workload string `default:"lin-kv" placeholder:"NAME"`
	Protocol string `placeholder:"NAME"`

	ElectionTimeout time.Duration `placeholder:"TIME"`
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"workload": "Maelstrom's workload: lin-kv, kafka, txn-list-append, txn-rw-register, broadcast, g-set, " +
			"g-counter, pn-counter, echo or unique-ids.",
		"protocol": "Protocol for the workload (default: causal for broadcast; raft for lin-kv, kafka and " +
			"transactions).",
		"election-timeout": "Shortest time that a replica waits for a leader (default: the protocol's). Set it to " +
			"ten times Maelstrom's --latency.",
	}
}

// Run runs a node until standard input ends.
func (m *Command) Run(to *terminal.Output) error {
	o, err := m.Options()
	if err != nil {
		return err
	}
	err = maelstrom.Run(o, os.Stdin, to.Out)
	if errors.Is(err, maelstrom.ErrWorkload) {
		return terminal.Wrong("workload", m.Workload, "expected one of %s", strings.Join(maelstrom.Workloads, ", "))
	}
	return err
}

// Options validates the flags, and returns the options of the node.
func (m *Command) Options() (maelstrom.Options, error) {
	o := maelstrom.Options{Workload: m.Workload}
	if m.ElectionTimeout < 0 || m.ElectionTimeout > time.Hour {
		return o, terminal.Wrong("election-timeout", m.ElectionTimeout, "expected from 1ms to 1h")
	}
	if t := m.ElectionTimeout; t > 0 {
		if t < time.Millisecond {
			return o, terminal.Wrong("election-timeout", t, "expected from 1ms to 1h")
		}
		o.Config.Election = process.Span{Min: t, Max: 2 * t}
		o.Config.Heartbeat = t / 5
	}
	name, ordered := m.Protocol, maelstrom.Ordered(m.Workload)
	switch {
	case ordered && name == "":
		name = "raft"
	case m.Workload == "broadcast" && name == "":
		name = "causal"
	case name == "":
		return o, nil
	case !ordered && m.Workload != "broadcast":
		return o, terminal.Wrong("protocol", name, "the workload %s uses no protocol: remove this flag", m.Workload)
	}
	set := usable.Broadcast
	if ordered {
		set = usable.Ordered
	}
	p, err := set.Find(name)
	if err != nil {
		return o, terminal.Wrong("protocol", name, "%v", err)
	}
	o.Protocol = p
	return o, nil
}
