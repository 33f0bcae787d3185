package lab

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"time"

	"althing/lab/internal/plain"
	"althing/process"
)

// A replica is the process.Process of one Node. A step replaces its fields and never writes through them, so a shallow
// copy is independent.
type replica struct {
	program *program
	id      ID
	mode    mode

	state  []byte // the encoded node; each step decodes a copy of its own
	node   Node   // equal to state, for properties to read
	saved  []byte // the encoded durable fields, as last saved
	timers []timer
	// ahead is how far the node's clock is ahead of the host's. The explorer fires timers without letting time pass,
	// so the replica advances its clock to the time when the timer was due.
	ahead time.Duration

	label     string     // what Status shows
	violation *Violation // of the last step, for the monitor to report
}

// clockRounding is how early a timer may fire because a host rounds the readings of a drifting clock.
const clockRounding = time.Microsecond

func newReplica(p *program, id ID, m mode) *replica {
	role := &p.roles[id-1]
	return &replica{program: p, id: id, mode: m, state: role.initial, label: role.name}
}

func (r *replica) role() *role { return &r.program.roles[r.id-1] }

func (r *replica) Step(in process.Input, out *process.Output) {
	defer func() {
		if x := recover(); x != nil {
			r.violation = recovered(x, fmt.Sprint("node ", r.id))
		}
	}()
	c := Context{program: r.program, self: r.id, now: in.Now + r.ahead, timers: r.timers}
	switch in.Kind {
	case process.Recover:
		n := plain.Decode(r.state).(Node)
		r.role().durable.restore(n, plain.Decode(in.Msg.(*message).data).(disk))
		r.state = encode(n)
	case process.Start:
		r.saved = encode(r.role().durable.of(plain.Decode(r.state).(Node)))
		c.starting = true
		r.handle(c, encode(Start{}), out)
	case process.Receive:
		m := in.Msg.(*message)
		c.from, c.hops = in.From, m.hops
		r.handle(c, m.data, out)
	case process.Timeout:
		r.timeout(c, in.Timer, out)
	case process.Submit: // The viewer offers requests for any protocol.
		out.Refuse(in.Reqs, process.Unsupported, 0)
	}
}

func (r *replica) timeout(c Context, which process.Timer, out *process.Output) {
	t := r.timers[which-1]
	early := max(t.due-c.now, 0)
	if r.mode&punctual != 0 && early > clockRounding {
		r.violation = &Violation{Name: earlyTimer}
		return
	}
	r.ahead += early
	c.now += early
	c.timers = slices.Clone(c.timers)
	c.timers[which-1] = timer{}
	r.handle(c, t.event, out)
}

// An outcome is the result of one call of Handle.
type outcome struct {
	state   []byte
	timers  []timer
	effects []process.Effect
}

// handle lets the node handle an event twice, and keeps the outcome if both agree. Without that check, a handler that
// depends on the order of a map would hide states from the explorer, and make seeds irreproducible.
func (r *replica) handle(c Context, event []byte, out *process.Output) {
	var choices []int
	node, first := r.call(c, event, func(n int) int {
		choices = append(choices, out.Choose(n))
		return choices[len(choices)-1]
	})
	_, second := r.call(c, event, func(n int) (choice int) {
		if len(choices) > 0 {
			choice, choices = choices[0]%n, choices[1:]
		}
		return choice
	})
	if !first.equal(&second) {
		r.violation = &Violation{Name: "Determinism", Detail: fmt.Sprintf("node %d handled %s twice, with different "+
			"results: it must not depend on the order of a map, the real time, random numbers or global variables",
			r.id, plain.Describe(plain.Decode(event)))}
		return
	}
	r.node, r.state, r.timers = node, first.state, first.timers
	if durable := r.role().durable; len(durable) > 0 {
		// The save precedes the step's messages, so that each Send waits for it.
		if m := newMessage(durable.of(node)); !bytes.Equal(m.data, r.saved) {
			r.saved = m.data
			out.Checkpoint(m)
		}
	}
	out.Effects = append(out.Effects, first.effects...)
	if r.mode&verbose != 0 {
		r.label = plain.Describe(node)
	}
}

// call runs Handle on copies of the node, its timers and the event.
func (r *replica) call(c Context, event []byte, choose func(int) int) (Node, outcome) {
	n := plain.Decode(r.state).(Node)
	c.timers, c.out.Chooser = slices.Clone(c.timers), choose
	n.Handle(&c, plain.Decode(event))
	return n, outcome{encode(n), c.timers, c.out.Effects}
}

func (o *outcome) equal(p *outcome) bool {
	sameTimer := func(a, b timer) bool { return a.due == b.due && bytes.Equal(a.event, b.event) }
	sameEffect := func(a, b process.Effect) bool {
		return a.Kind == b.Kind && a.To == b.To && a.Timer == b.Timer && a.Span == b.Span &&
			reflect.DeepEqual(a.Msg, b.Msg)
	}
	return bytes.Equal(o.state, p.state) && slices.EqualFunc(o.timers, p.timers, sameTimer) &&
		slices.EqualFunc(o.effects, p.effects, sameEffect)
}

// DescribeTimer implements world.TimerDescriber.
func (r *replica) DescribeTimer(t process.Timer) string {
	return plain.Describe(plain.Decode(r.timers[t-1].event))
}

func (r *replica) Status() process.Status                           { return process.Status{Role: r.label} }
func (r *replica) Progress(b []process.Progress) []process.Progress { return b }
func (r *replica) Clone() process.Process                           { c := *r; return &c }

// AppendState needs no lengths, because an encoded value shows where it ends.
func (r *replica) AppendState(b []byte) []byte {
	b = binary.AppendVarint(append(b, r.state...), int64(r.ahead))
	for i, t := range r.timers {
		if t.typ != nil {
			b = binary.AppendVarint(append(append(b, byte(i+1)), t.event...), int64(t.due))
		}
	}
	if r.violation != nil { // The explorer ignores a step that changes nothing.
		b = append(append(b, 0), r.violation.Error()...)
	}
	return b
}
