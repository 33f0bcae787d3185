package member

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node/stall"
)

// A stallMonitor runs the member's stall.Detector, exchanges reports with the peers, and applies the remedy while the
// member is degraded. It never waits for the disk. It implements deploy.Stalls.
type stallMonitor struct {
	host     *deploy.Host
	life     *core.Lifecycle
	detector *stall.Detector

	verdict      atomic.Pointer[stall.Verdict]
	transferring atomic.Bool
	reports      sync.Map // process.ID to peerReport
}

type peerReport struct {
	stall.Report
	received time.Time
}

func newStallMonitor(h *deploy.Host, life *core.Lifecycle) *stallMonitor {
	s := &stallMonitor{host: h, life: life, detector: stall.NewDetector(h.Election)}
	s.verdict.Store(new(stall.Verdict))
	return s
}

func (s *stallMonitor) Degraded() bool { return s.verdict.Load().Degraded }

func (s *stallMonitor) Unfit(id process.ID) bool {
	r, valid := s.reportOf(id)
	return valid && !r.Fit()
}

func (s *stallMonitor) onPeerReport(from process.ID, r stall.Report) {
	s.reports.Store(from, peerReport{r, s.host.Clock.Now()})
}

func (s *stallMonitor) reportOf(id process.ID) (r stall.Report, valid bool) {
	stored, _ := s.reports.Load(id)
	last, found := stored.(peerReport)
	return last.Report, found && s.host.Since(last.received) <= s.detector.ReportLifetime()
}

// check returns an error while the member is stalled.
func (s *stallMonitor) check() error {
	if v := s.verdict.Load(); v.Stalled {
		return fmt.Errorf("the disk is stalled: %v has been pending for %v", v.Part, v.Pending.Round(time.Second))
	}
	return nil
}

func (s *stallMonitor) run(ctx context.Context) {
	h := s.host
	for range h.Ticks(ctx, s.detector.Interval()) {
		voters := h.Store.State().Group.Voters
		peers := make(stall.Reports)
		for _, id := range voters {
			if r, valid := s.reportOf(id); valid {
				peers[id] = r
			}
		}
		v := s.detector.Step(h.Node.MeasureStalls(), slices.Collect(maps.Values(peers)), len(voters))
		v.Abstains = h.Group.Abstains()
		was := s.verdict.Swap(&v)
		h.Node.BroadcastStallReport(func(to process.ID) stall.Report {
			r := v.Report
			r.NeedsRecipient = peers.Needs(to, len(voters))
			return r
		})
		// Byzantine members could lie in their reports, so there only the protocol's view change replaces a leader.
		if h.Protocol.Facts.Faults == process.Crash {
			s.remedy(peers, len(voters))
		}
		if v.Stalled != was.Stalled || v.Degraded != was.Degraded {
			s.life.Go(func(context.Context) { s.logChange(was, &v) }) // The log may be on the same disk.
		}
	}
}

// remedy keeps this member from slowing the meta group. The ranges transfer their leaderships themselves.
func (s *stallMonitor) remedy(peers stall.Reports, voters int) {
	h := s.host
	remedy := s.detector.Remedy(stall.Situation{Leads: h.Leads(), Voters: voters, Fit: peers.Successors(h.Space.Low),
		WaitsForAll: h.Protocol.Facts.WaitsForAll})
	h.Group.SetSilent(remedy == stall.Silence)
	if remedy == stall.Transfer && !s.transferring.Swap(true) {
		s.life.Go(s.transferLeadership)
	}
}

func (s *stallMonitor) transferLeadership(ctx context.Context) {
	defer s.transferring.Store(false)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	_ = s.host.LeaveSlowDisk(ctx) // The next step tries again, or chooses silence.
}

func (s *stallMonitor) logChange(was, is *stall.Verdict) {
	log := s.host.Log.With("directory", s.host.Dir.Path)
	switch {
	case is.Degraded && !was.Degraded:
		log.Warn("the disk is much slower than those of the other members, so this member avoids leading",
			"operation", is.Part.String(), "latency", is.Latency.String(), "majority", is.Majority.String())
	case was.Degraded && !is.Degraded:
		log.Info("the disk is no longer slower than those of the other members")
	}
	switch {
	case is.Stalled && !was.Stalled:
		log.Error("the disk is stalled: check the device, or replace this member", "operation", is.Part.String(),
			"pending", is.Pending.String())
	case was.Stalled && !is.Stalled:
		log.Info("the disk responds again", "after", was.Pending.String())
	}
}
