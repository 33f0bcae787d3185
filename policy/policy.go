// Package policy has the rules of a consortium as data: which members must endorse a change of a key, and what such a
// change may be. People write them in YAML or JSON:
//
//	members: {north: 1, south: 2, east: 3, west: 4}
//	roles:
//	  bank: [north, south]
//	  auditor: [west]
//	policies:
//	  - keys: asset/*
//	    endorse: 2 of (north, south, east) and auditor
//	    owner: true
//	  - keys: account/*
//	    endorse: 60 of (north 40, south 30, east 20, west 20) or bank and auditor
//	    operations: [add]
//	    min: -1000
//	    max: 1000
//	    by: [bank]
//
// The first policy that fits a key holds for it. A key that none fits may be changed by any member. The word of a
// role is that of any of its members.
//
// These are conditions beside the quorum of all members that every transaction needs, and never replace it: the
// word of a few, or of an owner alone, could be given twice.
package policy

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"althing/process"
)

// An Op is a part of a change: what it does with a key, as in "set" or "add"; or "equal" and "at", which require
// something of a key and do not change it.
type Op struct {
	Verb, Key string
	Value     []byte
}

// reads reports whether it changes nothing.
func (o *Op) reads() bool { return o.Verb == "equal" || o.Verb == "at" }

// Policies are the rules of a consortium. They never change, and have no state.
type Policies struct {
	members map[string]process.ID
	named   map[process.ID]bool // by a role or a policy
	all     []policy
	suspect error
}

// Suspect returns an error if the file is valid, but hardly means what its author intended. A new cluster should
// refuse it. An existing one must go on with it until its members agree on other policies.
func (p *Policies) Suspect() error { return p.suspect }

// A policy holds for the keys that fit.
type policy struct {
	keys       string // with * for any text
	endorse    *expression
	operations []string // nil: all
	by         []process.ID
	owner      bool
	min, max   *big.Rat
	maxBytes   int
}

// of returns the policy for a key; nil: none fits.
func (p *Policies) of(key string) *policy {
	for i := range p.all {
		if fits(p.all[i].keys, key) {
			return &p.all[i]
		}
	}
	return nil
}

// fits reports whether a key is as a pattern says, with * for any text, also none.
func fits(pattern, key string) bool {
	parts := strings.Split(pattern, "*")
	if len(parts) == 1 {
		return pattern == key
	}
	first, last := parts[0], parts[len(parts)-1]
	if len(key) < len(first)+len(last) || !strings.HasPrefix(key, first) || !strings.HasSuffix(key, last) {
		return false
	}
	key = key[len(first) : len(key)-len(last)]
	for _, part := range parts[1 : len(parts)-1] {
		i := strings.Index(key, part)
		if i < 0 {
			return false
		}
		key = key[i+len(part):]
	}
	return true
}

// Name returns the name of a member; "" if it has none.
func (p *Policies) Name(id process.ID) string {
	for name, member := range p.members {
		if member == id {
			return name
		}
	}
	return ""
}

// Number returns the number of the member with a name; 0 if there is none.
func (p *Policies) Number(name string) process.ID { return p.members[name] }

// Required returns the members that a role or a policy names, ascending. All policies can be met if they all exist.
func (p *Policies) Required() []process.ID { return slices.Sorted(maps.Keys(p.named)) }

// Enough reports whether these members, with the quorum that every change needs, may endorse a change. More members
// are never too many.
func (p *Policies) Enough(ops []Op, by []process.ID) bool {
	return !slices.ContainsFunc(ops, func(o Op) bool {
		x := p.of(o.Key)
		return !o.reads() && x != nil && x.endorse != nil && !x.endorse.holds(by)
	})
}

// Refuses says why no member endorses such a change of a submitter; "" if it may be.
func (p *Policies) Refuses(submitter process.ID, ops []Op) string {
	for i := range ops {
		o := &ops[i]
		if x := p.of(o.Key); x != nil && !o.reads() {
			if why := x.refuses(p.Name(submitter), submitter, o, ops); why != "" {
				return fmt.Sprintf("%s %s: the policy for %s %s", o.Verb, o.Key, x.keys, why)
			}
		}
	}
	return ""
}

func (x *policy) refuses(name string, submitter process.ID, o *Op, ops []Op) string {
	switch {
	case x.operations != nil && !slices.Contains(x.operations, o.Verb):
		return "allows only " + strings.Join(x.operations, ", ")
	case x.by != nil && !slices.Contains(x.by, submitter):
		return "does not let this member change it"
	case x.maxBytes > 0 && len(o.Value) > x.maxBytes:
		return fmt.Sprintf("allows at most %d bytes", x.maxBytes)
	case x.owner && !slices.ContainsFunc(ops, func(q Op) bool { return q.Key == o.Key && owns(&q, name) }):
		return fmt.Sprintf("lets only the owner change it: the transaction has to require equal %s %s, or at %s 0 if "+
			"it is new", o.Key, name, o.Key)
	case x.min == nil && x.max == nil:
		return ""
	}
	v, ok := number(string(o.Value))
	if !ok || x.min != nil && v.Cmp(x.min) < 0 || x.max != nil && v.Cmp(x.max) > 0 {
		return "has bounds that " + string(o.Value) + " is not within"
	}
	return ""
}

// owns reports whether an operation requires that the value of its key is a name, or that there is none yet. All
// members check that again when the change has its turn: so it holds then.
func owns(o *Op, name string) bool {
	return o.Verb == "equal" && name != "" && string(o.Value) == name || o.Verb == "at" && string(o.Value) == "0"
}

// maxDigits bounds the numbers that are compared.
const maxDigits = 64

// number reads a decimal number. It takes no exponents: a few letters could need all memory.
func number(text string) (*big.Rat, bool) {
	if len(text) > maxDigits || strings.Trim(text, "-.0123456789") != "" {
		return nil, false
	}
	return new(big.Rat).SetString(text)
}
