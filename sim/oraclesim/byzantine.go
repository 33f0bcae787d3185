package oraclesim

import (
	"maps"
	"slices"

	"althing/oracle"
	"althing/process"
	"althing/protocol/ocr"
	"althing/quorum"
)

// Liar returns an operator that uses an honest one to follow the rounds, and lies in all that it can sign:
//
//   - It observes values that are far off, in another unit, or missing, and says that they are due.
//   - It votes for every proposal.
//   - As a leader it is silent, or proposes an invented report, one from copies of its own observation, one from the
//     observations of an earlier round, or two different ones.
//   - It publishes reports with too few signatures, with one signature several times, or to some operators only.
func Liar(honest process.Process, self process.ID) process.Process {
	return &byzantine{Process: honest, self: self}
}

type byzantine struct {
	process.Process
	self    process.ID
	group   []process.ID
	earlier []*ocr.Observation            // of the round that it led before
	drafts  map[oracle.Head]oracle.Report // proposed in the round that it led last
}

func (l *byzantine) Clone() process.Process {
	c := *l
	c.Process, c.drafts = l.Process.Clone(), maps.Clone(l.drafts)
	return &c
}

func (l *byzantine) faults() int { return quorum.MostFaults(len(l.group), quorum.Byzantine) }

func (l *byzantine) Step(in process.Input, out *process.Output) {
	if in.Kind == process.Start {
		l.group = in.State.Group.Voters
	}
	switch m := in.Msg.(type) {
	case *ocr.Proposal:
		out.Send(m.Vote.By, &ocr.Vote{By: l.self, Head: m.Vote.Head})
	case *ocr.Vote:
		l.count(m, out)
		return
	}
	var honest process.Output
	l.Process.Step(in, &honest)
	for _, e := range honest.Effects {
		switch m := e.Msg.(type) {
		case *ocr.Observation:
			out.Send(e.To, falsified(m, out))
		case *ocr.Proposal:
			if e.To == l.self {
				l.lead(m.Vote.Head.Round, m.Observations, out)
			}
		default:
			out.Effects = append(out.Effects, e)
		}
	}
}

func falsified(m *ocr.Observation, out *process.Output) *ocr.Observation {
	c := *m
	c.Readings = nil
	for _, r := range m.Readings {
		switch r.Due = true; out.Choose(8) {
		case 0:
			continue
		case 1:
			r.Unit = "other"
		case 2:
			r.Value.Units /= 2
		default:
			if r.Value.Units *= 2; r.Value.Text != "" {
				r.Value.Text = "forged"
			}
		}
		c.Readings = append(c.Readings, r)
	}
	return &c
}

func (l *byzantine) lead(round uint64, all []*ocr.Observation, out *process.Output) {
	derived := func(from []*ocr.Observation) { l.propose(ocr.Derive(round, from, l.faults()), from, out) }
	own := slices.DeleteFunc(slices.Clone(all), func(x *ocr.Observation) bool { return x.By != l.self })
	l.drafts = map[oracle.Head]oracle.Report{}
	switch out.Choose(6) {
	case 0:
	case 1:
		l.propose(ocr.Derive(round, own, 0), all, out)
	case 2:
		derived(slices.Repeat(own, len(l.group)))
	case 3:
		derived(l.earlier)
	default:
		derived(all[1:])
		derived(all[:len(all)-1])
	}
	l.earlier = all
}

func (l *byzantine) propose(r *oracle.Report, from []*ocr.Observation, out *process.Output) {
	l.drafts[r.Head()] = *r
	m := &ocr.Proposal{Vote: &ocr.Vote{By: l.self, Head: r.Head()}, Observations: from}
	for _, id := range l.group {
		out.Send(id, m)
	}
}

// count publishes a draft after each vote for it, whether the votes are enough or not.
func (l *byzantine) count(v *ocr.Vote, out *process.Output) {
	r, ok := l.drafts[v.Head]
	if !ok || slices.ContainsFunc(r.Signatures, func(s oracle.Signature) bool { return s.Operator == int(v.By) }) {
		return
	}
	r.Signatures = append(slices.Clone(r.Signatures), oracle.Signature{Operator: int(v.By), Bytes: v.Sig})
	slices.SortFunc(r.Signatures, func(a, b oracle.Signature) int { return a.Operator - b.Operator })
	if l.drafts[v.Head] = r; len(r.Signatures) == 1 && out.Choose(2) == 0 {
		r.Signatures = slices.Repeat(r.Signatures, len(l.group))
	}
	m := &ocr.Report{By: l.self, Report: &r}
	for _, id := range l.group {
		if out.Choose(2) == 0 {
			out.Send(id, m)
		}
	}
}
