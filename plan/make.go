package plan

import (
	"fmt"
)

// Make plans. It returns a *Refusal if the request cannot be met, with every
// rule that it breaks. The same request always gives the same plan.
func Make(r Request) (*Plan, error) {
	p, err := decide(r)
	if err != nil {
		return nil, err
	}
	if err := p.staleness(); err != nil {
		return nil, err
	}
	p.scenarios()
	return p, nil
}

// decide makes a plan without what takes time to compute.
func decide(r Request) (*Plan, error) {
	if r.Consistency == "" {
		r.Consistency, r.unasked = Eventual, true
	}
	r.rename()
	if err := r.Check(); err != nil {
		return nil, err
	}
	rows, path := choose(&r)
	if len(rows) == 0 {
		return nil, fmt.Errorf("plan: the table has no row for %s, %s", r.Problem, r.Consistency)
	}
	p := of(&r, rows[0].Pick)
	p.Path = path
	p.Evidence = append([]Evidence{{
		Claim:  fmt.Sprintf("%s for %s, %s", p.Protocol.Name, r.Problem, r.Consistency),
		Source: rows[0].Source, Value: rows[0].Why, Verdict: Computed,
		Command: "althing plan " + r.flags() + " --explain",
	}}, p.Evidence...)
	for _, w := range rows[1:] {
		s := find(w.Pick)
		p.Alternatives = append(p.Alternatives, Alternative{Name: s.Name, For: w.Why, Lost: w.Against, Row: s.Row})
	}
	if r.unasked {
		p.assumed()
	}
	p.unused()
	p.estimated()
	if s := p.system; s.Gives != r.Consistency && !r.unasked {
		p.note(fmt.Sprintf("%s is %s, which is stronger than the requested %s.", s.Name, s.Gives, r.Consistency))
	}
	if r.Problem == ConflictResolution && r.Consistency.atLeast(Sequential) {
		p.note("With a total order of writes there are no conflicts to resolve: this is a plan for consensus.")
	}
	if p.Row == "multileader" {
		p.note("Every node keeps all data in memory, and deleted keys too. If it is enough that each key by itself " +
			"is causal, ask for eventual consistency: that plan's store holds more than memory, and forgets " +
			"deleted keys.")
	}
	p.unmet()
	p.noteRanges()
	p.noteConsortium()
	if p.system.Kind == lying && r.Problem == Partitioning {
		p.note("Each part of the keys has its own group: to tolerate f liars, it needs at least 3f+1 nodes.")
	}
	if p.system.Kind == lying && r.Problem == Transaction && r.parted() {
		p.note("A transaction within one group is a single command, without a commit protocol; across groups, each " +
			"group is one participant.")
	}
	return p, p.availability()
}

// noteConsortium points to pnyx where nodes may be Byzantine, as the requirements do not say who runs them.
func (p *Plan) noteConsortium() {
	if r := p.request; p.system.Key == endorsed {
		p.note("Transactions on one key conflict, and wait for each other. With hundreds per second on a few keys, " +
			"pnyx can stall after a crash: plan for linearizable consistency then.")
	} else if r.Network.Byzantine {
		p.note(fmt.Sprintf("If the nodes belong to a consortium whose members must each approve transactions, "+
			"consider pnyx: it has endorsement policies and no leader, and orders only transactions that conflict. "+
			"Its plan: althing plan --problem transaction --consistency causal --nodes %d --byzantine.",
			min(r.Cluster.Nodes, maxSigners)))
	}
}

// assumed notes which consistency is assumed where none was asked for, if it matters.
func (p *Plan) assumed() {
	strong := *p.request
	strong.Consistency = Linearizable
	if strong.Check() != nil {
		return
	}
	if rows, _ := choose(&strong); len(rows) > 0 && rows[0].Pick != p.system.Key {
		p.note(fmt.Sprintf("No consistency was requested, so this plan assumes %s, the weakest. For linearizable the "+
			"plan is: %s.", Eventual, find(rows[0].Pick).Name))
	}
}

// of is the plan for a system, with its numbers.
func of(r *Request, key string) *Plan {
	s := find(key)
	p := &Plan{request: r, system: s, Row: s.Row, CAP: s.CAP, PACELC: s.PACELC, Alternatives: []Alternative{},
		Protocol: Protocol{Name: s.Name, Description: s.What, Guarantee: s.Guarantee, Source: s.Source}}
	p.configure()
	p.latencies()
	p.capacity()
	p.scheme()
	return p
}
