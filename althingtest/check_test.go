package althingtest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A board is a set of tasks with one planted mistake, or none.
type board struct {
	Tasks   map[string]int64
	Taken   int
	mistake string
}

func newBoard(mistake string) *board { return &board{Tasks: map[string]int64{}, mistake: mistake} }

func (b *board) Apply(cmd []byte) []byte {
	if b.mistake == "modifies its command" && len(cmd) > 0 {
		defer clear(cmd)
	}
	if task, ok := strings.CutPrefix(string(cmd), "add "); ok {
		switch b.Tasks[task]++; b.mistake {
		case "time.Now":
			b.Tasks[task] = time.Now().UnixNano()
		case "the date":
			b.Tasks[task] = int64(time.Now().YearDay())
		case "a deadline":
			if time.Now().Year() > 2030 {
				delete(b.Tasks, task)
			}
		case "panic":
			_ = make([]int, 2)[b.Tasks[task]]
		}
		return nil
	}
	tasks := slices.Collect(maps.Keys(b.Tasks))
	if len(tasks) == 0 {
		return nil
	}
	if b.mistake != "map order" {
		slices.Sort(tasks)
	}
	delete(b.Tasks, tasks[0])
	b.Taken++
	return []byte(tasks[0])
}

func (b *board) Snapshot(w io.Writer) error {
	saved := *b
	if b.mistake == "missing field" {
		saved.Taken = 0
	}
	return json.NewEncoder(w).Encode(saved)
}

func (b *board) Restore(r io.Reader) error {
	if b.mistake != "keeps old state" {
		clear(b.Tasks)
	}
	return json.NewDecoder(r).Decode(b)
}

func (b *board) Digest() []byte {
	if b.mistake == "digest in map order" {
		return fmt.Append(nil, slices.Collect(maps.Keys(b.Tasks)))
	}
	if b.mistake == "constant digest" {
		return nil
	}
	sum := sha256.Sum256(fmt.Append(nil, b.Tasks, b.Taken))
	return sum[:]
}

func (b *board) Freeze() (func(io.Writer) error, func(), error) {
	frozen := *b
	if b.mistake != "shallow freeze" {
		frozen.Tasks = maps.Clone(b.Tasks)
	}
	return func(w io.Writer) error {
		if b.mistake == "freezes once" {
			defer clear(frozen.Tasks)
		}
		return frozen.Snapshot(w)
	}, nil, nil
}

func boardCommand(r *rand.Rand) []byte {
	if r.IntN(3) == 0 {
		return []byte("take")
	}
	return fmt.Append(nil, "add ", r.IntN(5))
}

func boardSpec(mistake string) Spec[*board] {
	return Spec[*board]{New: func() *board { return newBoard(mistake) }, Command: boardCommand}
}

func TestCorrectMachinePasses(t *testing.T) {
	t.Parallel()
	for _, replicas := range []int{1, 3, 5} {
		spec := boardSpec("")
		spec.Replicas, spec.Runs = replicas, 5
		Check(t, spec)
	}
}

func TestPlantedMistakes(t *testing.T) {
	t.Parallel()
	for mistake, want := range map[string]Property{
		"map order": Determinism, "time.Now": Determinism, "the date": Determinism, "modifies its command": Determinism,
		"missing field": RoundTrip, "shallow freeze": RoundTrip, "keeps old state": CleanRestore,
		"digest in map order": StableDigest, "panic": NoFailure, "a deadline": Determinism,
		"constant digest": StableDigest, "freezes once": RoundTrip,
	} {
		f := Find(t, boardSpec(mistake))
		if f == nil || f.Property != want || len(f.Steps) > 10 || !strings.Contains(f.Error(), "Seed: 1,") {
			t.Errorf("%s: got %v; want a short run of seed 1 that violates %q", mistake, f, want)
		}
	}
}

func TestSharedMachine(t *testing.T) {
	only := newBoard("")
	if f := Find(t, Spec[*board]{New: func() *board { return only }, Command: boardCommand}); f == nil {
		t.Error("one machine was compared with itself")
	}
}

// A View that hides a field leaves the mistake to show in the results.
func TestHiddenState(t *testing.T) {
	t.Parallel()
	f := Find(t, Spec[*ticket]{New: func() *ticket { return new(ticket) }, Command: boardCommand,
		View: func(*ticket) any { return nil }})
	if f == nil || f.Property != RoundTrip {
		t.Errorf("got %v", f)
	}
}

