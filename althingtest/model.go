package althingtest

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"althing"
	"althing/server/rsm"
)

// A model is the specification of a run: the user's machine itself, given each command once, in log order, and never
// snapshotted or restored. It compares replicas with that, and finds out which property a difference violates.
type model[M althing.StateMachine] struct {
	spec *Spec[M]
	log  []execution

	root   string // has the directories of the machines; empty without Spec.Open
	opened int
	live   map[*instance[M]]bool
}

// An execution is a command that the replicas have applied, with the first result that any of them got.
type execution struct{ cmd, result []byte }

// An instance is a machine, and the number of commands in its state.
type instance[M any] struct {
	machine  M
	commands int
}

func (m *model[M]) newDir() string {
	m.opened++
	return filepath.Join(m.root, fmt.Sprint(m.opened))
}

func (m *model[M]) open(dir string) *instance[M] {
	machine, err := openMachine(m.spec.New, m.spec.Open, dir)
	must(err)
	in := &instance[M]{machine: machine}
	if v := reflect.ValueOf(machine); v.Kind() == reflect.Pointer && v.Type().Elem().Size() > 0 {
		for other := range m.live {
			if any(other.machine) == any(machine) {
				violate(NoFailure, "Spec.New must return a new machine at each call")
			}
		}
	}
	m.live[in] = true
	return in
}

func (m *model[M]) close(in *instance[M]) {
	if m.live[in] {
		delete(m.live, in)
		must(closeMachine(in.machine))
	}
}

// closeAll ignores errors, because it may follow a violation.
func (m *model[M]) closeAll() {
	for in := range m.live {
		_ = closeMachine(in.machine)
	}
	_ = os.RemoveAll(m.root)
}

// replay returns a new machine that has applied the first n commands.
func (m *model[M]) replay(n int) *instance[M] {
	in := m.open(m.newDir())
	if p, ok := any(in.machine).(althing.Persistent); ok {
		_, err := p.Recover()
		must(err)
	}
	m.advance(in, n)
	return in
}

func (m *model[M]) advance(in *instance[M], n int) {
	for ; in.commands < n; in.commands++ {
		e := m.log[in.commands]
		cmd := slices.Clone(e.cmd)
		if result := in.machine.Apply(cmd); !bytes.Equal(result, e.result) {
			violate(Determinism, "command %d, %q, returned %q on one machine and %q on another. %s", in.commands+1,
				e.cmd, e.result, result, determinismHint)
		}
		if !bytes.Equal(cmd, e.cmd) {
			violate(Determinism, "Apply has modified its command %q, which the log shares", e.cmd)
		}
	}
}

const determinismHint = "Apply must not depend on the iteration order of a map, the time, random numbers or globals."

var wholeState = cmp.Options{
	cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateEmpty(), cmpopts.EquateNaNs(),
	cmp.FilterPath(func(p cmp.Path) bool {
		t := p.Last().Type()
		return t != nil && (t.Kind() == reflect.Func || t.Kind() == reflect.Chan)
	}, cmp.Ignore()),
}

// diff describes how two states differ, or returns "".
func (m *model[M]) diff(want, got M) string {
	var a, b any = want, got
	if m.spec.View != nil {
		a, b = m.spec.View(want), m.spec.View(got)
	}
	if cmp.Equal(a, b, wholeState) {
		return ""
	}
	return cmp.Diff(a, b, wholeState)
}

// replays is the number of replays that must agree before a difference is blamed on something other than Apply. Even a
// map of two elements is then iterated in both orders, almost surely.
const replays = 64

// requireDeterminism replays n commands several times. Its pauses grow to a day, for machines that round the time.
func (m *model[M]) requireDeterminism(n, times int) {
	first := m.replay(n)
	for i := range times {
		time.Sleep(25*time.Hour>>min(times-1-i, 32) + time.Microsecond)
		other := m.replay(n)
		if diff := m.diff(first.machine, other.machine); diff != "" {
			violate(Determinism, "two machines have applied the same %d commands, and their states differ. %s If the "+
				"difference is no part of the state, set Spec.View.\n%s", n, determinismHint, diff)
		}
		m.close(other)
	}
	m.close(first)
}

