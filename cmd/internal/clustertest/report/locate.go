package report

import (
	"fmt"
	"strings"
	"time"

	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/testfile"
	"althing/history/page"
	"althing/internal/units"
)

const (
	// An asynchronous replica lacks the last writes before a crash, and a deposed primary takes some time to notice.
	shortlyBefore, shortlyAfter = 2 * time.Second, 15 * time.Second
	// maxNamed bounds the faults that one sentence names.
	maxNamed = 3
)

// A relation is a set of positions in time, relative to a fault.
type relation uint8

const (
	before relation = 1 << iota
	during
	after
)

var relationWords = map[relation]string{before: "just before", during: "during", after: "shortly after",
	before | during: "just before or during", during | after: "during or shortly after", before | after: "around",
	before | during | after: "around"}

// nearest returns the fault that an operation is closest to, or -1 if it is near none.
func nearest(op page.Bar, faults []nemesis.Injection) (fault int, how relation) {
	fault, least := -1, shortlyAfter
	for i, f := range faults {
		switch early, late := f.Start-max(op.Return, op.Call), op.Call-f.End; {
		case early <= 0 && late <= 0:
			return i, during
		case early > 0 && early < min(least, shortlyBefore):
			fault, how, least = i, before, early
		case late > 0 && late < least:
			fault, how, least = i, after, late
		}
	}
	return fault, how
}

// locate says when operations happened, in terms of the faults.
func locate(ops []page.Bar, faults []nemesis.Injection) string {
	counts, relations := make([]int, len(faults)), make([]relation, len(faults))
	first, last, named := ops[0].Call, ops[0].Call, 0
	for _, op := range ops {
		first, last = min(first, op.Call), max(last, op.Call)
		if i, how := nearest(op, faults); i >= 0 {
			counts[i], relations[i] = counts[i]+1, relations[i]|how
		}
	}
	var parts []string
	for i, f := range faults {
		when := fmt.Sprintf("%s the %s from %s to %s", relationWords[relations[i]], noun(f.Type), Clock(f.Start),
			Clock(f.End))
		switch {
		case counts[i] == len(ops) && len(ops) == 1:
			return "at " + Clock(first) + ", " + when
		case counts[i] == len(ops):
			return "all " + when
		case counts[i] > 0 && len(parts) < maxNamed:
			parts, named = append(parts, units.Count(counts[i])+" "+when), named+counts[i]
		}
	}
	switch {
	case named == 0 && Clock(first) == Clock(last):
		return "at " + Clock(first)
	case named == 0:
		return "between " + Clock(first) + " and " + Clock(last)
	case named < len(ops):
		parts = append(parts, units.Count(len(ops)-named)+" at other times")
	}
	return strings.Join(parts[:len(parts)-1], ", ") + ", and " + parts[len(parts)-1]
}

func noun(faultType string) string {
	switch faultType {
	case testfile.Loss:
		return "packet loss"
	case testfile.Corrupt:
		return "corruption"
	}
	return faultType
}
