// Package operator has the procedures that an operator runs on a simulated cluster, as the manual describes them.
package operator

import (
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// AddMatrix adds the procedures of the cluster's row of the capability matrix. The ledger checks backups.
func AddMatrix(s *rig.Scenario, _ *workload.Ledger) {
	s.Procedures = append(s.Procedures, RollingRestart(s.Cluster))
}
