package althingtest

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"althing"
	"althing/process"
	"althing/protocol/raft"
	"althing/server/rsm"
)

// trailing is small, so that a lagging replica often needs a snapshot.
const trailing = 2

// A replica hosts a Raft process and a machine in a simulation. Its saves are durable at once.
type replica[M althing.StateMachine] struct {
	*simulation[M]
	id process.ID

	// These fields survive a crash.
	records    [][]byte
	files      memoryDir
	machineDir string

	life *incarnation[M] // nil while the replica is down
}

type incarnation[M any] struct {
	proc   process.Process
	timers [process.MaxTimer + 1]int // counts the settings of each, to tell a stale timeout
	store  *rsm.Store
	state  *instance[M]
	shadow *instance[M]  // has applied the same commands, and nothing else
	held   process.Image // taken at the last snapshot step, and read at the next, as a slow transfer would
	images map[process.Image]bool
	// restored says that the machine has been restored or recovered.
	restored bool
}

func (r *replica[M]) start() {
	l := &incarnation[M]{state: r.model.open(r.machineDir), shadow: r.model.replay(0), restored: r.files != nil,
		images: make(map[process.Image]bool),
		proc: raft.Protocol.New(process.Config{Self: r.id, Heartbeat: heartbeat, Trailing: trailing,
			Election: process.Span{Min: election, Max: 2 * election}})}
	o := rsm.Options{Machine: l.state.machine, Dir: r.files}
	if r.files == nil {
		r.files = make(memoryDir)
		o.Dir = r.files
		must(rsm.Create(o, r.founders))
	}
	var err error
	if l.store, err = rsm.Open(o); errors.Is(err, rsm.ErrDamaged) {
		violate(Recovery, "Recover must return the mark of the last Checkpoint")
	}
	must(err)
	if r.life = l; l.store.Persistent() {
		r.checkLoaded(Recovery, "after a start")
	} else {
		r.checkLoaded(RoundTrip, "after a start")
	}
	for _, record := range r.records {
		m, err := raft.Protocol.Decode(record)
		must(err)
		l.proc.Step(process.Input{Kind: process.Recover, Msg: m}, &process.Output{Chooser: r.rand.IntN})
	}
	state := l.store.State()
	r.step(process.Input{Kind: process.Start, State: &state})
}

func (r *replica[M]) crash() {
	l := r.life
	r.life = nil
	for image := range l.images {
		must(image.Close())
	}
	r.model.close(l.state)
	r.model.close(l.shadow)
}

func (r *replica[M]) checkLoaded(suspect Property, when string) {
	l := r.life
	l.state.commands = int(l.store.Summary().Commands)
	r.model.advance(l.shadow, l.state.commands)
	r.model.compare(l.shadow, l.state, suspect, "replica "+nameOf(r.id)+" "+when)
}

// after runs f after a delay, unless the replica has crashed by then.
func (r *replica[M]) after(d time.Duration, f func()) {
	life := r.life
	r.schedule(d, func() {
		if r.life == life {
			f()
		}
	})
}

func (r *replica[M]) step(in process.Input) {
	l, out := r.life, process.Output{Chooser: r.rand.IntN}
	in.Now = r.now
	l.proc.Step(in, &out)
	for _, e := range out.Effects {
		switch e.Kind {
		case process.Checkpoint:
			r.records = nil
			fallthrough
		case process.Save:
			record, err := e.Msg.AppendBinary(nil)
			must(err)
			r.records = append(r.records, record)
		case process.Send, process.SendNow:
			r.send(r.id, e.To, func(to *replica[M]) {
				to.step(process.Input{Kind: process.Receive, From: r.id, Msg: e.Msg})
			})
		case process.SendState:
			r.sendSnapshot(e.To, e.Msg)
		case process.LoadState:
			must(l.store.Load())
			l.restored = true
			r.checkLoaded(CleanRestore, "after it has restored the leader's snapshot")
			r.stats.transfers++
		case process.SetTimer, process.StopTimer:
			r.setTimer(e)
		case process.Commit:
			r.apply(e.Entries)
		case process.Serve:
			r.clients.serve(e.Reqs, e.Index)
		}
	}
}

func (r *replica[M]) setTimer(e process.Effect) {
	timers := &r.life.timers
	timers[e.Timer]++
	if setting := timers[e.Timer]; e.Kind == process.SetTimer {
		r.after(e.Span.Min+time.Duration(r.rand.Int64N(int64(e.Span.Max-e.Span.Min)+1)), func() {
			if timers[e.Timer] == setting {
				r.step(process.Input{Kind: process.Timeout, Timer: e.Timer})
			}
		})
	}
}

// apply applies one entry at a time, so that the invariant sees every state.
func (r *replica[M]) apply(es []process.Entry) {
	l := r.life
	for _, e := range es {
		e.Req.Cmd = slices.Clone(e.Req.Cmd) // A machine that modifies it must not confuse the simulation.
		var result rsm.Result
		l.store.Apply([]process.Entry{e}, func(_ int, got any) {
			result = *got.(*rsm.Result)
			result.Output = slices.Clone(result.Output)
		})
		if result.Executed {
			r.checkExecution(r.clients.executed(&e.Req, l.state.commands), result.Output)
		}
		r.clients.applied(r.id, &e, &result)
	}
}

func (r *replica[M]) checkExecution(cmd, result []byte) {
	l, m, suspect := r.life, r.model, Determinism
	if l.restored {
		suspect = RoundTrip
	}
	if l.state.commands == len(m.log) {
		m.log = append(m.log, execution{cmd, result})
	}
	first := m.log[l.state.commands].result
	l.state.commands++
	m.advance(l.shadow, l.state.commands)
	if !bytes.Equal(result, first) {
		m.requireDeterminism(l.state.commands, replays)
		violate(suspect, "command %d, %q, returned %q at replica %s, and %q elsewhere. %s", l.state.commands, cmd,
			result, nameOf(r.id), first, hints[suspect])
	}
	m.compare(l.shadow, l.state, suspect, "replica "+nameOf(r.id))
}

// snapshot makes the state durable and compacts the log. It also checks the image of the previous call.
func (r *replica[M]) snapshot() {
	l := r.life
	state, err := l.store.Sync()
	must(err)
	r.step(process.Input{Kind: process.Compact, State: &state})
	if l.held != nil {
		r.model.checkSnapshot(r.read(l.held))
	}
	l.held = r.image()
	r.model.compare(l.shadow, l.state, RoundTrip, "replica "+nameOf(r.id)+" after it has taken a snapshot")
}

func (r *replica[M]) image() process.Image {
	image, err := r.life.store.Image()
	must(err)
	r.life.images[image] = true
	return image
}

// read returns the bytes of an image, and closes it. It reads twice, as the transfers to two members would.
func (r *replica[M]) read(image process.Image) []byte {
	var b bytes.Buffer
	for range 2 {
		b.Reset()
		_, err := image.WriteTo(&b)
		must(err)
	}
	delete(r.life.images, image)
	must(image.Close())
	return b.Bytes()
}

func (r *replica[M]) sendSnapshot(id process.ID, m process.Msg) {
	image := r.image()
	r.after(r.delay(), func() {
		snapshot := r.read(image)
		r.send(r.id, id, func(to *replica[M]) {
			r.model.checkSnapshot(snapshot)
			state, err := to.life.store.Stage(bytes.NewReader(snapshot))
			must(err)
			to.step(process.Input{Kind: process.Receive, From: r.id, Msg: m, State: &state})
		})
	})
}
