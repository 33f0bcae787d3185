package campaign

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime/debug"
	"slices"
)

// A Result is what one part found.
type Result struct {
	Work   string            `json:"work"`  // all settings that decide what is done; the same in all parts
	Build  string            `json:"build"` // the version of the program
	Part   Part              `json:"part"`
	Counts map[string]uint64 `json:"counts"`
	// Failures each say what is broken, and how to see it again.
	Failures []string `json:"failures,omitempty"`
	// Stopped says why the part ended early without a failure.
	Stopped string `json:"stopped,omitempty"`
}

// marker precedes a result in a log, and has the version of its format.
const marker = "althing-part-1 "

// maxFailures bounds those in one result, so that its line is one that collectors of logs pass on whole.
const maxFailures = 20

// Print writes the line of a result, if its work is divided.
func (r Result) Print(w io.Writer) {
	if !r.Part.Divided() {
		return
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		r.Build = info.Main.Version
	}
	if more := len(r.Failures) - maxFailures; more > 0 {
		r.Failures = append(r.Failures[:maxFailures:maxFailures],
			fmt.Sprintf("%d more in the log of part %v", more, r.Part))
	}
	line, _ := json.Marshal(r) // it has only texts and numbers
	fmt.Fprintf(w, "%s%s\n", marker, line)
}

// Read returns the results in a log. Anything may precede one in its line, such as a time or the name of a pod.
func Read(log io.Reader) (results []Result, err error) {
	lines := bufio.NewScanner(log)
	lines.Buffer(nil, 64<<20)
	for n := 1; lines.Scan(); n++ {
		_, text, found := bytes.Cut(lines.Bytes(), []byte(marker))
		if !found {
			continue
		}
		var r Result
		if json.Unmarshal(text, &r) != nil || !r.Part.Divided() {
			return nil, fmt.Errorf("line %d has a broken result: collect the log again, as plain text", n)
		}
		results = append(results, r)
	}
	return results, lines.Err()
}

// A Whole is the sum of the parts.
type Whole struct {
	Work     string            `json:"work"`
	Parts    int               `json:"parts"`
	Counts   map[string]uint64 `json:"counts"`
	Failures []string          `json:"failures,omitempty"`
	Stopped  []string          `json:"stopped,omitempty"`
	Missing  []int             `json:"missing,omitempty"`
}

// Join adds up the results of one work. Of a part that ran twice it counts one run, a finished one if there is one; but
// it keeps the failures of all.
func Join(results []Result) (*Whole, error) {
	if len(results) == 0 {
		return nil, errors.New("there is no result of a part: expected the output of commands that ran with --part I/N")
	}
	first := results[0]
	w := &Whole{Work: first.Work, Parts: first.Part.Of, Counts: map[string]uint64{}}
	counted, failures := map[int]Result{}, map[string]bool{}
	for _, r := range results {
		if r.Work != first.Work || r.Build != first.Build || r.Part.Of != w.Parts {
			return nil, fmt.Errorf("parts of different work or builds; join each by itself:\n  %v of %s, by %s\n"+
				"  %v of %s, by %s", first.Part, first.Work, first.Build, r.Part, r.Work, r.Build)
		}
		if before, twice := counted[r.Part.Number]; !twice || before.Stopped != "" {
			counted[r.Part.Number] = r
		}
		for _, f := range r.Failures {
			failures[f] = true
		}
	}
	w.Failures = slices.Sorted(maps.Keys(failures))
	for number := 1; number <= w.Parts; number++ {
		r, ok := counted[number]
		if !ok {
			w.Missing = append(w.Missing, number)
		} else if r.Stopped != "" {
			w.Stopped = append(w.Stopped, fmt.Sprintf("part %v stopped at %s", r.Part, r.Stopped))
		}
		for name, n := range r.Counts {
			w.Counts[name] += n
		}
	}
	return w, nil
}
