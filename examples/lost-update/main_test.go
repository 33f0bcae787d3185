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
	if err != nil || r.Verdict != lab.Violated || r.Violation.Name != "NoLostUpdate" {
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
	// flawed: explored 2411 states; bounds: timeouts=3 crashes=1 duplicates=1
	// VIOLATED NoLostUpdate: 2 increments were acknowledged, but the counter is 1
	//    1. start 1                               1: store{}
	//    2. start 2                               2: client{}
	//    3. start 3                               3: client{}
	//    4. 2→1 read{}
	//    5. 3→1 read{}
	//    6. 1→2 value{}
	//    7. 1→3 value{}
	//    8. 2→1 write{new=1}                      1: store{counter=1}
	//    9. 3→1 write{new=1}
	//   10. sync the disk of 1
	//   11. 1→2 written{}                         2: client{done}
	//   12. 1→3 written{}                         3: client{done}
}
