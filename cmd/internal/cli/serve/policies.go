package serve

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/governance"
	"althing/server/consortium/receipts"
	"althing/server/member"
	"althing/server/mode/consortium"
)

// NewRules derives a member's endorsement rules from the policies. Tests replace it to get a member that ignores them.
var NewRules = pnyx.Policed

// consortiumFlags are for --protocol=pnyx, beside --policies and --initial-data.
type consortiumFlags struct {
	ReceiptRetention time.Duration `default:"168h"`
	ReceiptBytes     int64         `default:"1073741824"`
}

// FlagHelp implements terminal.FlagHelper.
func (consortiumFlags) FlagHelp() map[string]string {
	return map[string]string{
		"receipt-retention": "With --protocol=pnyx: how long this member keeps the receipt of a transaction.",
		"receipt-bytes":     "With --protocol=pnyx: limit on the receipts' size; above it, the oldest are deleted.",
	}
}

// minReceiptBytes holds the receipts of about a thousand small transactions.
const minReceiptBytes = 1 << 20

// CheckReceiptRetention returns an error for a --receipt-retention that would not let clients fetch their receipts.
func CheckReceiptRetention(d time.Duration) error {
	if d < time.Second {
		return terminal.Wrong("receipt-retention", d, "expected at least 1s, such as 168h for a week")
	}
	return nil
}

// WithPolicies returns the protocol with the endorsement policies in a file, if one is named, and the file's content.
// founders are the sorted member names. A suspect policy is an error for a new cluster; a cluster that has data passes
// warn instead.
func WithPolicies(
	p process.Protocol, file string, founders []string, warn func(string),
) (_ process.Protocol, text []byte, err error) {
	if file == "" {
		return p, nil, nil
	}
	if p.Name != pnyx.Protocol.Name {
		return p, nil, terminal.Wrong("policies", file, "works only with --protocol=%s", pnyx.Protocol.Name)
	}
	if text, err = os.ReadFile(file); err != nil {
		return p, nil, terminal.Wrong("policies", file, "the file cannot be read: %v", err)
	}
	rules, err := policy.Parse(text)
	switch {
	case err != nil:
	case warn == nil:
		var group governance.Members
		for i, name := range founders { // Founders are numbered in the order of their names.
			group = append(group, governance.Member{Name: name, Number: process.ID(i + 1)})
		}
		err = cmp.Or(rules.Suspect(), group.CheckNumbers(rules))
	case rules.Suspect() != nil:
		warn(fmt.Sprintf("--policies=%s may leave keys unprotected, which althing tx change policies can correct: %v",
			file, rules.Suspect()))
	}
	if err != nil {
		return p, nil, terminal.Wrong("policies", file, "%v", err)
	}
	p = pnyx.Under(NewRules(rules))
	p.Variant = consortium.PoliciesVariant(text) // Founders with other policies are refused as peers.
	return p, text, nil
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
	text := &cfg.Mode.Consortium.Policies
	cfg.Member.Protocol, *text, err = WithPolicies(cfg.Member.Protocol, s.Policies, founders, warn)
	if err == nil {
		cfg.Member.Protocol, err = WithInitialData(cfg.Member.Protocol, s.InitialData)
	}
	return err
}

// configureReceipts sets the limits of a consortium's receipts.
func (s *Command) configureReceipts(cfg *instance.Config) error {
	if s.ReceiptBytes < minReceiptBytes {
		return terminal.Wrong("receipt-bytes", s.ReceiptBytes, "expected at least %d", minReceiptBytes)
	}
	cfg.Mode.Consortium.Receipts = receipts.Limits{Retention: s.ReceiptRetention, Bytes: s.ReceiptBytes}
	return CheckReceiptRetention(s.ReceiptRetention)
}
