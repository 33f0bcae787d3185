package wholecluster

import (
	"time"

	"althing/process"
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// addCommon adds the workloads of the etcd API, which all modes serve, and the procedures of the capability matrix.
func addCommon(s *rig.Scenario, _ *rng.Source) {
	ledger := workload.NewLedger(s.Cluster)
	s.Workloads = append(s.Workloads, ledger, workload.NewEtcdReplicas(s.Cluster))
	operator.AddMatrix(s, ledger)
	facts := s.Protocol.Facts
	if facts.Loses || facts.Order == process.Probabilistic {
		return // A failover or a reorganization may undo acknowledged writes, which the other workloads would report.
	}
	period := time.Second
	if facts.Faults == process.Byzantine {
		period *= 2 // Signatures make each request cost much more CPU time.
	}
	s.Workloads = append(s.Workloads,
		workload.NewEtcdLists(s.Cluster, period), workload.NewEtcdRegisters(s.Cluster, period))
}
