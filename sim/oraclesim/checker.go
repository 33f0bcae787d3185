package oraclesim

import (
	"fmt"
	"slices"

	"althing/oracle"
	"althing/process"
	"althing/protocol/ocr"
	"althing/world"
)

type monitor interface {
	process.Monitor
	Lies(process.ID)
}

// A checker compares each report that an honest operator accepts with the sources.
type checker struct {
	monitor
	run *run
}

func (j checker) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	news := p.(*ocr.Operator).News()
	for _, d := range news.Deviations {
		if slices.Contains(j.run.liars, d.By) {
			j.run.Deviations[d.Kind]++
		}
	}
	for _, report := range news.Reports {
		if err := j.run.take(id, report); err != nil {
			return err
		}
	}
	return j.monitor.Stepped(id, p, in, effects)
}

func (r *run) take(id process.ID, report *oracle.Report) error {
	if r.holders[report.Round] == nil {
		r.Reports++
		r.Values += len(report.Entries)
	}
	r.holders[report.Round] = append(r.holders[report.Round], id)
	return r.market.check(report)
}

// overhear checks each vote that an honest operator sends. The monitor does not see those that go to a Byzantine one.
func (r *run) overhear(f *world.Flight) {
	v, ok := f.Msg.(*ocr.Vote)
	if !ok || r.w.Lies(f.From) {
		return
	}
	key := [2]uint64{uint64(v.By), v.Head.Round}
	if before, voted := r.votes[key]; voted && before != v.Head {
		r.did(&world.Violation{Name: "OneVote",
			Detail: fmt.Sprintf("operator %d signed two reports for round %d", v.By, v.Head.Round)})
	}
	r.votes[key] = v.Head
}

func (r *run) judgeEnd() *world.Violation {
	for id := process.ID(1); int(id) <= r.Operators; id++ {
		if r.w.Lies(id) {
			continue
		}
		for n := r.faultyRounds + fadingRounds + 1; n <= r.Rounds; n++ {
			leader := process.ID(1 + n%r.Operators)
			if !r.w.Lies(leader) && !slices.Contains(r.holders[number(n)], id) {
				return &world.Violation{Name: "Liveness", Detail: fmt.Sprintf("operator %d has no report of round %d, "+
					"whose leader %d is honest", id, number(n), leader)}
			}
		}
		for _, f := range r.market.config.Rules() {
			last := r.w.Process(id).(*ocr.Operator).Latest(f.Name)
			if last == nil || last.Round+uint64(f.Heartbeat.Milliseconds()) < number(r.Rounds-r.Operators) {
				return &world.Violation{Name: "CatchUp",
					Detail: fmt.Sprintf("operator %d has no recent report of %s", id, f.Name)}
			}
		}
	}
	return nil
}
