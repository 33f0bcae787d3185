package archive

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ErrNotRestorable says that the repository does not have the requested point, or has it in several histories.
var ErrNotRestorable = errors.New("cannot restore")

// A Goal selects a point. At most one of Revision and Time is set; without either, it is the latest point.
type Goal struct {
	Revision   int64
	Time       time.Time
	Generation string // a number or a name; "": the one that has the point
}

func (g Goal) String() string {
	switch {
	case g.Revision != 0:
		return fmt.Sprintf("revision %d", g.Revision)
	case !g.Time.IsZero():
		return "the time " + g.Time.UTC().Format(time.RFC3339Nano)
	}
	return "the latest point"
}

func (g Goal) latest() bool { return g.Revision == 0 && g.Time.IsZero() }

// locate returns -1, 0 or 1 if the goal is before, in or after a span.
func (g Goal) locate(s *Span) int {
	switch {
	case g.Revision != 0 && g.Revision < s.First.Revision, !g.Time.IsZero() && g.Time.Before(s.First.Time()):
		return -1
	case g.latest(), g.Revision > s.Last.Revision, g.Time.After(s.Last.Time().Add(time.Millisecond)): // See formatTime.
		return 1
	}
	return 0
}

// A place is a span with its generation.
type place struct {
	*Generation
	Span
}

// find returns the span that has a goal.
func (c *Catalog) find(goal Goal) (place, error) {
	generations, err := c.selected(goal.Generation)
	if err != nil {
		return place{}, fmt.Errorf("%w: %w", ErrNotRestorable, err)
	}
	var all []place
	for _, g := range generations {
		for _, s := range g.Spans() {
			all = append(all, place{g, s})
		}
	}
	var p place
	switch {
	case len(all) == 0:
		err = errors.New("there is no base backup" + problemsOf(generations))
	case goal.latest():
		p, err = findLatest(all, generations)
	default:
		p, err = findPoint(all, generations, goal)
	}
	if err != nil {
		return p, fmt.Errorf("%w %v: %w", ErrNotRestorable, goal, err)
	}
	return p, nil
}

func (c *Catalog) selected(generation string) ([]*Generation, error) {
	if len(c.Generations) == 0 {
		return nil, fmt.Errorf("%s has no backup", c.Store)
	}
	if generation == "" {
		return c.Generations, nil
	}
	number, _ := strconv.Atoi(generation) // No generation has the number 0.
	all := slices.DeleteFunc(slices.Clone(c.Generations), func(g *Generation) bool {
		return g.Name != generation && g.Number != number
	})
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no generation %s: althing backup list shows them", generation)
	}
	return all, nil
}

// findLatest refuses to pass over anything that is later, or more advanced, than its result.
func findLatest(all []place, generations []*Generation) (place, error) {
	p := all[len(all)-1]
	from := slices.Index(generations, p.Generation)
	hadBase := func(g *Generation) bool { return g.Head.Base != "" }
	if !p.reaches(p.Generation) || slices.ContainsFunc(generations[from+1:], hadBase) {
		return p, fmt.Errorf("the backup is incomplete%s\nThe last restorable point is %v: restore it with %s",
			problemsOf(generations[from:]), p.Last, p.flags(p.Last))
	}
	for _, other := range slices.Backward(all) {
		if other.Generation != p.Generation && !p.supersedes(other, all) {
			return p, fmt.Errorf("generation %d is the latest and ends at %v, but it does not continue generation "+
				"%d, which ends at %v: choose one with --generation", p.Number, p.Last, other.Number,
				other.Last)
		}
	}
	return p, nil
}

// supersedes reports whether an earlier place is of no interest to whoever asks for the latest point. That is not so
// if p's cluster came back empty, whatever its ID and revisions, or if it is a drill beside a running cluster.
func (p place) supersedes(earlier place, all []place) bool {
	switch {
	case earlier.Last.Revision > p.Last.Revision:
		return false
	case earlier.Cluster == p.Cluster:
		return p.continues(earlier, all)
	}
	return p.Head.Restored && earlier.lastWritten().Before(p.Head.Since)
}

// flags returns the flags that select a point. A revision does so even if a clock was wrong.
func (g *Generation) flags(p Position) string {
	if g.Continuous() {
		return fmt.Sprintf("--generation=%s --to-revision=%d", g.Name, p.Revision)
	}
	return fmt.Sprintf("--generation=%s --to-time=%s", g.Name, p.Time().Format(time.RFC3339Nano))
}

// continues reports whether an earlier place has the same history.
func (p place) continues(earlier place, all []place) bool {
	return p.Cluster == earlier.Cluster && !slices.ContainsFunc(all, func(x place) bool {
		return x.Cluster == p.Cluster && x.Number > earlier.Number && x.Number <= p.Number &&
			x.Head.Reason == ReasonDiverged
	})
}

func findPoint(all []place, generations []*Generation, goal Goal) (place, error) {
	if protocol := all[0].Head.Protocol; goal.Revision != 0 {
		if all = slices.DeleteFunc(all, func(p place) bool { return !p.Continuous() }); len(all) == 0 {
			return place{}, fmt.Errorf("%s has only full backups: choose one with --to-time", protocol)
		}
	}
	found := slices.DeleteFunc(slices.Clone(all), func(p place) bool { return goal.locate(&p.Span) != 0 })
	before := -1
	for i, p := range all {
		if goal.locate(&p.Span) > 0 && (before < 0 || p.Last.Nanos >= all[before].Last.Nanos) {
			before = i
		}
	}
	if len(found) == 0 && before >= 0 && !all[before].Continuous() { // The last full backup before the time.
		found = all[before : before+1]
	}
	if len(found) == 0 {
		var text string
		if before >= 0 {
			text += fmt.Sprintf("\nThe last restorable point before it is %v.", all[before].Last)
		}
		if i := slices.IndexFunc(all, func(p place) bool { return goal.locate(&p.Span) < 0 }); i >= 0 {
			text += fmt.Sprintf("\nThe first restorable point after it is %v.", all[i].First)
		}
		return place{}, fmt.Errorf("the backup does not cover it%s%s", problemsOf(generations), text)
	}
	p := found[len(found)-1]
	for _, other := range found {
		if !p.continues(other, all) {
			return p, fmt.Errorf("it is in generations %s and %s, which have different histories: choose one with "+
				"--generation", other.Name, p.Name)
		}
	}
	return p, nil
}

// maxListedProblems keeps an error readable. althing backup list shows all.
const maxListedProblems = 5

func problemsOf(generations []*Generation) string {
	var all []string
	for _, g := range generations {
		all = append(all, g.Problems()...)
	}
	if len(all) == 0 {
		return ""
	}
	if n := len(all) - maxListedProblems; n > 0 {
		all = append([]string{fmt.Sprintf("%d earlier problems", n)}, all[n:]...)
	}
	return "\n  " + strings.Join(all, "\n  ")
}
