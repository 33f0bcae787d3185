package soak

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/internal/campaign"
	"althing/server/capability"
	"althing/sim/wholecluster"
)

// A fakeRunner takes a CPU-second for each seed, and records them.
type fakeRunner struct {
	ran   []uint64
	fails func(seed uint64) bool
}

func (f *fakeRunner) run(_ context.Context, row string, seed uint64) (Outcome, error) {
	f.ran = append(f.ran, seed)
	o := Outcome{Row: row, Seed: seed, CPU: time.Second}
	o.Reached = map[string]int{"common": 1, "rare": int(seed / 7)}
	if f.fails != nil && f.fails(seed) {
		o.Failures = []string{"a write is lost"}
	}
	return o, nil
}

func (f *fakeRunner) campaign(cpu time.Duration) *Campaign {
	return &Campaign{Modes: []wholecluster.Mode{{Name: "m", Rows: []string{"a", "b"}}}, CPU: cpu, MaxFailures: 5,
		Runner: f.run, Workers: 1, Progress: io.Discard}
}

func TestResumeRepeatsOnlyFailedSeeds(t *testing.T) {
	dir := t.TempDir()
	run := func(f *fakeRunner, code string, cpu time.Duration, want ...uint64) error {
		binary, c := filepath.Join(dir, "binary"), f.campaign(cpu)
		err := os.WriteFile(binary, []byte(code), 0o600)
		if err == nil {
			c.Journal, err = OpenJournal(dir, binary)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer c.Journal.Close()
		if _, err = c.Run(t.Context()); !slices.Equal(f.ran, want) {
			t.Errorf("ran %v, want %v", f.ran, want)
		}
		return err
	}
	err := run(&fakeRunner{fails: func(seed uint64) bool { return seed == 1 }}, "old", 3*time.Second, 0, 1, 2)
	if err == nil || !strings.Contains(err.Error(), "MODES=b SEED=1") {
		t.Errorf("the failure is reported as %v", err)
	}
	if err := run(new(fakeRunner), "old", 5*time.Second, 1, 3, 4); err != nil {
		t.Error(err)
	}
	if err := run(new(fakeRunner), "new", 2*time.Second, 0, 1); err != nil {
		t.Error(err)
	}
}

func TestPartsAreDisjointAndRunEveryRow(t *testing.T) {
	for number, want := range map[int][]uint64{1: {0, 1, 4, 5}, 2: {2, 3, 6, 7}} {
		f := new(fakeRunner)
		c := f.campaign(4 * time.Second)
		c.Part = campaign.Part{Number: number, Of: 2}
		if _, err := c.Run(t.Context()); err != nil || !slices.Equal(f.ran, want) {
			t.Errorf("part %d ran %v, want %v: %v", number, f.ran, want, err)
		}
	}
}

func TestUnreachedEventFails(t *testing.T) {
	for cpu, fails := range map[time.Duration]bool{7 * time.Second: true, 8 * time.Second: false} {
		c := new(fakeRunner).campaign(cpu)
		c.RequireReach = true
		if _, err := c.Run(t.Context()); (err != nil) != fails || fails && !strings.Contains(err.Error(), "rare") {
			t.Errorf("%v: %v", cpu, err)
		}
	}
}

func TestInterruptionIsNoVerdict(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	c := new(fakeRunner).campaign(time.Minute)
	c.RequireReach, c.Modes[0].Required = true, []string{"rare"}
	c.Runner = func(ctx context.Context, _ string, _ uint64) (Outcome, error) {
		interrupt()
		return Outcome{}, ctx.Err()
	}
	if _, err := c.Run(ctx); err == nil || err.Error() != "interrupted: the same command resumes the campaign" {
		t.Errorf("an interrupted campaign ends with: %v", err)
	}
}

func TestRetryStopsAtTheFailure(t *testing.T) {
	f := new(fakeRunner)
	f.fails = func(uint64) bool { return len(f.ran) == 3 }
	if err := Retry(t.Context(), f.run, "a", 9, 10, io.Discard); err == nil || len(f.ran) != 3 {
		t.Errorf("%d tries: %v", len(f.ran), err)
	}
}

func TestEveryRowOfTheMatrixIsSimulated(t *testing.T) {
	for _, row := range capability.Modes {
		if _, err := wholecluster.Find(row.Name); err != nil {
			t.Error(err)
		}
	}
}
