package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/sim"
)

// totals sum up runs.
type totals struct {
	seeds, done, open, entries, undone int
	accused, dropped, unchecked        int
	events, elections                  uint64
	virtual                            time.Duration
	faults, repairs                    map[string]int
}

func (t *totals) add(r *sim.Result) {
	t.seeds++
	t.done += r.Done
	t.open += r.Open
	t.entries += r.Entries
	t.undone += r.Undone
	t.dropped += r.Dropped
	t.accused += r.Accused
	if r.Unchecked {
		t.unchecked++
	}
	t.events += r.Events
	t.elections += r.Elections
	t.virtual += r.Virtual
	if t.faults == nil {
		t.faults, t.repairs = make(map[string]int), make(map[string]int)
	}
	for k, n := range r.Faults {
		t.faults[k] += n
	}
	for k, n := range r.Repairs {
		t.repairs[k] += n
	}
}

func (t *totals) print(to *terminal.Output, name string, took time.Duration) {
	seeds := "1 seed"
	if t.seeds != 1 {
		seeds = fmt.Sprintf("%d seeds", t.seeds)
	}
	fmt.Fprintf(to.Out, "%s: %s, %v of virtual time in %v\n", name, seeds,
		t.virtual.Round(time.Millisecond), took.Round(time.Millisecond))
	fmt.Fprintf(to.Out, "  events         %d, %.0f per second\n", t.events, float64(t.events)/max(took.Seconds(), 1e-9))
	fmt.Fprintf(to.Out, "  elections      %d\n  committed      %d entries\n", t.elections, t.entries)
	if t.undone > 0 {
		fmt.Fprintf(to.Out, "  undone         %d entries, replaced in a later epoch\n", t.undone)
	}
	if t.unchecked > 0 {
		fmt.Fprintf(to.Out, "  not checked    linearizability of some or all keys in %s with undone commits\n",
			count(t.unchecked, "seed"))
	}
	if t.dropped > 0 {
		fmt.Fprintf(to.Out, "  lost           %d writes, to later ones whose clients had not seen them\n", t.dropped)
	}
	fmt.Fprintf(to.Out, "  operations     %d answered, %d unanswered\n", t.done, t.open)
	printCounts(to, "faults", t.faults)
	printCounts(to, "repairs", t.repairs)
	if n := t.faults["liar"]; n > 0 {
		fmt.Fprintf(to.Out, "  proofs         that %d of %d Byzantine replicas equivocated\n", t.accused, n)
	}
}

// printCounts prints a line of counts, unless there are none.
func printCounts(to *terminal.Output, label string, counts map[string]int) {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s %d", k, counts[k]))
	}
	if len(parts) > 0 {
		fmt.Fprintf(to.Out, "  %-14s %s\n", label, strings.Join(parts, ", "))
	}
}
