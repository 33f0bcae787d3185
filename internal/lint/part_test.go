package lint

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"althing/internal/campaign"
)

// part is the result of the mutants that -part names.
var part = campaign.Result{Counts: map[string]uint64{}}

func TestMain(m *testing.M) {
	flag.Func("part", "try only the I-th of N parts of the mutants: I/N", func(text string) error {
		return part.Part.UnmarshalText([]byte(text))
	})
	if m.Run() != 0 && len(part.Failures) == 0 {
		part.Stopped = "an error outside the mutants"
	}
	part.Work = fmt.Sprintf("mutants %q, tests %s", *onlyMutant, flag.Lookup("test.run").Value)
	part.Print(os.Stdout)
}

// runCounted runs the test of a mutant, or of the code without one, and notes its outcome in the result of the part.
func runCounted(t *testing.T, name string, test func(*testing.T)) {
	if !t.Run(name, test) {
		part.Failures = append(part.Failures, fmt.Sprintf("%s/%s; see the log of part %v", t.Name(), name, part.Part))
	} else if !strings.HasPrefix(name, "none/") {
		part.Counts[t.Name()]++
	}
}
