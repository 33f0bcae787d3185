package oraclesim

import (
	"cmp"
	"flag"
	"reflect"
	"testing"

	"althing/internal/parallel"
	"althing/internal/testsuite"
	"althing/protocol/ocr"
)

var seeds = flag.Int("seeds", 0, "how many seeds TestSeeds runs; 0: 300, or 60 with -short")

func seeded(o Options) func(int) Result {
	return func(seed int) Result {
		o := o
		o.Seed = uint64(seed)
		r, _ := Run(o)
		return r
	}
}

func TestSeeds(t *testing.T) {
	faults, deviations := map[string]bool{}, map[ocr.DeviationKind]bool{}
	parallel.InOrder(cmp.Or(*seeds, testsuite.Size(60, 300)), seeded(Options{}), func(r Result) bool {
		for name := range r.Faults {
			faults[name] = true
		}
		for kind := range r.Deviations {
			deviations[kind] = true
		}
		if r.Violation != nil {
			t.Errorf("althing sim oracle --seed %d: %v", r.Seed, r.Violation)
		}
		return r.Violation == nil
	})
	if !t.Failed() && (len(faults) != 9 || len(deviations) != 10) {
		t.Errorf("not all kinds happened: %v, %v", faults, deviations)
	}
}

// TestWithoutLiars: liars call each feed due, and so hide from TestSeeds an operator that lacks a report.
func TestWithoutLiars(t *testing.T) {
	parallel.InOrder(60, seeded(Options{Liars: new(0)}), func(r Result) bool {
		if r.Violation != nil {
			t.Errorf("althing sim oracle --liars 0 --seed %d: %v", r.Seed, r.Violation)
		}
		return r.Violation == nil
	})
}

// TestOneLiarTooMany shows that the checks can fail, and that the bounds are tight.
func TestOneLiarTooMany(t *testing.T) {
	for _, o := range []Options{{Operators: 4, Liars: new(2)}, {Sources: 4, LyingSources: new(2)}} {
		found := false
		parallel.InOrder(100, seeded(o), func(r Result) bool {
			found = r.Violation != nil && r.Violation.Name == "SourceRange"
			return !found
		})
		if !found {
			t.Errorf("%+v: no report was wrong", o)
		}
	}
}

func TestSizes(t *testing.T) {
	for _, n := range []int{1, 2, 3, 31} {
		if r := seeded(Options{Operators: n, Sources: n, Rounds: 3})(n); r.Violation != nil || r.Reports == 0 {
			t.Errorf("%d operators: %d reports, %v", n, r.Reports, r.Violation)
		}
	}
}

func TestSeedRepeats(t *testing.T) {
	run := seeded(Options{})
	if a, b := run(7), run(7); !reflect.DeepEqual(a, b) || a.Digest == run(8).Digest {
		t.Errorf("%+v\n%+v", a, b)
	}
}
