package world

import (
	"maps"
	"time"

	"althing/process"
	"althing/trace"
)

// Timeout fires a timer that is set. The caller decides when.
func (w *World) Timeout(id process.ID, t process.Timer) error {
	r, err := w.running(id)
	if err != nil {
		return err
	}
	if t > process.MaxTimer || !r.timers[t].set {
		return errTimer
	}
	r.timers[t].set = false
	if w.Observe != nil {
		w.event(trace.Event{Kind: "timeout", Node: id, Timer: t})
		if d, ok := r.proc.(TimerDescriber); ok {
			w.ev.Note = d.DescribeTimer(t)
		}
	}
	w.in = process.Input{Kind: process.Timeout, Timer: t}
	return w.end(w.step(r, nil))
}

// Submit sends requests to a replica, all in one Input. Do not change reqs afterwards.
func (w *World) Submit(id process.ID, reqs []process.Request) error {
	r, err := w.running(id)
	if err != nil {
		return err
	}
	if w.Observe != nil {
		e := trace.Event{Kind: "submit", Node: id}
		for i := range reqs {
			e.Reqs = append(e.Reqs, trace.Request(&reqs[i]))
		}
		w.event(e)
	}
	for i := range reqs {
		w.check.submit(&reqs[i])
		r.wait(&reqs[i])
	}
	w.in = process.Input{Kind: process.Submit, Reqs: reqs}
	return w.end(w.step(r, nil))
}

// wait notes that a client waits here. A client asks one thing at a time, so a
// new request takes the place of its older one: nobody waits for that.
func (r *replica) wait(q *process.Request) {
	if q.Client != 0 {
		for i := range r.waits {
			if r.waits[i].Client == q.Client {
				r.waits[i] = *q
				return
			}
		}
	}
	if i := r.waiting(q); i < 0 {
		r.waits = append(r.waits, *q)
	}
}

// Sync makes the oldest n unsynced records of a replica durable, and releases the messages
// that waited for them.
func (w *World) Sync(id process.ID, n int) error {
	r, err := w.running(id)
	switch {
	case err != nil:
		return err
	case n < 1 || n > r.disk.unsynced():
		return errRecords
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "sync", Node: id, N: n})
	}
	r.disk.sync(n)
	w.mix(uint64(id)<<8|0xf1, uint64(n))
	for h, ok := r.disk.release(); ok; h, ok = r.disk.release() {
		if w.Observe != nil {
			e := process.Effect{Kind: process.Send, To: h.to, Msg: h.msg}
			if h.state {
				e.Kind = process.SendState
			}
			w.ev.Effects = append(w.ev.Effects, trace.NewEffect(&e, false))
		}
		if err := w.post(r, h); err != nil {
			return w.end(err)
		}
	}
	return w.end(nil)
}

// Crash stops a replica. Its durable records survive, and the oldest keep of the others.
// Messages that waited for its disk, and its memory, are lost. The application of a process.Replayer that needs a
// replay is reset.
func (w *World) Crash(id process.ID, keep int) error { return w.stop(id, keep, "crash") }

// FailFlush makes the disk report that it could not make records durable. The replica
// stops immediately, because it cannot know what is on its disk: the oldest keep records
// are.
func (w *World) FailFlush(id process.ID, keep int) error { return w.stop(id, keep, "flushfail") }

func (w *World) stop(id process.ID, keep int, kind string) error {
	r := w.replica(id)
	switch {
	case r == nil:
		return errNobody
	case r.proc == nil:
		return errDown
	case keep < 0 || keep > r.disk.unsynced():
		return errRecords
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: kind, Node: id, N: keep})
	}
	w.halt(r, keep)
	return w.end(nil)
}

func (w *World) halt(r *replica, keep int) {
	r.disk.crash(keep)
	if p, ok := r.proc.(process.Replayer); ok && p.NeedsReplay() {
		r.disk.kept = &Machine{state: process.State{Group: w.first.Clone()}}
	}
	r.proc, r.app, r.paused = nil, nil, false
	r.timers = [process.MaxTimer + 1]timer{}
	r.waits, r.reads, r.kept, r.data, r.fetches, r.mines = nil, nil, nil, nil, nil, nil
	r.status = process.Status{Role: "down"}
	w.mix(uint64(r.id)<<8|0xf2, uint64(keep))
	for i := range w.net.slots {
		f := &w.net.slots[i]
		if f.Msg != nil && f.From == r.id && f.To == r.id {
			w.net.remove(f)
		}
	}
	if w.check.monitor != nil {
		w.check.monitor.Crashed(r.id)
	}
}

// Restart starts a replica with the content of its disk, for the first time or again.
func (w *World) Restart(id process.ID) error {
	r := w.replica(id)
	switch {
	case r == nil:
		return errNobody
	case r.proc != nil:
		return errUp
	case r.lost:
		return errGone
	case r.corrupt:
		return errCorrupt
	}
	if r.lived {
		if r.name != r.id {
			r.disk, r.other = r.other, r.disk
		}
		return w.boot(r, "restart")
	}
	return w.boot(r, "start")
}

