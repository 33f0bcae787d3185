package ocr

import (
	"althing/oracle"
	"althing/oracle/aggregate"
)

// An outcome is what follows from the observations of a round.
type outcome struct {
	report     *oracle.Report // without signatures; the same at all operators
	deviations []Deviation    // by this operator's tolerances
}

// Derive returns the report that follows from the observations of a round, without signatures, if so many operators
// may be Byzantine.
func Derive(round uint64, observations []*Observation, faults int) *oracle.Report {
	return derive(round, observations, faults, func([]*Reading, *Reading) {})
}

// tally derives the report, and compares each reading with the agreed value.
func (o *Operator) tally(round uint64, observations []*Observation) (result outcome) {
	result.report = derive(round, observations, o.group.Faults(), func(row []*Reading, agreed *Reading) {
		result.deviations = o.judge(result.deviations, observations, row, agreed)
	})
	return result
}

// derive goes through all feeds that any operator observed, in the order of their names, and shows each agreed value to
// visit. Step 4
func derive(round uint64, observations []*Observation, faults int, visit func([]*Reading, *Reading)) *oracle.Report {
	report := &oracle.Report{Round: round}
	rest := make([][]Reading, len(observations))
	for i, x := range observations {
		rest[i] = x.Readings
	}
	for row := make([]*Reading, len(rest)); nextRow(rest, row); {
		agreed, ok := agree(row, faults)
		if !ok {
			continue
		}
		if visit(row, &agreed); agreed.Due {
			report.Entries = append(report.Entries, agreed.entry())
		}
	}
	return report
}

// nextRow cuts the feed with the lowest name off the lists, and puts each list's reading of it into row, or nil. It
// returns false when all lists are empty.
func nextRow(lists [][]Reading, row []*Reading) bool {
	var first *Reading
	for _, l := range lists {
		if len(l) > 0 && (first == nil || l[0].Feed < first.Feed) {
			first = &l[0]
		}
	}
	for i, l := range lists {
		if row[i] = nil; len(l) > 0 && l[0].Feed == first.Feed {
			row[i], lists[i] = &l[0], l[1:]
		}
	}
	return first != nil
}

// agree returns the agreed value of one feed. Of 2f+1 or more readings, the honest ones are the majority.
func agree(row []*Reading, faults int) (agreed Reading, ok bool) {
	alike := commonest(row)
	if len(alike) < 2*faults+1 {
		return agreed, false
	}
	var numbers []int64
	var texts []string
	dues := 0
	for _, r := range alike {
		numbers, texts = append(numbers, r.Value.Units), append(texts, r.Value.Text)
		if r.Due {
			dues++
		}
	}
	agreed = *alike[0]
	agreed.Due = dues > faults
	if agreed.Value.Text != "" {
		agreed.Value.Text, ok = aggregate.Majority(texts, len(texts))
	} else {
		agreed.Value.Units, ok = aggregate.Median(numbers)
	}
	return agreed, ok
}

// commonest returns the largest set of readings of one form; of two equally large sets, the first.
func commonest(row []*Reading) (most []*Reading) {
	for i, r := range row {
		if r == nil || len(most) >= len(row)-i {
			continue
		}
		alike := make([]*Reading, 0, len(row)-i)
		for _, other := range row[i:] {
			if other != nil && other.sameForm(r) {
				alike = append(alike, other)
			}
		}
		if len(alike) > len(most) {
			most = alike
		}
	}
	return most
}

// sameForm reports whether two readings can be compared: texts, or numbers with equal decimals, in one unit.
func (r *Reading) sameForm(o *Reading) bool {
	return r.Unit == o.Unit && r.Value.Decimals == o.Value.Decimals && (r.Value.Text == "") == (o.Value.Text == "")
}

func (r *Reading) entry() oracle.Entry {
	return oracle.Entry{Feed: r.Feed, Value: r.Value.String(), Unit: r.Unit}
}
