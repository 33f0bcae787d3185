package feeds

import (
	"maps"
	"math"
	"slices"

	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/rotation"
)

type targetEntry struct {
	Name, Address word
	ChainID       word `yaml:"chain_id"`
}

// maxExactInteger is the largest number that the parser reads exactly, and beyond any chain ID in use (EIP-2294).
const maxExactInteger = min(1<<53-1, math.MaxInt)

func (p *parser) evmAddress(w word, key string) (a evm.Address) {
	if err := a.UnmarshalText([]byte(w.text)); err != nil || w.nested {
		p.fail(w, "%s: %.80q: %v", key, w.text, err)
	}
	p.expect(a != evm.Address{}, w, key, "an address that is not zero")
	return a
}

// signer reads the address with which an operator signs for contracts.
func (p *parser) signer(name string, w word) {
	if !w.given() {
		return
	}
	a := p.evmAddress(w, "evm")
	p.expect(!slices.Contains(slices.Collect(maps.Values(p.config.Signers)), a), w, "evm",
		"an address that no other operator has")
	p.config.Signers[name] = a
}

func (p *parser) targets(entries []targetEntry) {
	c := &p.config
	for i, e := range entries {
		if !e.Name.given() || !e.ChainID.given() || !e.Address.given() || i >= rotation.MaxContracts {
			p.fail(e.Name, "target %d needs a name, a chain_id and an address, and there can be at most %d; althing "+
				"oracle deploy prints them", i+1, rotation.MaxContracts)
		}
		t := evm.Target{Name: e.Name.text, ChainID: uint64(p.integer(e.ChainID, "chain_id", 1, maxExactInteger, 0)),
			Address: p.evmAddress(e.Address, "address")}
		twice := slices.ContainsFunc(c.Targets, func(other evm.Target) bool { return other.Name == t.Name })
		p.expect(!twice && t.Name != "" && oracle.Printable(t.Name, oracle.MaxName), e.Name, "name",
			"one that no other target has, of at most %d bytes", oracle.MaxName)
		if c.Targets = append(c.Targets, t); c.Network == nil || len(c.Signers) < c.Network.Size() {
			p.fail(e.Name, "with targets, each operator needs the line \"evm: 0x…\" that althing oracle address prints")
		}
	}
}

// Set returns the operators of the configuration, which must have some.
func (c *Config) Set() *rotation.Set {
	s := &rotation.Set{Epoch: max(1, c.Epoch), Network: c.Network.Name()}
	for number := 1; number <= c.Network.Size(); number++ {
		o := c.Network.Operator(number)
		s.Operators = append(s.Operators,
			rotation.Operator{Name: o.Name, Key: o.Key, EVM: c.Signers[o.Name], API: c.Addresses[o.Name].API})
	}
	return s
}

// Follow returns a reader's configuration after the complete rotations among its own and the candidates: c itself if
// there are none. The result has no peer addresses.
func (c *Config) Follow(candidates ...*rotation.Rotation) *Config {
	chain := rotation.Follow(c.Set(), slices.Concat(c.Rotations, candidates))
	if len(chain) == 0 {
		return c
	}
	next, set := *c, &chain[len(chain)-1].To
	next.Network, _ = set.Open() // A complete rotation is well-formed.
	next.Epoch, next.Addresses, next.Signers = set.Epoch, map[string]Addresses{}, map[string]evm.Address{}
	for _, o := range set.Operators {
		if next.Addresses[o.Name] = (Addresses{API: o.API}); o.EVM != (evm.Address{}) {
			next.Signers[o.Name] = o.EVM
		}
	}
	next.Rotations = slices.Clone(c.Rotations)
	for _, r := range chain {
		if !slices.Contains(next.Rotations, r) {
			next.Rotations = append(next.Rotations, r)
		}
	}
	return &next
}
