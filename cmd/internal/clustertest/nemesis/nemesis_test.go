package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
)

// parse returns a test whose node 0 is auxiliary, and whose nodes 1 to 5 are n1 to n5.
func parse(t *testing.T, seed uint64, faults string) *testfile.Test {
	t.Helper()
	test, err := testfile.Parse([]byte(`{nodes: [{name: aux, auxiliary: true, run: x}, {count: 5, run: x}],
		client: {type: etcd}, workload: {type: set}, duration: 5m, faults: [`+faults+`]}`),
		testfile.Overrides{Seed: seed})
	if err != nil {
		t.Fatal(err)
	}
	return test
}

func TestPartitionShapes(t *testing.T) {
	for fault, want := range map[string][]string{ // the receivers that each node cannot reach
		"type: partition":                   {"1 02345 1 1 1 1"},
		"type: partition, shape: majority":  {"12 0345 0345 12 12 12"},
		"type: partition, shape: bridge":    {"- 34 34 12 12 -"},
		"type: partition, shape: one-way":   {"- 02345 - - - -", "1 - 1 1 1 1"},
		"type: partition, target: minority": {"12 02345 01345 12 12 12"},
	} {
		test, seen := parse(t, 1, "{"+fault+"}"), map[string]bool{}
		for seed := range uint64(20) {
			all, _ := drops(&test.Faults[0], test.Hosts(), []int{1, 2, 3, 4, 5}, rand.New(rand.NewPCG(seed, 0)))
			rows := slices.Repeat([]string{"-"}, 6)
			for _, d := range all {
				rows[d.From] = strings.TrimPrefix(rows[d.From], "-") + fmt.Sprint(d.To)
			}
			got := strings.Join(rows, " ")
			if seen[got] = true; !slices.Contains(want, got) {
				t.Fatalf("%s: got %s, want %q", fault, got, want)
			}
		}
		if len(seen) != len(want) {
			t.Errorf("%s: got only %v", fault, seen)
		}
	}
}

// A fake has the state that faults change, and a log of the harm.
type fake struct {
	test    *testfile.Test
	mu      sync.Mutex
	harmed  map[int]bool
	dropped bool
	log     []string
}

func (f *fake) set(node int, what string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.harmed[node] = what != ""; what != "" {
		f.log = append(f.log, fmt.Sprint(what, " ", node))
	}
}

func (f *fake) Hosts() []testfile.Host { return f.test.Hosts() }
func (f *fake) Kill(node int)          { f.set(node, "kill") }
func (f *fake) Pause(node int)         { f.set(node, "pause") }
func (f *fake) Resume(node int)        { f.set(node, "") }

func (f *fake) Start(node int) {
	if slices.Contains(f.log, fmt.Sprint("kill ", node)) {
		f.set(node, "")
	}
}

func (f *fake) Drop(all []sandbox.Drop) error {
	f.dropped = len(all) > 0
	return nil
}

func (f *fake) Wipe(_ context.Context, node int, _ string) (string, error) {
	f.set(node, "wipe")
	return "", nil
}

func (f *fake) Corrupt(int, string, *rand.Rand) (string, error) { return "", fmt.Errorf("no file") }

func (f *fake) Exec(_ context.Context, node, _ int, undo bool) error {
	f.set(node, map[bool]string{false: "command"}[undo])
	return nil
}

func run(t *testing.T, test *testfile.Test, primary int) (f *fake, done []Injection, problems int) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		f = &fake{test: test, harmed: map[int]bool{}}
		n := Nemesis{Test: test, Cluster: f, Now: func() time.Duration { return time.Since(began) },
			IsPrimary: func(_ context.Context, node int) bool { return node == primary },
			Problem:   func(int, bool, error) { problems++ },
			Announce: func(in *Injection, start bool) {
				harmed := f.dropped
				for _, is := range f.harmed {
					harmed = harmed || is
				}
				if harmed != start {
					t.Errorf("%+v, start %v: harmed %v, dropped %v", in, start, f.harmed, f.dropped)
				}
			}}
		done = n.Run(t.Context())
	})
	return f, done, problems
}

func TestASeedFixesTheFaultsAndAllAreHealed(t *testing.T) {
	const faults = `{type: kill, target: majority}, {type: pause}, {type: partition, shape: bridge}, {type: loss},
		{type: wipe, target: all}, {type: command, run: x}`
	f, first, problems := run(t, parse(t, 7, faults), 0)
	_, again, _ := run(t, parse(t, 7, faults), 0)
	_, other, _ := run(t, parse(t, 8, faults), 0)
	if fmt.Sprint(first) != fmt.Sprint(again) || fmt.Sprint(first) == fmt.Sprint(other) || problems > 0 {
		t.Errorf("%d problems; the runs are\n%v\n%v\n%v", problems, first, again, other)
	}
	for fault := range 6 {
		if !slices.ContainsFunc(first[:6], func(in Injection) bool { return in.Fault == fault }) {
			t.Errorf("the first round lacks fault %d: %v", fault, first)
		}
	}
	if last := first[len(first)-1]; last.End > 5*time.Minute-5*time.Second {
		t.Errorf("no calm follows %+v", last)
	}
	if slices.ContainsFunc(f.log, func(entry string) bool { return strings.HasSuffix(entry, " 0") }) {
		t.Errorf("the auxiliary node was hit: %q", f.log)
	}
}

func TestAiming(t *testing.T) {
	for fault, want := range map[string]string{"target: primary": "kill 4", "target: n2": "kill 2"} {
		if f, _, _ := run(t, parse(t, 1, "{type: kill, "+fault+"}"), 4); !slices.Equal(slices.Compact(f.log),
			[]string{want}) {
			t.Errorf("%s: got %q", fault, f.log)
		}
	}
}

func TestSecondaryIsNeverThePrimary(t *testing.T) {
	if f, _, _ := run(t, parse(t, 1, "{type: kill, target: secondary}"), 4); len(f.log) < 10 ||
		slices.Contains(f.log, "kill 4") {
		t.Errorf("got %q", f.log)
	}
}

func TestFaultsThatFailAreNotCounted(t *testing.T) {
	for _, fault := range []string{"{type: kill, target: primary}", "{type: corrupt}"} {
		f, done, problems := run(t, parse(t, 1, fault), -1)
		counted := slices.ContainsFunc(done, func(in Injection) bool { return in.Fault >= 0 })
		if counted || (len(done) > 0) != (len(f.log) > 0) || problems == 0 ||
			strings.Contains(fmt.Sprint(f.harmed), "true") {
			t.Errorf("%s: %v, %d problems, harmed %v", fault, done, problems, f.harmed)
		}
	}
}