// Join starts a blank replica with the next ID and the zero State: it knows no group, and
// a group must accept it. In an open network it has the founders' State instead, and takes part at once.
func (w *World) Join() (process.ID, error) {
	if len(w.replicas) == MaxReplicas {
		return 0, errFull
	}
	var g process.Group
	if w.protocol.Facts.Open {
		g = w.first
	}
	r := w.add(g)
	return r.id, w.boot(r, "join")
}

// boot makes a new process and lets it live through what is on its disk.
func (w *World) boot(r *replica, kind string) error {
	if w.Observe != nil {
		w.event(trace.Event{Kind: kind, Node: r.id, N: len(r.disk.records)})
		if kind == "twin" {
			w.ev.From = r.name
		}
	}
	c := w.config
	c.Self, r.lived = r.name, true
	if g := w.Members(); len(r.disk.kept.state.Group.Voters) == 0 {
		c.Known = &g
	}
	r.proc, r.app, r.proofs, r.data = w.protocol.New(c), r.disk.kept.clone(), 0, maps.Clone(r.disk.data)
	salvaged, err := w.salvage(r)
	if err != nil {
		return w.end(err)
	}
	for i := salvaged; i < len(r.disk.records); i++ {
		rec := &r.disk.records[i]
		if rec.gap {
			r.skipGap()
		}
		if rec.msg == nil || !r.disk.faults.Readable(i) {
			continue // An image that was loaded is in the application.
		}
		if !rec.decoded {
			m, err := w.decoded(rec.msg)
			if err != nil {
				return w.end(err)
			}
			rec.msg, rec.decoded = m, true
		}
		w.in = process.Input{Kind: process.Recover, Msg: rec.msg}
		if err := w.replay(r); err != nil {
			return w.end(err)
		}
	}
	r.audit()
	state := r.disk.kept.state
	state.Group = state.Group.Clone()
	w.in = process.Input{Kind: process.Start, State: &state}
	if w.remember {
		w.in.Decided = r.disk.decided.index
	}
	return w.end(w.step(r, nil))
}

// LoseDisk removes a replica and its disk for good.
func (w *World) LoseDisk(id process.ID) error {
	r := w.replica(id)
	switch {
	case r == nil:
		return errNobody
	case r.lost:
		return errGone
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "losedisk", Node: id})
	}
	if r.proc != nil {
		w.halt(r, 0)
	}
	r.lost, r.disk = true, disk{kept: &Machine{}}
	return w.end(nil)
}

// Corrupt damages a record in a replica's log. The replica does not notice while it runs;
// once down, it refuses to start again. Damage is the fault that a replica can repair.
func (w *World) Corrupt(id process.ID) error {
	r := w.replica(id)
	switch {
	case r == nil:
		return errNobody
	case r.lost:
		return errGone
	case r.corrupt:
		return errCorrupt
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "corrupt", Node: id})
	}
	r.corrupt = true
	return w.end(nil)
}

// Flush makes the application of a replica durable as it is.
func (w *World) Flush(id process.ID) error {
	r, err := w.running(id)
	if err != nil {
		return err
	}
	if k := &r.disk.kept.state; k.Index >= r.app.state.Index && k.Epoch >= r.app.state.Epoch {
		return errNone
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "flush", Node: id})
	}
	r.disk.keep(r.app.clone())
	return w.end(nil)
}

// Compact tells the process which part of its application's state is durable.
func (w *World) Compact(id process.ID) error {
	r, err := w.running(id)
	if err != nil {
		return err
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "compact", Node: id})
	}
	state := r.disk.kept.state
	state.Group = state.Group.Clone()
	w.in = process.Input{Kind: process.Compact, State: &state}
	return w.end(w.step(r, nil))
}

// Pause stops all inputs to a replica, while its clock and the network continue.
func (w *World) Pause(id process.ID) error {
	r, err := w.running(id)
	if err != nil {
		return err
	}
	r.paused = true
	if w.Observe != nil {
		w.event(trace.Event{Kind: "pause", Node: id})
	}
	return w.end(nil)
}

// Resume undoes Pause.
func (w *World) Resume(id process.ID) error {
	r := w.replica(id)
	if r == nil || r.proc == nil || !r.paused {
		return errNone
	}
	r.paused = false
	if w.Observe != nil {
		w.event(trace.Event{Kind: "resume", Node: id})
	}
	return w.end(nil)
}

// Advance moves true time forward to t.
func (w *World) Advance(t time.Duration) { w.now = max(w.now, t) }

// SetClock moves a replica's clock forward by jump, and then lets it run at 1 + ppm/10⁶ of
// true time; ppm is above -10⁶.
func (w *World) SetClock(id process.ID, ppm int64, jump time.Duration) error {
	r := w.replica(id)
	if r == nil || ppm <= -million || jump < 0 {
		return errNobody
	}
	r.clock = clock{local: r.clock.read(w.now) + jump, base: w.now, ppm: ppm}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "clock", Node: id, N: int(ppm), Note: "ahead by " + jump.String()})
	}
	return w.end(nil)
}
