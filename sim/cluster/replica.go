package cluster

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/ranges"
)

// A replica hosts one process and its store by the rules of package process.
type replica struct {
	m        *member
	group    uint32
	protocol process.Protocol
	proc     process.Process
	store    *kv.Store
	closed   bool
	leader   process.ID

	committed uint64 // the current Step saves no entry up to here, except in a Checkpoint

	timers [process.MaxTimer + 1]uint64 // counts how often each was set or stopped
	queue  []process.Request
	calls  map[uint64]func(*kv.Result, error) // by Seq
	reads  []read

	backlog []process.Entry // committed while the store was stalled
}

// A read waits for an index to be applied.
type read struct{ seq, index uint64 }

func startReplica(m *member, group uint32, p process.Protocol, store *kv.Store) *replica {
	c := m.w.config
	c.Self = m.id
	r := &replica{m: m, group: group, protocol: p, proc: p.New(c), store: store,
		calls: make(map[uint64]func(*kv.Result, error))}
	if m.logs[group] == nil {
		m.logs[group] = new(wal)
	}
	m.logs[group].replay(r.proc)
	s := store.State()
	r.step(process.Input{Kind: process.Start, State: &s})
	return r
}

func (r *replica) close() {
	r.closed = true
	r.m.w.must(r.store.Close())
}

func (r *replica) step(in process.Input) {
	if r.closed {
		return
	}
	out := process.Output{Chooser: r.m.w.rand.Below}
	in.Now = r.m.clock()
	if r.committed = 0; !r.damaged() {
		r.committed = r.proc.Status().Commit
	}
	r.proc.Step(in, &out)
	last := -1 // The Summary follows the last record, ahead of the messages that wait for it.
	for i := range out.Effects {
		if kind := out.Effects[i].Kind; kind == process.Save || kind == process.Checkpoint {
			last = i
		}
	}
	if last < 0 && in.Kind == process.Start {
		r.summarize()
	}
	for i := range out.Effects {
		if r.runEffect(&out.Effects[i]); i == last {
			r.summarize()
		}
	}
	if leader := r.proc.Status().Leader; leader != r.leader {
		r.leader, r.m.changed = leader, true
	}
}

func (r *replica) runEffect(e *process.Effect) {
	m := r.m
	switch e.Kind {
	case process.Save, process.Checkpoint:
		saved := record{r.roundTrip(e.Msg), r.committed, r.proc.Status().Last}
		if e.Kind == process.Checkpoint {
			saved.low = 0
		}
		m.unsynced = append(m.unsynced, func() {
			if !r.closed {
				m.logs[r.group].append(saved, e.Kind == process.Checkpoint)
			}
		})
	case process.Send, process.SendState:
		if len(m.unsynced) > 0 {
			m.unsynced = append(m.unsynced, func() { r.send(e) })
		} else {
			r.send(e)
		}
	case process.SendNow:
		r.send(e)
	case process.LoadState:
		r.backlog = nil // The state contains these entries.
		m.w.must(r.store.Load())
		m.changed = true
		r.advance()
	case process.SetTimer:
		r.timers[e.Timer]++
		set := r.timers[e.Timer]
		m.after(m.w.rand.Between(e.Span.Min, e.Span.Max), func() {
			if r.timers[e.Timer] == set {
				r.step(process.Input{Kind: process.Timeout, Timer: e.Timer})
			}
		})
	case process.StopTimer:
		r.timers[e.Timer]++
	case process.Commit:
		if r.backlog = append(r.backlog, e.Entries...); !m.storesStalled {
			r.applyBacklog()
		}
	case process.Serve:
		for _, q := range e.Reqs {
			r.at(process.ID(q.Client), func(r *replica) {
				r.reads = append(r.reads, read{q.Seq, e.Index})
				r.advance()
			})
		}
	case process.Refuse:
		r.refused(e)
	}
}

