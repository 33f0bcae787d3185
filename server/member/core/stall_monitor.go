package core

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/node"
	"althing/server/node/stall"
)

// StallOptions configure a StallMonitor.
type StallOptions struct {
	Env
	Life     *Lifecycle
	Log      *slog.Logger
	Election time.Duration
	Facts    process.Facts

	// SlowApply, if set, is logged when applying entries stalls, for a machine that may not be waiting for the disk.
	SlowApply string

	// Voters returns the voters of the group.
	Voters func() []process.ID
	// LowDisk reports whether the disk of a member is nearly full.
	LowDisk func(process.ID) bool
	// Resign transfers the leadership to a fit member.
	Resign func(context.Context) error
}

// A StallMonitor runs the member's stall.Detector, exchanges reports with the peers, and applies the remedy while the
// member is degraded. It never waits for the disk.
type StallMonitor struct {
	o        StallOptions
	detector *stall.Detector

	verdict      atomic.Pointer[stall.Verdict]
	transferring atomic.Bool
	reports      sync.Map // process.ID to peerReport
}

type peerReport struct {
	stall.Report
	received time.Time
}

// NewStallMonitor returns a monitor that accepts reports, and measures nothing until Run.
func NewStallMonitor(o StallOptions) *StallMonitor {
	s := &StallMonitor{o: o, detector: stall.NewDetector(o.Election)}
	s.verdict.Store(new(stall.Verdict))
	return s
}

// Verdict returns the latest verdict on this member.
func (s *StallMonitor) Verdict() *stall.Verdict { return s.verdict.Load() }

// Degraded reports whether this member is so much slower than the others that it should not lead.
func (s *StallMonitor) Degraded() bool { return s.verdict.Load().Degraded }

// Unfit reports whether a peer has recently said that it is stalled or degraded.
func (s *StallMonitor) Unfit(id process.ID) bool {
	r, valid := s.reportOf(id)
	return valid && !r.Fit()
}

// CanLead reports whether a peer has recently said that it is fit, and is not worse connected than this member: it
// needs this member for a majority only if this member needs it too.
func (s *StallMonitor) CanLead(id process.ID) bool {
	voters := s.o.Voters()
	peers := s.reportsOf(voters)
	r, valid := peers[id]
	return valid && r.Fit() && (!r.NeedsRecipient || peers.Needs(id, len(voters)))
}

// Heard reports whether a peer has sent a report within the last election timeout.
func (s *StallMonitor) Heard(id process.ID) bool {
	_, valid := s.reportOf(id)
	return valid
}

// OnPeerReport implements node.Options.OnStallReport.
func (s *StallMonitor) OnPeerReport(from process.ID, r stall.Report) {
	s.reports.Store(from, peerReport{r, s.o.Clock.Now()})
}

func (s *StallMonitor) reportOf(id process.ID) (r stall.Report, valid bool) {
	stored, _ := s.reports.Load(id)
	last, found := stored.(peerReport)
	return last.Report, found && s.o.Since(last.received) <= s.detector.ReportLifetime()
}

func (s *StallMonitor) reportsOf(voters []process.ID) stall.Reports {
	peers := make(stall.Reports)
	for _, id := range voters {
		if report, valid := s.reportOf(id); valid {
			peers[id] = report
		}
	}
	return peers
}

// Check returns an error while the member is stalled.
func (s *StallMonitor) Check() error {
	if v := s.verdict.Load(); v.Stalled {
		return fmt.Errorf("the disk is stalled: %v has been pending for %v", v.Part, v.Pending.Round(time.Second))
	}
	return nil
}

// Run monitors the node of a replica until ctx ends.
func (s *StallMonitor) Run(ctx context.Context, r Replica) {
	for range s.o.Ticks(ctx, s.detector.Interval()) {
		if r.Node.Err() != nil { // What has failed stays pending.
			return
		}
		voters := s.o.Voters()
		peers := s.reportsOf(voters)
		v := s.detector.Step(r.Node.MeasureStalls(), slices.Collect(maps.Values(peers)), len(voters))
		v.Abstains = r.Group.Abstains()
		was := s.verdict.Swap(&v)
		r.Node.BroadcastStallReport(func(to process.ID) stall.Report {
			report := v.Report
			report.NeedsRecipient = peers.Needs(to, len(voters))
			return report
		})
		// Byzantine members could lie in their reports, so there only the protocol's view change replaces a leader.
		if s.o.Facts.Faults == process.Crash {
			s.remedy(r.Group, stall.Situation{Leads: r.Leads(), Voters: len(voters),
				Fit: peers.Successors(s.o.LowDisk), WaitsForAll: s.o.Facts.WaitsForAll})
		}
		if v.Stalled != was.Stalled || v.Degraded != was.Degraded {
			s.o.Life.Go(func(context.Context) { s.logChange(was, &v) }) // The log may be on the same disk.
		}
	}
}

// remedy keeps this member from slowing a group.
func (s *StallMonitor) remedy(g *node.Group, now stall.Situation) {
	remedy := s.detector.Remedy(now)
	g.SetSilent(remedy == stall.Silence)
	if remedy == stall.Transfer && !s.transferring.Swap(true) {
		s.o.Life.Go(s.resign)
	}
}

func (s *StallMonitor) resign(ctx context.Context) {
	defer s.transferring.Store(false)
	ctx, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	_ = s.o.Resign(ctx) // The next step tries again, or chooses silence.
}

func (s *StallMonitor) logChange(was, is *stall.Verdict) {
	log := s.o.Log
	if s.o.SlowApply != "" && is.Part == stall.Apply && (is.Stalled || is.Degraded) {
		if is.Stalled && !was.Stalled {
			log.Error(s.o.SlowApply, "pending", is.Pending.String())
		} else if !is.Stalled {
			log.Warn(s.o.SlowApply, "latency", is.Latency.String())
		}
		return
	}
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
