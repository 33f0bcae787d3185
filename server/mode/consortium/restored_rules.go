package consortium

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
	"althing/server/member/core"
)

// founding has the policies of era 1.
type founding struct {
	policies []byte
	// numbers are those of the founders in the policies, if these are from a backup. Otherwise they are replica IDs.
	numbers    map[process.ID]process.ID
	lastNumber process.ID // The policies may still list former members, whose numbers must not be given again.
}

// savedRules are the policies in the backup of a consortium whose flags no longer say what they are. Their JSON form is
// a disk format.
type savedRules struct {
	Policies   []byte                `json:"policies"`
	Numbers    map[string]process.ID `json:"numbers"` // by member name
	LastNumber process.ID            `json:"lastNumber"`
	// Variant is that of the old cluster. It identifies the file that its members may still have in their flags.
	Variant string `json:"variant,omitempty"`
}

// PoliciesVariant returns the start of the Variant of a cluster that is founded with policies.
func PoliciesVariant(policies []byte) string { return "policies " + governance.Fingerprint(policies) }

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

// apply reports whether a restored member with a file of policies, or with none, uses the saved ones. Only a file that
// the old cluster did not have replaces them.
func (s *savedRules) apply(given []byte) bool {
	return len(given) == 0 || bytes.Equal(given, s.Policies) || strings.HasPrefix(s.Variant, PoliciesVariant(given))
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

// foundingRules sets m.founding. It returns the rules of era 1, or nil if they are those of the protocol.
func (m *Mode) foundingRules() (pnyx.Rules, error) {
	h, id := m.Host, m.Host.Self.Identity()
	m.founding = founding{policies: m.settings.Policies}
	if id.Origin == nil || id.Amended {
		return nil, nil
	}
	var saved savedRules
	if from := id.Origin.Store; from != nil && len(from.Rules) > 0 {
		if err := json.Unmarshal(from.Rules, &saved); err != nil {
			return nil, fmt.Errorf("read the policies of the restored backup: %w", err)
		}
	}
	if len(saved.Policies) == 0 || !saved.apply(m.settings.Policies) {
		return nil, checkRestoredNumbers(id, m.settings.Policies)
	}
	d := governance.Founding(id.Cluster, saved.founders(id.Origin.Founders), saved.Policies)
	if err := d.CheckPolicies(); err != nil {
		return nil, fmt.Errorf("the policies in the backup do not fit the new members: %w; start all members with "+
			"--policies and a new file, which numbers them from 1 in the order of their names", err)
	}
	m.founding = founding{saved.Policies, make(map[process.ID]process.ID), saved.LastNumber}
	for _, member := range d.Members {
		m.founding.numbers[member.Replica] = member.Number
	}
	if id.JustRestored() {
		h.Log.Warn("the consortium begins with the policies in the backup: check them with althing tx config",
			"policies", governance.Fingerprint(saved.Policies))
	}
	if err := m.markAmendable(false); err != nil { // An earlier release would run without these policies.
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
