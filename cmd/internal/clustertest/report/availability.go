package report

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"althing/cmd/internal/clustertest/workload"
)

// maxErrors bounds the distinct errors that a result lists.
const maxErrors = 8

// A FaultImpact is a fault with its effect on the clients.
type FaultImpact struct {
	Type        string   `json:"type"`
	Nodes       []string `json:"nodes"`
	Description string   `json:"description"`
	Start       float64  `json:"start_seconds"`
	End         float64  `json:"end_seconds"`
	// Availability is the share of the clients' time during the fault in which their operations were answered.
	Availability float64 `json:"availability"`
	// WriteOutage is the longest time without any acknowledged write, from this fault's start to the next one's.
	WriteOutage float64 `json:"write_outage_seconds"`
	// Recovery is the time from the fault's end until no client got errors any more. It is nil if some still did when
	// the next fault began, or the workload ended.
	Recovery *float64 `json:"recovery_seconds"`
}

// An ErrorCount is how often the clients saw an error.
type ErrorCount struct {
	Error string `json:"error"`
	Count int    `json:"count"`
}

// A timeline has the attempts of each client, in their order.
type timeline [][]workload.Attempt

func (r *Result) measure() {
	run := r.run
	var clients timeline
	var writes []time.Duration
	counts, errors := [...]*int{&r.Operations.OK, &r.Operations.Refused, &r.Operations.Failed, &r.Operations.Unknown},
		map[string]int{}
	for _, a := range run.Attempts {
		for len(clients) <= a.Client {
			clients = append(clients, nil)
		}
		clients[a.Client] = append(clients[a.Client], a)
		if *counts[a.Outcome]++; a.Outcome == workload.OK && a.Write {
			writes = append(writes, a.Return)
		} else if !a.Outcome.Answered() {
			errors[a.Error]++
		}
	}
	slices.Sort(writes)
	r.Operations.Writes, r.Availability = len(writes), clients.availability(0, run.Length)
	r.WriteOutage, r.Faults, r.Errors = seconds(longestGap(writes, 0, run.Length)), []FaultImpact{}, []ErrorCount{}
	for i, f := range run.Faults {
		next := run.Length
		if i+1 < len(run.Faults) {
			next = run.Faults[i+1].Start
		}
		impact := FaultImpact{f.Type, f.Nodes, f.Description, seconds(f.Start), seconds(f.End),
			clients.availability(f.Start, f.End), seconds(longestGap(writes, f.Start, next)), nil}
		if at, ok := clients.recovered(f.End, next); ok {
			impact.Recovery = new(seconds(at - f.End))
		}
		r.Faults = append(r.Faults, impact)
	}
	for _, text := range slices.Sorted(maps.Keys(errors)) {
		r.Errors = append(r.Errors, ErrorCount{text, errors[text]})
	}
	slices.SortStableFunc(r.Errors, func(a, b ErrorCount) int { return cmp.Compare(b.Count, a.Count) })
	r.Errors = r.Errors[:min(len(r.Errors), maxErrors)]
}

// availability weights each attempt by the time until its client's next one. A count of attempts would hide an outage,
// because a client that waits for a timeout makes few.
func (t timeline) availability(from, to time.Duration) float64 {
	var served, total time.Duration
	for _, attempts := range t {
		for i, a := range attempts {
			end := to
			if i+1 < len(attempts) {
				end = min(attempts[i+1].Call, to)
			}
			length := max(end-max(a.Call, from), 0)
			if total += length; a.Outcome.Answered() {
				served += length
			}
		}
	}
	if total == 0 {
		return 0
	}
	return math.Floor(10_000*float64(served)/float64(total)) / 10_000
}

// recovered returns the time from which all clients were answered, up to the end of a period.
func (t timeline) recovered(from, to time.Duration) (at time.Duration, ok bool) {
	at = from
	for _, attempts := range t {
		served := true
		for _, a := range attempts {
			if a.Return > to {
				served = served && a.Call > from // One attempt that spans the whole period shows no recovery.
				break
			}
			if !served && a.Outcome.Answered() {
				at = max(at, a.Return)
			}
			served = a.Outcome.Answered()
		}
		if !served {
			return 0, false
		}
	}
	return at, to > from
}

// longestGap returns the longest part of a period without any of the sorted times.
func longestGap(times []time.Duration, from, to time.Duration) (longest time.Duration) {
	first, _ := slices.BinarySearch(times, from)
	for _, t := range times[first:] {
		if t > to {
			break
		}
		longest, from = max(longest, t-from), t
	}
	return max(longest, to-from)
}
