package serve

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/member"
)

// NewRules derives a member's endorsement rules from the policies. Tests replace it to get a member that ignores them.
var NewRules = pnyx.Policed

// WithPolicies returns the protocol with the endorsement policies in a file, if one is named. founders are the sorted
// member names. A suspect policy is an error for a new cluster; a cluster that has data passes warn instead.
func WithPolicies(p process.Protocol, file string, founders []string, warn func(string)) (process.Protocol, error) {
	if file == "" {
		return p, nil
	}
	if p.Name != pnyx.Protocol.Name {
		return p, terminal.Wrong("policies", file, "works only with --protocol=%s", pnyx.Protocol.Name)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return p, terminal.Wrong("policies", file, "the file cannot be read: %v", err)
	}
	rules, err := policy.Parse(text)
	if err == nil && rules.Suspect() != nil {
		if warn == nil {
			err = rules.Suspect()
		} else {
			warn(fmt.Sprintf("--policies=%s may leave keys unprotected, and only a new cluster can correct that: %v",
				file, rules.Suspect()))
		}
	}
	if err != nil {
		return p, terminal.Wrong("policies", file, "%v", err)
	}
	for i, name := range founders { // members are numbered in the order of their names
		if known := rules.Name(process.ID(i + 1)); known != name && slices.Contains(founders, known) {
			return p, terminal.Wrong("policies", file, "member %s has the number %d, and the file calls that one %s",
				name, i+1, known)
		}
	}
	p = pnyx.Under(NewRules(rules))
	sum := sha256.Sum256(text)
	p.Variant = fmt.Sprintf("policies %x", sum[:4]) // Members with other policies are refused as peers.
	return p, nil
}

// WithInitialData returns the protocol for a cluster that starts with the data of an export, if one is named.
func WithInitialData(p process.Protocol, file string) (process.Protocol, error) {
	if file == "" {
		return p, nil
	}
	if p.Name != pnyx.Protocol.Name {
		return p, terminal.Wrong("initial-data", file, "works only with --protocol=%s; other clusters start from "+
			"althing restore", pnyx.Protocol.Name)
	}
	text, err := textfile.ReadFile(file, api.MaxExportBytes)
	if err != nil {
		return p, terminal.Wrong("initial-data", file, "the file cannot be read: %v", err)
	}
	items, err := api.ParseExport(text)
	if err == nil {
		p, err = pnyx.Founded(p, items)
	}
	if err != nil {
		return p, terminal.Wrong("initial-data", file, "%v", err)
	}
	return p, nil
}

// configurePolicies gives the protocol the policies and the initial data that the command line names.
func (s *Command) configurePolicies(cfg *instance.Config) (err error) {
	var warn func(string)
	if member.HasData(cfg.Dir) {
		warn = func(remark string) { cfg.Warnings = append(cfg.Warnings, remark) }
	}
	founders := slices.Sorted(maps.Keys(cfg.Member.Founders))
	cfg.Member.Protocol, err = WithPolicies(cfg.Member.Protocol, s.Policies, founders, warn)
	if err == nil {
		cfg.Member.Protocol, err = WithInitialData(cfg.Member.Protocol, s.InitialData)
	}
	return err
}
