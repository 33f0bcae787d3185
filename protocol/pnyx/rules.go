package pnyx

import (
	"althing/policy"
	"althing/process"
)

// Policed returns the rules that policies make.
func Policed(p *policy.Policies) Rules { return policed{p} }

// policyFile returns the rules of a policy file; none if it is empty.
func policyFile(text []byte) (Rules, error) {
	if len(text) == 0 {
		return nil, nil
	}
	p, err := policy.Parse(text)
	if err != nil {
		return nil, err
	}
	return Policed(p), nil
}

type policed struct{ *policy.Policies }

// Refuses implements Rules.
func (p policed) Refuses(t *Transaction) string { return p.Policies.Refuses(t.ID.By(), asked(t)) }

// Enough implements Rules.
func (p policed) Enough(t *Transaction, by []process.ID) bool { return p.Policies.Enough(asked(t), by) }

// asked returns the operations in the words of package policy.
func asked(t *Transaction) []policy.Op {
	ops := make([]policy.Op, len(t.Ops))
	for i := range t.Ops {
		o := &t.Ops[i]
		ops[i] = policy.Op{Verb: o.Verb.String(), Key: o.Key, Value: o.Value}
	}
	return ops
}