type ticket struct{ next byte }

func (k *ticket) Apply([]byte) []byte    { k.next++; return []byte{k.next} }
func (*ticket) Snapshot(io.Writer) error { return nil }
func (*ticket) Restore(io.Reader) error  { return nil }

func TestInvariantShrinksToItsCause(t *testing.T) {
	t.Parallel()
	spec := boardSpec("")
	spec.Invariant = func(b *board) error {
		if b.Tasks["3"] > 1 {
			return errors.New("task 3 is there twice")
		}
		return nil
	}
	f, again := Find(t, spec), Find(t, spec)
	if f == nil || f.Property != Invariant || len(f.Steps) != 2 || !strings.Contains(f.Steps[1], `Do("add 3")`) {
		t.Fatalf("got %v", f)
	}
	if f.Error() != again.Error() {
		t.Errorf("the same seed gave another run: %v", again)
	}
}

// A diskBoard keeps its checkpoints in a file.
type diskBoard struct {
	*board
	file string
	mark []byte
}

type diskState struct {
	Board *board
	Mark  []byte
}

func (d *diskBoard) Checkpoint(mark []byte) error {
	d.mark = bytes.Clone(mark)
	b, err := json.Marshal(diskState{d.board, mark})
	return errors.Join(err, os.WriteFile(d.file, b, 0o600))
}

func (d *diskBoard) Recover() ([]byte, error) {
	b, err := os.ReadFile(d.file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	state := diskState{Board: d.board}
	err = errors.Join(err, json.Unmarshal(b, &state))
	d.mark = state.Mark
	return state.Mark, err
}

func (d *diskBoard) Close() error {
	if d.mistake == "writes through" {
		return d.Checkpoint(d.mark)
	}
	return nil
}

func TestPersistentMachine(t *testing.T) {
	t.Parallel()
	spec := func(mistake string) Spec[*diskBoard] {
		return Spec[*diskBoard]{Command: boardCommand, Runs: 3, View: func(d *diskBoard) any { return d.board },
			Open: func(dir string) (*diskBoard, error) {
				return &diskBoard{board: newBoard(mistake), file: filepath.Join(dir, "board")}, nil
			}}
	}
	Check(t, spec(""))
	if f := Find(t, spec("writes through")); f == nil || f.Property != Recovery {
		t.Errorf("got %v", f)
	}
}

// A run that commits nothing, or meets no fault, would pass any machine.
func TestRunsReachTheirFaults(t *testing.T) {
	t.Parallel()
	spec := boardSpec("")
	spec.Replicas = defaultReplicas
	var commands, duplicates, transfers, restarts, reads int
	const runs = 5
	for seed := range uint64(runs) {
		var s *simulation[*board]
		steps := generate(seed, defaultSteps, defaultReplicas, boardCommand)
		if v := simulate(t, &spec, steps, func(made *simulation[*board]) { s = made }); v != nil {
			t.Fatal(v)
		}
		commands, duplicates = commands+len(s.model.log), duplicates+s.clients.duplicates
		transfers, restarts = transfers+s.stats.transfers, restarts+s.stats.restarts
		for _, op := range s.clients.operations {
			if op.kind == stepRead && op.done {
				reads++
			}
		}
	}
	if commands < 30*runs || min(duplicates, transfers, restarts, reads) < runs {
		t.Errorf("%d commands, %d duplicates, %d transfers, %d restarts and %d reads in %d runs", commands,
			duplicates, transfers, restarts, reads, runs)
	}
}

func TestClientsDetectViolations(t *testing.T) {
	t.Parallel()
	spec := boardSpec("")
	spec.Replicas = defaultReplicas
	steps := generate(1, 5*defaultSteps, defaultReplicas, boardCommand)
	for want, sabotage := range map[Property]func(*simulation[*board]){
		ExactlyOnce: func(s *simulation[*board]) { s.clients.sessionless = true },
		Linearizability: func(s *simulation[*board]) { // Reads are answered locally.
			var answer func()
			answer = func() {
				for _, op := range s.clients.operations {
					op.readIndex = 1
				}
				s.schedule(maxDelay, answer)
			}
			answer()
		},
	} {
		if v := simulate(t, &spec, steps, sabotage); v == nil || v.property != want {
			t.Errorf("got %v, want %q", v, want)
		}
	}
}
