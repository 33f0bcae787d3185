package reconfig

import (
	"maps"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// An eraMonitor has one monitor of the protocol for each era.
type eraMonitor struct {
	make func() process.Monitor
	eras map[uint64]process.Monitor
	lies []process.ID
}

func newEraMonitor(monitor func() process.Monitor) *eraMonitor {
	return &eraMonitor{make: monitor, eras: map[uint64]process.Monitor{1: monitor()}}
}

func (w *eraMonitor) in(era uint64) process.Monitor {
	m := w.eras[era]
	if m == nil {
		m = w.make()
		w.eras[era] = m
		for _, id := range w.lies {
			m.(interface{ Lies(process.ID) }).Lies(id)
		}
	}
	return m
}

// part returns the era of a message, and the message in it. A message of this package has none.
func part(m process.Msg) (era uint64, inner process.Msg) {
	switch m := m.(type) {
	case *In:
		return m.Era, m.Msg
	case *signed.Vote:
		if m.Phase == signed.Succeed {
			return 0, nil
		}
	case *Accusation, *Link, *News, *Lacks, *Ending, *Ended, *Snapshot, nil:
		return 0, nil
	}
	return 1, m
}

// Stepped implements process.Monitor.
func (w *eraMonitor) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	of, msg := part(in.Msg)
	did := map[uint64][]process.Effect{}
	if of != 0 {
		did[of] = nil
	}
	for _, x := range effects {
		if era, m := part(x.Msg); era != 0 {
			x.Msg = m
			did[era] = append(did[era], x)
		}
	}
	r, _ := p.(*Replica)
	for _, era := range slices.Sorted(maps.Keys(did)) {
		o := process.Input{Kind: process.Timeout}
		if era == of {
			o = *in
			o.Msg = msg
		}
		var inner process.Process
		if r != nil && r.in(era) != nil {
			inner = r.in(era).Instance
		}
		if err := w.in(era).Stepped(id, inner, &o, did[era]); err != nil {
			return err
		}
	}
	return nil
}

// Crashed implements process.Monitor.
func (w *eraMonitor) Crashed(id process.ID) {
	for _, m := range w.eras {
		m.Crashed(id)
	}
}

// Lies is told of a replica whose votes mean nothing.
func (w *eraMonitor) Lies(id process.ID) {
	w.lies = append(w.lies, id)
	for _, m := range w.eras {
		m.(interface{ Lies(process.ID) }).Lies(id)
	}
}

// Clone returns an independent copy.
func (w *eraMonitor) Clone() process.Monitor {
	c := &eraMonitor{w.make, map[uint64]process.Monitor{}, slices.Clone(w.lies)}
	for era, m := range w.eras {
		c.eras[era] = m.(interface{ Clone() process.Monitor }).Clone()
	}
	return c
}

// AppendState appends all that w remembers in one canonical form.
func (w *eraMonitor) AppendState(b []byte) []byte {
	for _, era := range slices.Sorted(maps.Keys(w.eras)) {
		b = w.eras[era].(interface{ AppendState([]byte) []byte }).AppendState(b)
	}
	return b
}
