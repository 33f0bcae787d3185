package main

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/internal/terminal"
)

const (
	// leastCompareTime is the shortest time between two comparisons of all data, which read all of them.
	leastCompareTime = time.Second
	// leastCompactTime is that of CompactHashCheck. Etcd has its hashes from compactions, for nothing.
	leastCompactTime = time.Hour
)

// features are the experimental features that etcd can switch on or off.
var features = []string{"AllAlpha", "AllBeta", "CompactHashCheck", "FastLeaseKeepAlive", "InitialCorruptCheck",
	"LeaseCheckpoint", "LeaseCheckpointPersist", "PriorityRequest", "SetMemberLocalAddr", "StopGRPCServiceOnDefrag",
	"TxnModeWriteWithSharedBuffer"}

// comparing are the features that have members compare their data. The others change nothing here.
var comparing = []string{"InitialCorruptCheck", "CompactHashCheck"}

// gates reads the experimental features, and when members compare their data.
func (s *serveCommand) gates(p *plan) error {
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
		case slices.Contains(comparing, name):
			on[name] = value
		default:
			idle = append(idle, gate)
		}
	}
	if len(idle) > 0 {
		p.remarks = append(p.remarks, "features of etcd that change nothing here: --feature-gates="+
			strings.Join(idle, ","))
	}
	if d := s.CorruptCheckTime; d != 0 && d < leastCompareTime {
		return terminal.Wrong("corrupt-check-time", d, "expected at least %v, or 0 for never", leastCompareTime)
	}
	if d := s.DiskCheckTime; d != 0 && d < leastCompareTime {
		return terminal.Wrong("disk-check-time", d, "expected at least %v, or 0 for never", leastCompareTime)
	}
	c := &p.config
	c.CheckDiskEvery = s.DiskCheckTime
	for _, name := range comparing {
		if _, chosen := on[name]; !chosen {
			on[name] = all
		}
	}
	c.CompareAtStart = s.InitialCorruptCheck || on["InitialCorruptCheck"]
	c.CompareEvery = s.CorruptCheckTime
	if s.CompactHashCheckEnabled || on["CompactHashCheck"] {
		every := max(s.CompactHashCheckTime, leastCompactTime)
		if c.CompareEvery == 0 || every < c.CompareEvery {
			c.CompareEvery = every
		}
	}
	return nil
}
