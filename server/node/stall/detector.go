// Package stall detects gray failures: a disk that hangs or is very slow while its member still answers heartbeats,
// so that no election replaces it.
//
// Each member measures itself, and sends a [Report] to its peers. A [Detector] is a pure state machine that turns
// the measurements and the peers' reports into two verdicts:
//
//   - Stalled is absolute: one operation has been pending for seconds. Health checks fail.
//   - Degraded is relative: the member is much slower than a majority of the voters, and should not lead. If all disks
//     are slow, no member is degraded, so the leadership stays where it is. See [Detector.Remedy].
package stall

import (
	"slices"
	"time"
)

// ProbeInterval is how often a member syncs a file in its data directory, so that an idle disk is measured too.
const ProbeInterval = time.Second

const (
	// minTimeout is the least unit of the limits below. Healthy disks pause for longer than a short election timeout.
	minTimeout = 500 * time.Millisecond

	// A disk is hung if an operation is pending for one timeout, and hungRatio times as long as the majority needs.
	hungRatio = 4
	// applyTimeouts replaces the one timeout for a batch of entries, which may be a large deletion or a split.
	applyTimeouts = 2

	// A disk is slow if every operation takes slowRatio times as long as the majority needs, and at least slowFloor.
	// That must last for slowOperations and slowTimeouts, which is longer than a checkpoint disturbs the WAL.
	slowRatio      = 20
	slowFloor      = 20 * time.Millisecond
	slowOperations = 3
	slowTimeouts   = 2

	// stalledTimeouts is how long an operation is pending before health checks fail.
	stalledTimeouts = 4
	// holdTimeouts is how long a member stays degraded after the last evidence. It bounds the rate of transfers.
	holdTimeouts = 10
	// latencyLifetime is how long a measured latency counts. By then the next probe has completed, or is pending.
	latencyLifetime = 2 * ProbeInterval
)

// A Report is what a member says of itself.
type Report struct {
	Latency  time.Duration // of its slowest part, recent or pending
	Stalled  bool
	Degraded bool
	// Abstains means that the member casts no vote until a peer has repaired it.
	Abstains bool
	// NeedsRecipient means that the member hears from no majority of the voters without the recipient of the report.
	NeedsRecipient bool
}

// Fit reports whether the member may take over a leadership.
func (r Report) Fit() bool { return !r.Stalled && !r.Degraded && !r.Abstains }

// A Verdict is a Report with its reasons.
type Verdict struct {
	Report
	Part     Part          // that has the Latency
	Pending  time.Duration // the age of the oldest operation in progress
	Majority time.Duration // the latency that a majority of the voters achieve; 0 if too few have reported
}

// A Detector judges one member. It reads no clock: each Step advances its time by Interval. So a pause of the whole
// process, which also stops the caller, is not mistaken for a stall.
type Detector struct {
	timeout       time.Duration
	now           time.Duration
	parts         [parts]history
	degradedUntil time.Duration
	transferUntil time.Duration // see Remedy; 0 unless the member is a degraded leader
}

// A history is what a Detector remembers of one Part.
type history struct {
	pending    time.Duration
	latency    time.Duration // the mean of the last reading that had operations
	measuredAt time.Duration
	slowCount  int // consecutive slow operations
	slowSince  time.Duration
}

// NewDetector returns a detector for a member with the given (shortest) election timeout.
func NewDetector(election time.Duration) *Detector {
	return &Detector{timeout: max(election, minTimeout)}
}

// Interval returns the time between two calls of Step.
func (d *Detector) Interval() time.Duration { return d.timeout / 5 }

// ReportLifetime returns how long a peer's report is valid.
func (d *Detector) ReportLifetime() time.Duration { return d.timeout }

// Step takes the member's next sample and the valid reports of the other voters. voters counts all voters.
func (d *Detector) Step(s Sample, peers []Report, voters int) Verdict {
	d.now += d.Interval()
	majority, known := majorityLatency(peers, voters)
	v := Verdict{Majority: majority}
	lags := false
	for i := range d.parts {
		part, h := Part(i), &d.parts[i]
		d.record(h, s[part], majority, known)
		lags = lags || known && d.hung(part, majority) || d.slow(h, s[part])
		latency := h.pending
		if d.now-h.measuredAt <= latencyLifetime {
			latency = max(latency, h.latency)
		}
		if latency > v.Latency {
			v.Latency, v.Part = latency, part
		}
		v.Pending = max(v.Pending, h.pending)
	}
	v.Stalled = v.Pending >= stalledTimeouts*d.timeout
	// A stall may block the connections on which the reports arrive, so it does not end the verdict.
	if lags || v.Stalled && d.now <= d.degradedUntil {
		d.degradedUntil = d.now + holdTimeouts*d.timeout
	}
	v.Degraded = d.now < d.degradedUntil
	return v
}

// majorityLatency returns the latency that a majority of the voters achieve without this member. If there is no such
// majority, every quorum includes this member, and another leader would be no faster.
func majorityLatency(peers []Report, voters int) (latency time.Duration, known bool) {
	if len(peers) <= voters/2 {
		return 0, false
	}
	latencies := make([]time.Duration, len(peers))
	for i, p := range peers {
		latencies[i] = p.Latency
	}
	slices.Sort(latencies)
	return latencies[voters/2], true
}

func (d *Detector) record(h *history, r Reading, majority time.Duration, known bool) {
	h.pending = min(r.Pending, h.pending+d.Interval())
	if r.Count == 0 {
		return
	}
	if !known || r.Min < slowFloor || r.Min/slowRatio < majority {
		h.slowCount = 0
	} else if h.slowCount += r.Count; h.slowCount == r.Count {
		h.slowSince = d.now
	}
	h.latency, h.measuredAt = r.Mean, d.now
}

func (d *Detector) hung(part Part, majority time.Duration) bool {
	limit, pending := d.timeout, d.parts[part].pending
	if part == Apply {
		limit *= applyTimeouts
	}
	return pending >= limit && pending/hungRatio >= majority
}

// slow needs a new operation as evidence, or an idle WAL would stay slow forever.
func (d *Detector) slow(h *history, r Reading) bool {
	return r.Count > 0 && h.slowCount >= slowOperations && d.now-h.slowSince >= slowTimeouts*d.timeout
}
