package processtest

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"althing/process"
	"althing/process/simsig"
)

// seal has r find the seal for what it mines.
func (g *group) seal(r *replica) error {
	m := simsig.Work(r.mines)
	if m == nil {
		return fmt.Errorf("%s takes more than %d tries to seal", r.mines.Kind(), simsig.MostTries)
	}
	if r.mines = nil; g.p.Facts.Seals {
		_, err := g.codec(m)
		return cmp.Or(err, g.step(r, process.Input{Kind: process.Receive, From: r.id, Msg: m}))
	}
	return fmt.Errorf("%s is to be sealed, but Facts.Seals is false", m.Kind())
}

// launch puts a message on its way, or has it sealed.
func (g *group) launch(r *replica, f flight) {
	if m, ok := f.msg.(process.Sealed); ok {
		r.mines = m
		return
	}
	g.net = append(g.net, f)
}

// codec checks that m and its bytes say the same.
func (g *group) codec(m process.Msg) ([]byte, error) {
	b, err := m.AppendBinary(nil)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", m.Kind(), err)
	}
	d, err := g.p.Decode(slices.Clone(b))
	if err != nil {
		return nil, fmt.Errorf("decode %s: %w", m.Kind(), err)
	}
	again, _ := d.AppendBinary(nil)
	if !bytes.Equal(b, again) || d.Kind() != m.Kind() || reflect.TypeOf(d) != reflect.TypeOf(m) {
		return nil, fmt.Errorf("%s does not survive its codec:\n%+v\n%+v", m.Kind(), m, d)
	}
	return b, nil
}

// mayGo checks that r may send m.
func (g *group) mayGo(r *replica, m process.Msg, to process.ID) error {
	if !simsig.Holds(m, r.id) {
		return fmt.Errorf("%s has a signature that is not real, or is not signed by its sender", m.Kind())
	}
	if to < 1 || int(to) > len(g.replicas) {
		return fmt.Errorf("%s sent to %d, who is nobody", m.Kind(), to)
	}
	if _, ok := m.(process.Sealed); ok && to != r.id {
		return fmt.Errorf("%s, which is to be sealed, is sent to %d", m.Kind(), to)
	}
	return nil
}
