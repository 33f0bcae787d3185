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
	// minCheckInterval bounds how often corruption and disk checks run, because each reads all data.
	minCheckInterval = time.Second
	// minCompactHashInterval does so for CompactHashCheck. etcd gets these hashes from its compactions at no cost, so
	// its default interval would be too short here.
	minCompactHashInterval = time.Hour
)

// features are the names of etcd's feature gates.
var features = []string{"AllAlpha", "AllBeta", "CompactHashCheck", "FastLeaseKeepAlive", "InitialCorruptCheck",
	"LeaseCheckpoint", "LeaseCheckpointPersist", "PriorityRequest", "SetMemberLocalAddr", "StopGRPCServiceOnDefrag",
	"TxnModeWriteWithSharedBuffer"}

// corruptionChecks are the feature gates that have an effect here.
var corruptionChecks = []string{"InitialCorruptCheck", "CompactHashCheck"}

// configureFeatureGates reads the feature gates, and schedules the corruption and disk checks.
func (s *Command) configureFeatureGates(cfg *instance.Config) error {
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
		cfg.Warnings = append(cfg.Warnings, "features of etcd that change nothing here: --feature-gates="+
			strings.Join(idle, ","))
	}
	if d := s.CorruptCheckTime; d != 0 && d < minCheckInterval {
		return terminal.Wrong("corrupt-check-time", d, "expected at least %v, or 0 for never", minCheckInterval)
	}
	if d := s.DiskCheckTime; d != 0 && d < minCheckInterval {
		return terminal.Wrong("disk-check-time", d, "expected at least %v, or 0 for never", minCheckInterval)
	}
	c := &cfg.Member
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
