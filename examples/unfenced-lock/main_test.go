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
	if err != nil || r.Verdict != lab.Violated || r.Violation.Name != "NoStaleWrite" {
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
	// flawed: explored 2429 states; bounds: timeouts=2 crashes=1 duplicates=0
	// VIOLATED NoStaleWrite: the file was written under the grants [2 1], in that order
	//    1. start 1                               1: lock{}
	//    2. start 2                               2: storage{}
	//    3. start 3                               3: client{}
	//    4. start 4                               4: client{}
	//    5. 3→1 acquire{}                         1: lock{taken token=1}
	//    6. sync the disk of 1
	//    7. 1→3 grant{token=1}
	//    8. timer at 1: expire{}                  1: lock{token=1}
	//    9. 4→1 acquire{}                         1: lock{taken token=2}
	//   10. sync the disk of 1
	//   11. 1→4 grant{token=2}
	//   12. 4→2 write{token=2}                    2: storage{writes=[2]}
	//   13. 3→2 write{token=1}                    2: storage{writes=[2 1]}
}