// future is beyond the dates that a machine may compare the time with. A bubble's clock starts in 2000.
const future = 200 * 365 * 24 * time.Hour

// finish makes the checks of a complete log. The replicas have been closed.
func (m *model[M]) finish() {
	n := len(m.log)
	m.requireDeterminism(n, 1)
	empty, now := m.replay(0), m.replay(n)
	if d, ok := any(now.machine).(althing.Digester); ok && m.diff(empty.machine, now.machine) != "" &&
		bytes.Equal(slices.Clone(d.Digest()), any(empty.machine).(althing.Digester).Digest()) {
		violate(StableDigest, "after %d commands, the machine has another state than an empty one, but its digest", n)
	}
	m.close(empty)
	_, closes := any(now.machine).(io.Closer)
	if closes { // Its goroutines might tick through all those years, so only the results are compared.
		m.close(now)
	}
	time.Sleep(future)
	if later := m.replay(n); !closes && m.diff(now.machine, later.machine) != "" {
		violate(Determinism, "the same %d commands give another state in the year %d. %s\n%s", n, time.Now().Year(),
			determinismHint, m.diff(now.machine, later.machine))
	}
}

var hints = map[Property]string{
	Determinism: determinismHint,
	RoundTrip: "Snapshot must write everything that Apply uses, and change nothing. What Freeze captures must not " +
		"change later. If the difference is a cache, set Spec.View.",
	CleanRestore: "Restore must first clear the machine: decoding into a map or a struct keeps what the snapshot " +
		"lacks.",
	Recovery: "Recover must discard exactly the changes since the last Checkpoint.",
}

// compare checks a machine against one that has only applied commands. If Apply is deterministic, a difference violates
// the suspected property.
func (m *model[M]) compare(want, got *instance[M], suspect Property, what string) {
	if diff := m.diff(want.machine, got.machine); diff != "" {
		m.requireDeterminism(want.commands, replays)
		violate(suspect, "%s differs (+) from a machine that has applied only the first %d commands (-). %s\n%s", what,
			want.commands, hints[suspect], diff)
	}
	if d, ok := any(want.machine).(althing.Digester); ok {
		if !bytes.Equal(slices.Clone(d.Digest()), any(got.machine).(althing.Digester).Digest()) {
			violate(StableDigest, "%s has the right state after %d commands, but another digest than an equal "+
				"machine. Digest must not depend on the iteration order of a map, or on anything outside Spec.View",
				what, want.commands)
		}
	}
	if m.spec.Invariant != nil {
		if err := m.spec.Invariant(got.machine); err != nil {
			violate(Invariant, "%s, after %d commands: %v", what, want.commands, err)
		}
	}
}

// checkSnapshot restores a snapshot in an empty machine, and in machines that have an earlier and a later state.
func (m *model[M]) checkSnapshot(snapshot []byte) {
	var want *instance[M]
	for i, prior := range []int{0, len(m.log) / 2, len(m.log)} {
		got := m.replay(prior)
		dir := make(memoryDir)
		must(rsm.Create(rsm.Options{Dir: dir}, nil))
		store, err := rsm.Open(rsm.Options{Machine: struct{ rsm.Machine }{got.machine}, Dir: dir})
		must(err)
		_, err = store.Stage(bytes.NewReader(snapshot))
		must(err)
		must(store.Load())
		if i == 0 {
			want = m.replay(int(store.Summary().Commands))
			m.compare(want, got, RoundTrip, "an empty machine that has restored a snapshot")
		} else {
			m.compare(want, got, CleanRestore, fmt.Sprintf("a machine that has applied %d commands and then restored "+
				"a snapshot", prior))
		}
		m.close(got)
	}
	m.close(want)
}
