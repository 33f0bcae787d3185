package wholecluster

import (
	"fmt"
	"slices"
	"time"

	"althing/protocol"
	"althing/server/capability"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// A Mode is a deployment mode, as in package server/mode.
type Mode struct {
	Name string
	// Rows are the rows of the capability matrix that it runs. Seeds take them in turn.
	Rows []string
	// Required are the events that a campaign must reach, beside the faults and the procedures.
	Required []string

	// plan adjusts the cluster's settings, and adds the workloads and procedures. No machine exists yet.
	plan func(s *rig.Scenario, r *rng.Source)
}

// Modes are all deployment modes.
var Modes = []Mode{shardedMode, logonlyMode, bftMode, dynamoMode, consortiumMode, powMode}

// Find returns the mode that has a name. For the name of a row, it returns that row's mode with no other row, and
// without the required events, which may belong to other rows.
func Find(name string) (Mode, error) {
	var names []string
	for _, m := range Modes {
		if m.Name == name {
			return m, nil
		}
		if slices.Contains(m.Rows, name) {
			m.Name, m.Rows, m.Required = name, []string{name}, nil
			return m, nil
		}
		names = append(names, m.Name)
	}
	return Mode{}, fmt.Errorf("there is no mode %q: expected one of %v, or a row of the capability matrix", name, names)
}

// Row returns the row that a seed runs. The seed does the same under the name of that row.
func (m Mode) Row(seed uint64) string { return m.Rows[seed%uint64(len(m.Rows))] }

// drawSettings returns the settings that suit most modes. Limits are small, so that they are reached.
func drawSettings(name string, r *rng.Source) rig.Settings {
	row := capability.Modes[slices.IndexFunc(capability.Modes, func(m capability.Mode) bool { return m.Name == name })]
	p, _ := protocol.Find(row.Protocol)
	heartbeat := rng.Pick(r, []time.Duration{100 * time.Millisecond, 200 * time.Millisecond})
	return rig.Settings{
		Row: row, Protocol: p, Size: rng.Pick(r, []int{1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7}), MinSize: 1,
		TLS: r.Below(4) == 0, Heartbeat: heartbeat, Election: 5 * heartbeat, CompactEvery: uint64(r.Scale(20, 2000)),
		NetLatency:  r.Span(200*time.Microsecond, 10*time.Millisecond),
		DiskLatency: r.Span(200*time.Microsecond, 10*time.Millisecond),
		MaxOffset:   time.Hour, MaxDrift: 0.02, Patience: 25 * time.Second,
		Tolerates: func(n int) int { return (n - 1) / 2 },
	}
}
