package serve

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
)

const (
	// minCheckInterval is the shortest time between two comparisons of all data, which read all of them.
	minCheckInterval = time.Second
	// minCompactHashInterval is that of CompactHashCheck. Etcd has its hashes from compactions, for nothing.
	minCompactHashInterval = time.Hour
)

// features are the experimental features that etcd can switch on or off.
var features = []string{"AllAlpha", "AllBeta", "CompactHashCheck", "FastLeaseKeepAlive", "InitialCorruptCheck",
	"LeaseCheckpoint", "LeaseCheckpointPersist", "PriorityRequest", "SetMemberLocalAddr", "StopGRPCServiceOnDefrag",
	"TxnModeWriteWithSharedBuffer"}

// corruptionChecks are the features that have members compare their data. The others change nothing here.
var corruptionChecks = []string{"InitialCorruptCheck", "CompactHashCheck"}

// gates reads the experimental features, and when members compare their data.
func (s *Command) gates(p *instance.Config) error {
	var idle []string
	all, on := false, make(map[string]bool)
	for _, gate := range s.FeatureGates {
		name, text, _ := strings.Cut(strings.TrimSpace(gate), "=")
		value, err := strconv.ParseBool(text)
		switch {
		case err != nil || !slices.Contains(features, name):
			return terminal.Wrong("feature-gates", gate, "expected NAME=true or NAME=false, with one of %s",
				strings.Join(features, ", "))
		case name == "AllAlpha":
			all = value
		case slices.Contains(corruptionChecks, name):
			on[name] = value
		default:
			idle = append(idle, gate)
		}
	}
	if len(idle) > 0 {
		p.Warnings = append(p.Warnings, "features of etcd that change nothing here: --feature-gates="+
			strings.Join(idle, ","))
	}
	if d := s.CorruptCheckTime; d != 0 && d < minCheckInterval {
		return terminal.Wrong("corrupt-check-time", d, "expected at least %v, or 0 for never", minCheckInterval)
	}
	if d := s.DiskCheckTime; d != 0 && d < minCheckInterval {
		return terminal.Wrong("disk-check-time", d, "expected at least %v, or 0 for never", minCheckInterval)
	}
	c := &p.Member
	c.CheckDiskEvery = s.DiskCheckTime
	for _, name := range corruptionChecks {
		if _, chosen := on[name]; !chosen {
			on[name] = all
		}
	}
	c.CompareAtStart = s.InitialCorruptCheck || on["InitialCorruptCheck"]
	c.CompareEvery = s.CorruptCheckTime
	if s.CompactHashCheckEnabled || on["CompactHashCheck"] {
		every := max(s.CompactHashCheckTime, minCompactHashInterval)
		if c.CompareEvery == 0 || every < c.CompareEvery {
			c.CompareEvery = every
		}
	}
	return nil
}
