package wholecluster

import (
	"slices"
	"time"

	"althing/process"
	"althing/server/etcd"
	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// addCommon adds the workloads of the etcd API, which all modes serve, and the procedures of the capability matrix.
func addCommon(s *rig.Scenario, _ *rng.Source) {
	c, r := s.Cluster, s.Random("etcd API")
	ledger := workload.NewLedger(c)
	s.Workloads = append(s.Workloads, ledger, workload.NewEtcdReplicas(c))
	operator.AddMatrix(s, ledger)
	s.Setup = append(s.Setup, workload.GrayFailure(c))
	facts := s.Protocol.Facts
	if facts.Loses && !facts.Seals { // Proof of work waives the checks itself, after a deep reorganization.
		return // A failover may undo acknowledged writes, which all other checks would report.
	}
	limits := drawLimits(s, r)
	if !facts.Seals { // A campaign of proof of work sends too few requests to be sure of these.
		s.Expect("etcd: transaction conflict", "etcd: watch progress", "etcd: automatic compaction",
			"etcd: lease expired", "etcd: lock contended", "etcd: revoked token refused")
	}
	period := time.Second
	switch {
	case facts.Seals:
		period *= 6 // Each request waits for several blocks.
	case facts.Faults == process.Byzantine:
		period *= 3 // Signatures make each request cost much more CPU time.
	}
	s.Workloads = append(s.Workloads, workload.NewEtcdLists(c, period), workload.NewEtcdRegisters(c, period))
	// Each seed runs only some of these, which keeps it cheap and varies what the members are busy with.
	for _, w := range []rig.Workload{
		workload.NewEtcdWatches(c, period), workload.NewEtcdLeases(c, period), workload.NewEtcdLocks(c, period),
		workload.NewEtcdQueries(c, period, limits), workload.NewMonitoring(c, period),
	} {
		if r.Below(2) == 0 {
			s.Workloads = append(s.Workloads, w)
		}
	}
	s.Procedures = append(s.Procedures, operator.Compaction(c))
	// Requests bypass the fast path while authentication is enabled, so half of the seeds never enable it.
	switch auth := operator.NewAuthentication(c); r.Below(4) {
	case 0:
		s.Procedures = append(s.Procedures, auth.Procedures()...)
	case 1:
		s.Setup = append(s.Setup, auth.Enable)
		s.Workloads = append(s.Workloads, auth.Revocations(period))
	}
}

// drawLimits makes the limits and intervals of the etcd API so small that a run reaches them.
func drawLimits(s *rig.Scenario, r *rng.Source) etcd.Limits {
	sometimes := func(low, high time.Duration) time.Duration { return r.Span(low, high) * time.Duration(r.Below(2)) }
	limits := etcd.Limits{TxnOps: 32 + r.Below(32), RequestBytes: r.Scale(128<<10, 256<<10),
		WatchBytes: r.Scale(256, 64<<10), ProgressInterval: r.Span(200*time.Millisecond, 5*time.Second)}
	retention := sometimes(3*time.Second, 20*time.Second)
	compare, scrub := sometimes(5*time.Second, 20*time.Second), sometimes(10*time.Second, 30*time.Second)
	s.Logf("etcd API: %+v, retention %v, comparison every %v, scrub every %v", limits, retention, compare, scrub)
	// This comes first, so that a mode or a procedure can override it.
	s.Configure = slices.Insert(s.Configure, 0, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
		c.TxnOps, c.RequestBytes = limits.TxnOps, limits.RequestBytes
		c.WatchBytes, c.ProgressInterval = limits.WatchBytes, limits.ProgressInterval
		c.Compaction.Period, c.CompareEvery, c.CheckDiskEvery = retention, compare, scrub
	})
	s.ReachOnLog("etcd: automatic compaction", "compacted automatically")
	return limits
}
