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

// NewRules makes the rules of a member. Tests have a member that keeps to none.
var NewRules = pnyx.Policed

// WithPolicies returns the protocol with the policies in a file; founders are the names of the members. A cluster
// that has data passes warn, and is told what would keep a new one from starting.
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
	p.Variant = fmt.Sprintf("policies %x", sum[:4]) // members with other policies are not talked to
	return p, nil
}

// WithInitialData returns the protocol for a cluster that begins with the data of an export.
func WithInitialData(p process.Protocol, file string) (process.Protocol, error) {
	if file == "" {
		return p, nil
	}
	if p.Name != pnyx.Protocol.Name {
		return p, terminal.Wrong("initial-data", file, "works only with --protocol=%s; other clusters begin with "+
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

// policies gives the protocol the policies and the initial data that the command line names.
func (s *Command) policies(p *instance.Config) (err error) {
	var warn func(string)
	if member.HasData(p.Dir) {
		warn = func(remark string) { p.Warnings = append(p.Warnings, remark) }
	}
	p.Member.Protocol, err = WithPolicies(p.Member.Protocol, s.Policies, slices.Sorted(maps.Keys(p.Member.Founders)), warn)
	if err == nil {
		p.Member.Protocol, err = WithInitialData(p.Member.Protocol, s.InitialData)
	}
	return err
}
