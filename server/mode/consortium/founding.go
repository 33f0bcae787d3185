package consortium

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/governance"
	"althing/server/member/core"
)

const (
	// foundingFile, in the data directory, is a founder's copy of --policies. Operators edit the original to change the
	// policies, but the member needs it until the change has reached its store.
	foundingFile = "founding-policies.yaml"
	// policiesMark begins the Variant of a cluster that is founded with policies.
	policiesMark = "policies "
)

var errFoundingLost = errors.New("this member has lost the policies that the consortium was founded with: restart it " +
	"with that file as --policies")

// founding has the policies of era 1.
type founding struct {
	file     []byte // of --policies at the first start
	lost     bool   // this member does not have that, like every joiner
	policies []byte // the same, unless they are from a backup
	// numbers are those of the founders in the policies, if these are from a backup. Otherwise they are replica IDs.
	numbers    map[process.ID]process.ID
	lastNumber process.ID // The policies may still list former members, whose numbers must not be given again.
}

// PoliciesVariant returns the start of the Variant of a cluster that is founded with policies.
func PoliciesVariant(policies []byte) string { return policiesMark + governance.Fingerprint(policies) }

// foundedWith reports whether a cluster with a Variant was founded with a file of policies, or with none.
func foundedWith(variant string, file []byte) bool {
	if len(file) == 0 {
		return !strings.HasPrefix(variant, policiesMark)
	}
	return strings.HasPrefix(variant, PoliciesVariant(file))
}

// VariantError takes a variant for the policies and the initial data.
func (m *Mode) VariantError(created string) error {
	h, kept := m.Host, ""
	if file, _ := h.FS.ReadFile(h.Dir.Join(foundingFile)); len(file) > 0 && foundedWith(created, file) {
		kept = " (" + h.Dir.Join(foundingFile) + " is a copy)"
	}
	return fmt.Errorf("%s was created with other policies or initial data, or with none: start with the same "+
		"--policies%s and --initial-data. A member needs them until it has approved or learned of a change with "+
		"althing tx change", h.Dir.Path, kept)
}

// foundingRules sets m.founding. It returns the rules of era 1, or nil if they are those of the protocol.
func (m *Mode) foundingRules() (pnyx.Rules, error) {
	h, id, file := m.Host, m.Host.Self.Identity(), m.settings.Policies
	flagged := !id.Amended || foundedWith(id.Variant, file)
	if !flagged && foundedWith(id.Variant, nil) {
		file = nil
	} else if !flagged {
		if file, _ = h.FS.ReadFile(h.Dir.Join(foundingFile)); !foundedWith(id.Variant, file) {
			m.founding.lost = true
			return uniform{errFoundingLost.Error()}, nil
		}
	}
	m.founding = founding{file: file, policies: file}
	if err := m.keepFoundingFile(); err != nil {
		h.Log.Debug("could not copy the policies", "error", err) // The first change tries again.
	}
	if rules, err := m.restoredRules(id); rules != nil || err != nil || flagged {
		return rules, err
	}
	if len(file) == 0 {
		return uniform{}, nil
	}
	return governance.Founding(id.Cluster, numberedByReplica(id), file).Rules()
}

// numberedByReplica returns all members that this one knows, as far as the rules of era 1 need them.
func numberedByReplica(id *core.Identity) (all governance.Members) {
	for replica := range id.Keys {
		all = append(all, governance.Member{Replica: replica})
	}
	return all
}

// uniform are rules that treat all transactions alike: they refuse them for a reason, or allow them if it is empty.
type uniform struct{ refusal string }

// Refuses implements pnyx.Rules.
func (u uniform) Refuses(*pnyx.Transaction) string { return u.refusal }

// Enough implements pnyx.Rules.
func (u uniform) Enough(*pnyx.Transaction, []process.ID) bool { return u.refusal == "" }

// keepFoundingFile writes foundingFile, unless it is there or not needed.
func (m *Mode) keepFoundingFile() error {
	h, file := m.Host, m.founding.file
	if old, _ := h.FS.ReadFile(h.Dir.Join(foundingFile)); len(file) == 0 || bytes.Equal(old, file) {
		return nil
	}
	return h.FS.WriteFile(h.Dir.Join(foundingFile), file)
}

// amend frees the member from its founding flags, and makes earlier releases refuse its directory. The initial data are
// in the WAL since the first start.
func (m *Mode) amend() error {
	if m.amended.Load() {
		return nil
	}
	err := m.keepFoundingFile()
	if err == nil {
		err = m.Host.Self.Update(func(id *core.Identity) bool {
			id.Format, id.Amended = core.AmendableFormat, true
			return true
		})
	}
	if err != nil {
		return fmt.Errorf("note the change in the data directory: %w", err)
	}
	m.amended.Store(true)
	return nil
}
