package governance

import (
	"fmt"
	"slices"

	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
)

// RulesOf returns the endorsement rules of an encoded Document, for pnyx.Reconfigurable.
func RulesOf(document []byte) (pnyx.Rules, error) {
	d, err := Decode(document)
	if err != nil {
		return nil, err
	}
	return d.Rules()
}

// Rules returns the endorsement rules of the era; nil if it has no policies.
func (d *Document) Rules() (pnyx.Rules, error) {
	if len(d.Policies) == 0 {
		return nil, nil
	}
	p, err := policy.Parse(d.Policies)
	if err != nil {
		return nil, err
	}
	return numbered{pnyx.Policed(p), d.Members}, nil
}

// numbered translates replica IDs into the numbers by which policies know the members.
type numbered struct {
	pnyx.Rules
	members Members
}

// number returns 0, which no policy names, for a replica that is no member.
func (n numbered) number(id process.ID) process.ID {
	if m := n.members.Replica(id); m != nil {
		return m.Number
	}
	return 0
}

// Refuses implements pnyx.Rules.
func (n numbered) Refuses(t *pnyx.Transaction) string {
	return n.Rules.Refuses(&pnyx.Transaction{ID: pnyx.NewID(n.number(t.ID.By()), t.ID.Number()), Ops: t.Ops})
}

// Enough implements pnyx.Rules.
func (n numbered) Enough(t *pnyx.Transaction, by []process.ID) bool {
	numbers := make([]process.ID, len(by))
	for i, id := range by {
		numbers[i] = n.number(id)
	}
	slices.Sort(numbers)
	return n.Rules.Enough(t, numbers)
}

// CheckNumbers returns an error if policies give a member's name to another number than its own.
func (g Members) CheckNumbers(p *policy.Policies) error {
	for _, m := range g {
		if called := p.Name(m.Number); called != m.Name && g.Named(called) != nil {
			return fmt.Errorf("member %s has the number %d, and the file calls that one %s", m.Name, m.Number, called)
		}
	}
	return nil
}

// CheckPolicies returns an error unless the policies are valid, and need only members of the group.
func (d *Document) CheckPolicies() error {
	if len(d.Policies) == 0 {
		return nil
	}
	p, err := policy.Parse(d.Policies)
	if err != nil {
		return err
	}
	for _, n := range p.Required() {
		if d.Members.Numbered(n) == nil {
			return fmt.Errorf("a role or a policy names %s, and no member would have its number %d", p.Name(n), n)
		}
	}
	for _, m := range d.Members { // The file may still list a former member of the same name.
		if n := p.Number(m.Name); n != 0 && d.Members.Numbered(n) == nil {
			return fmt.Errorf("member %s has the number %d, and the file gives it %d", m.Name, m.Number, n)
		}
	}
	return d.Members.CheckNumbers(p)
}
