package consortium

import (
	"bytes"
	"encoding/json"
	"fmt"

	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
	"althing/server/member/core"
)

// savedRules are the policies in the backup of a consortium whose flags no longer say what they are. Their JSON form is
// a disk format.
type savedRules struct {
	Policies   []byte                `json:"policies"`
	Numbers    map[string]process.ID `json:"numbers"` // by member name
	LastNumber process.ID            `json:"lastNumber"`
	// Variant is that of the old cluster. It identifies the file that its members may still have in their flags.
	Variant string `json:"variant,omitempty"`
}

// encodeRules returns the savedRules for a backup; nil if --policies determines them.
func (m *Mode) encodeRules(v *view) ([]byte, error) {
	if v.era == 0 || v.era == 1 && m.founding.numbers == nil {
		return nil, nil
	}
	chain := m.documents(v)
	d := chain[len(chain)-1]
	if len(d.Policies) == 0 {
		return nil, nil
	}
	saved := savedRules{d.Policies, make(map[string]process.ID), d.LastNumber, m.Host.Self.Identity().Variant}
	for _, member := range d.Members {
		saved.Numbers[member.Name] = member.Number
	}
	return json.Marshal(saved)
}

// apply reports whether a restored member with a file of policies, or with none, uses the saved ones. A backup is not
// signed, so it never overrides a file. But the founders' file may be left over in the flags, and must not silently
// bring back old policies either.
func (s *savedRules) apply(given []byte) (bool, error) {
	switch {
	case len(s.Policies) == 0:
		return false, nil
	case len(given) == 0 || bytes.Equal(given, s.Policies):
		return true, nil
	case foundedWith(s.Variant, given):
		return false, fmt.Errorf("the backup says that the policies %s have replaced those of --policies (%s): to "+
			"begin with the backup's, start all members without --policies, and check althing tx config; to begin "+
			"with the file's, add the same comment to it at all members", governance.Fingerprint(s.Policies),
			governance.Fingerprint(given))
	}
	return false, nil
}

// founders gives each founder the number of the old member with its name, or an unused one. If no name is the same,
// they are numbered like any founders.
func (s *savedRules) founders(names []string) (all governance.Members) {
	last, matched := s.LastNumber, false
	for _, name := range names {
		matched = matched || s.Numbers[name] != 0
	}
	if !matched {
		last = 0
	}
	for i, name := range names {
		number := s.Numbers[name]
		if number == 0 {
			last++
			number = last
		}
		all = append(all, governance.Member{Name: name, Number: number, Replica: process.ID(i + 1)})
	}
	return all
}

// restoredRules returns the rules of era 1 if they are from a backup, and notes them in m.founding.
func (m *Mode) restoredRules(id *core.Identity) (pnyx.Rules, error) {
	if id.Origin == nil {
		return nil, nil
	}
	var saved savedRules
	if from := id.Origin.Store; from != nil && len(from.Rules) > 0 {
		if err := json.Unmarshal(from.Rules, &saved); err != nil {
			return nil, fmt.Errorf("read the policies of the restored backup: %w", err)
		}
	}
	if use, err := saved.apply(m.founding.file); err != nil {
		return nil, err
	} else if !use {
		return nil, checkRestoredNumbers(id, m.founding.file)
	}
	d := governance.Founding(id.Cluster, saved.founders(id.Origin.Founders), saved.Policies)
	if err := d.CheckPolicies(); err != nil {
		return nil, fmt.Errorf("the policies in the backup do not fit the new members: %w; start all members with "+
			"--policies and a new file, which numbers them from 1 in the order of their names", err)
	}
	m.founding = founding{file: m.founding.file, policies: saved.Policies, lastNumber: saved.LastNumber,
		numbers: make(map[process.ID]process.ID)}
	for _, member := range d.Members {
		m.founding.numbers[member.Replica] = member.Number
	}
	if id.JustRestored() {
		m.Host.Log.Warn("the consortium begins with the policies in the backup: check them with althing tx config",
			"policies", governance.Fingerprint(saved.Policies))
	}
	if err := m.Host.Self.Update(func(id *core.Identity) bool { // An earlier release would run without these policies.
		changed := id.Format != core.AmendableFormat
		id.Format = core.AmendableFormat
		return changed
	}); err != nil {
		return nil, err
	}
	return d.Rules()
}

// checkRestoredNumbers refuses the first start of a restored member with policies that number the founders otherwise.
func checkRestoredNumbers(id *core.Identity, policies []byte) error {
	if !id.JustRestored() || len(policies) == 0 {
		return nil
	}
	p, err := policy.Parse(policies)
	if err == nil {
		err = new(savedRules).founders(id.Origin.Founders).CheckNumbers(p)
	}
	if err != nil {
		return fmt.Errorf("--policies: %w; restored members are numbered from 1 in the order of their names", err)
	}
	return nil
}
