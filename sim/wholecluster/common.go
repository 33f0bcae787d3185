package wholecluster

import (
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// addCommon adds the workloads of the etcd API, which all modes serve, and the procedures of the capability matrix.
func addCommon(s *rig.Scenario, _ *rng.Source) {
	ledger := workload.NewLedger(s.Cluster)
	s.Workloads = append(s.Workloads, ledger)
	operator.AddMatrix(s, ledger)
}