// roundTrip returns a message as it is read from its bytes.
func (r *replica) roundTrip(msg process.Msg) process.Msg {
	b, err := msg.AppendBinary(nil)
	msg, decodeErr := r.protocol.Decode(b)
	r.m.w.must(errors.Join(err, decodeErr))
	return msg
}

// at does something at the replica of the group on a member.
func (r *replica) at(node process.ID, f func(*replica)) {
	deliver := func(m *member) {
		if there := m.replicas[r.group]; there != nil {
			f(there)
		}
	}
	if node == r.m.id {
		r.m.post(func() { deliver(r.m) })
	} else {
		r.m.w.send(r.m, node, deliver)
	}
}

func (r *replica) send(e *process.Effect) {
	if r.closed {
		return
	}
	in := process.Input{Kind: process.Receive, From: r.m.id, Msg: e.Msg}
	if e.Kind != process.SendState {
		r.at(e.To, func(there *replica) { there.step(in) })
		return
	}
	var b bytes.Buffer
	image, err := r.store.Image()
	if r.m.w.must(err); err != nil {
		return
	}
	_, err = image.WriteTo(&b)
	r.m.w.must(errors.Join(err, image.Close()))
	r.at(e.To, func(there *replica) {
		s, err := there.store.Stage(bytes.NewReader(b.Bytes()))
		if r.m.w.must(err); err == nil {
			in.State = &s
			there.step(in)
		}
	})
}

// refused passes this member's requests on to the leader, as a live node does: so the steps of a deposed leader can
// reach the log of the next one.
func (r *replica) refused(e *process.Effect) {
	for _, q := range e.Reqs {
		onward := e.Why == process.NotLeader && e.To != 0 && e.To != r.m.id && q.Kind != process.Members
		if r.calls[q.Seq] != nil && onward {
			r.at(e.To, func(there *replica) { there.queue = append(there.queue, q) })
		} else {
			r.finish(q.Seq, nil, errors.New(e.Why.String()))
		}
	}
}

// submit gives the process the requests that wait.
func (r *replica) submit() {
	if reqs := r.queue; len(reqs) > 0 {
		r.queue = nil
		r.step(process.Input{Kind: process.Submit, Reqs: reqs})
		for _, q := range reqs {
			if q.Kind == process.Transfer {
				r.finish(q.Seq, new(kv.Result), nil)
			}
		}
	}
}

func (r *replica) finish(seq uint64, result *kv.Result, err error) {
	if done := r.calls[seq]; done != nil {
		delete(r.calls, seq)
		r.m.post(func() { done(result, err) })
	}
}

func (r *replica) applyBacklog() {
	m, was, es := r.m, r.store.RangeState(), r.backlog
	r.backlog = nil
	r.store.Apply(es, func(i int, v any) {
		result := v.(*kv.Result)
		if m.spent += m.w.costs.Entry; result.Reply != nil {
			if steps, ok := result.Reply.(*kv.BatchReply); ok {
				m.spent += m.w.costs.Apply * time.Duration(len(steps.Results))
			}
		}
		r.finish(es[i].Req.Seq, result, nil)
	})
	if r.group == kv.MetaGroup || was.RangeDescriptor == nil || was.Epoch != r.store.RangeState().Epoch {
		m.changed = true
	}
	r.advance()
}

// advance answers the reads whose index is applied.
func (r *replica) advance() {
	applied := r.store.State().Index
	r.reads = slices.DeleteFunc(r.reads, func(x read) bool {
		if x.index <= applied {
			r.finish(x.seq, nil, nil)
		}
		return x.index <= applied
	})
}

// compact makes the store durable, and lets the log forget what it has.
func (r *replica) compact() {
	if !r.closed {
		s, err := r.store.Sync()
		r.m.w.must(err)
		r.step(process.Input{Kind: process.Compact, State: &s})
	}
}

var _ ranges.Host = (*member)(nil)
