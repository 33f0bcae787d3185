package wholecluster

import (
	"strings"
	"time"

	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/member"
	"althing/server/mode"
	"althing/server/mode/consortium"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// The rare paths of a consortium.
const (
	consortiumAgreement     = "consortium: agreement to keep or drop a transaction"
	consortiumStateTransfer = "consortium: state transfer"
)

var consortiumMode = Mode{Name: "consortium", Rows: []string{"pnyx"}, plan: planConsortium,
	Required: append([]string{consortiumAgreement, consortiumStateTransfer, signedChange},
		workload.ConsortiumEvents...)}

func planConsortium(s *rig.Scenario, r *rng.Source) {
	// A proxy needs four members. Signatures take most of the time, and their number grows with the square of the size.
	s.Size = rng.Pick(r, []int{4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 7})
	s.Heartbeat, s.Election = 250*time.Millisecond, time.Second
	s.MaxOffset = 4 * time.Minute // Members reject a proxy whose clock is more than 5 minutes ahead of theirs.
	s.Tolerates = func(n int) int { return (n - 1) / 3 }
	s.MinSize = 4
	charter := workload.NewCharter(s.Cluster, r, keyOf, operatorKey())
	addSigningWith(s, charter.Key)
	s.Approve = charter.Approve
	s.Procedures = append(s.Procedures, rig.Procedure{Name: "change of policies", Run: charter.ChangePolicies})
	proxy := newProxyHost(s.Cluster, "proxy", 0)
	s.Setup, s.Admin = append(s.Setup, proxy.boot), proxy.admin
	w := workload.NewConsortium(s.Cluster, r, charter)
	addPolicies(s, charter)
	barrierEvery := uint64(r.Scale(8, 256))
	s.Configure = append(s.Configure, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
		c.Protocol = observed(c.Protocol, barrierEvery, func(self process.ID, m process.Msg) {
			if state, ok := m.(*pnyx.State); ok && state.By != self {
				s.Reach(consortiumStateTransfer)
			} else if m.Kind() == "Precommit" {
				s.Reach(consortiumAgreement)
			}
		})
	})
	s.BeforeBackup, s.BeforeRestore = w.BeforeBackup, w.BeforeRestore
	s.Workloads = append(s.Workloads, w)
	addCommon(s, r)
}

// addPolicies gives the founders the first policies, at every start. A joiner gets none. Restored members get those
// in the backup, unless those cannot be met by them.
func addPolicies(s *rig.Scenario, charter *workload.Charter) {
	text := charter.Policies()
	if len(text) == 0 {
		return
	}
	s.Logf("policies:\n%s", text)
	s.Configure = append(s.Configure, func(m *rig.Machine, c *member.Config, settings *mode.Settings) {
		if len(m.Join)+len(m.Others) > 0 {
			return
		}
		file := text
		if strings.HasPrefix(m.Name, "r") && !charter.FitsFounders() {
			file = append([]byte("# A new file.\n"), text...)
		} else if strings.HasPrefix(m.Name, "r") {
			file = charter.Policies()
		}
		rules, err := policy.Parse(file)
		if err != nil {
			panic(err) // The charter has written them.
		}
		c.Protocol, settings.Consortium.Policies = pnyx.Under(pnyx.Policed(rules)), file
		c.Protocol.Variant = consortium.PoliciesVariant(file)
	})
}
