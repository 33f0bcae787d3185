package node

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"althing/process"
)

// A StoppedReplica is a replica of a node that is not open.
type StoppedReplica struct {
	Protocol process.Protocol // Its processes must implement process.Survivor.
	State    process.State    // of its machine; zero if it has none
}

// An Unapplied is what a replica would apply if it continued alone.
type Unapplied struct {
	// Entries follow the machine's state. They include the change to a group of one, in an epoch that the log does not
	// have. A machine that has applied them is ahead of the log, and the replica then starts from its state.
	Entries []process.Entry
	// StateLost says that the log does not continue the machine's state. There are no entries then.
	StateLost bool
	// Damage is what the log lacks, or nil. Entries end before it.
	Damage *process.Damage
}

// aloneRounds bounds the timeouts after which a group of one must have committed its log.
const aloneRounds = 8

// ReadUnapplied reads the WAL of a node that is not open. It saves no record, so the replicas can still rejoin their
// groups. replicas must have all groups of the node, and o needs only the options that locate the WAL.
func ReadUnapplied(o Options, replicas map[uint32]StoppedReplica) (map[uint32]Unapplied, error) {
	o.Config.Self = o.Self
	n := &Node{o: o, failed: make(chan struct{}), durableChanged: make(chan struct{}, 1)}
	groups := make(map[uint32]*Group)
	for id, r := range replicas {
		groups[id] = &Group{id: id, n: n, machine: stateOnly{state: r.State}, proc: r.Protocol.New(o.Config),
			decode: r.Protocol.Decode, dynamic: true}
	}
	n.dynamicGroups.Store(&groups)
	if err := n.openLog(); err != nil {
		return nil, err
	}
	if err := errors.Join(n.log.Close(), n.Err()); err != nil {
		return nil, err
	}
	all := make(map[uint32]Unapplied)
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		var err error
		if all[id], err = runAlone(groups[id].proc, o.Self, replicas[id].State); err != nil {
			return nil, fmt.Errorf("group %d: %w", id, err)
		}
	}
	return all, nil
}

// stateOnly is a machine of which only the state is read.
type stateOnly struct {
	process.Machine
	state process.State
}

func (s stateOnly) State() process.State { return s.state }

// runAlone runs a recovered process in memory, as the only one of its group, until it has committed its log.
func runAlone(p process.Process, self process.ID, state process.State) (u Unapplied, err error) {
	if state.Index == 0 {
		return Unapplied{StateLost: true}, nil
	}
	out := process.Output{Chooser: rand.IntN}
	p.Step(process.Input{Kind: process.Start, State: &state}, &out)
	if r, ok := p.(process.Repairer); ok {
		u.Damage = r.Damage()
	}
	if u.Damage != nil && u.Damage.State {
		return Unapplied{StateLost: true}, nil
	}
	p.(process.Survivor).Survive(&out)
	var timer process.Timer
	for range aloneRounds {
		for i := 0; i < len(out.Effects); i++ { // A step appends further effects.
			switch e := out.Effects[i]; {
			case e.Kind == process.Commit:
				u.Entries = append(u.Entries, e.Entries...)
			case e.Kind == process.SetTimer:
				timer = e.Timer
			case (e.Kind == process.Send || e.Kind == process.SendNow) && e.To == self:
				p.Step(process.Input{Kind: process.Receive, From: self, Msg: e.Msg}, &out)
			}
		}
		if s := p.Status(); s.Commit == s.Last {
			return u, nil
		}
		out.Reset()
		p.Step(process.Input{Kind: process.Timeout, Timer: timer}, &out)
	}
	return u, errors.New("the replica does not commit its log alone")
}
