package main

import (
	"context"
	"fmt"
	"testing"

	"althing/lab"
)

func TestFixPasses(t *testing.T) { lab.Check(t, fixed) }

func TestSimulatorFindsTheFlaw(t *testing.T) {
	r, err := lab.Simulate(t.Context(), flawed, lab.SimOptions{})
	if err != nil || r.Verdict != lab.Violated || r.Violation.Name != "Durability" {
		t.Errorf("got %v, %v", r, err)
	}
}

func Example_counterexample() {
	r, err := lab.Explore(context.Background(), flawed, lab.ExploreOptions{Workers: 1})
	if err != nil {
		panic(err)
	}
	fmt.Println(r)
	// Output:
	// flawed: explored 5 states; bounds: timeouts=3 crashes=1 duplicates=1
	// VIOLATED Durability: entry 1 is committed, but the backup's log ends at 0
	//    1. start 1                               1: primary{}
	//    2. start 2                               2: backup{}
	//    3. timer at 1: wake{}                    1: primary{committed=1}
}
