package serve

import (
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/protocol/raft"
	"althing/server/ranges"
)

// rangeFlags are the flags of serve for a cluster whose keys are divided into ranges.
type rangeFlags struct {
	Ranges           int           `placeholder:"N"`
	RangeCopies      int           `default:"3" placeholder:"N"`
	RangeOrder       string        `enum:"sequencer,clock" default:"sequencer"`
	ClockUncertainty time.Duration `placeholder:"TIME"`
}

// FlagHelp implements terminal.FlagHelper.
func (rangeFlags) FlagHelp() map[string]string {
	return map[string]string{
		"ranges": "Divide the keys into so many ranges, each a group of its own, as soon as all members are of this " +
			"release (docs/operating/sharding.md). It cannot be undone, and is ignored once the cluster is divided.",
		"range-copies": "With --ranges: replicas of each range.",
		"range-order": "With --ranges: where revisions come from. sequencer is a small group; clock is for members " +
			"far apart with good clocks.",
		"clock-uncertainty": "With revisions from clocks: how far this member's is from the true time at most " +
			"(default: what the kernel says).",
	}
}

// CheckRanges checks the value of --ranges.
func CheckRanges(n int, protocol string) error {
	switch {
	case n < 0 || n > ranges.MaxRanges:
		return terminal.Wrong("ranges", n, "expected from 1 to %d", ranges.MaxRanges)
	case n > 0 && protocol != raft.Protocol.Name:
		return terminal.Wrong("ranges", n, "works only with --protocol=raft, not with %s", protocol)
	}
	return nil
}

func (s *Command) ranges(p *instance.Config) error {
	byClock := s.RangeOrder == "clock"
	switch {
	case s.ClockUncertainty < 0 || s.ClockUncertainty > time.Second:
		return terminal.Wrong("clock-uncertainty", s.ClockUncertainty, "expected at most 1s, such as 5ms")
	case s.RangeCopies < 1 || s.RangeCopies > ranges.MaxCopies:
		return terminal.Wrong("range-copies", s.RangeCopies, "expected from 1 to %d", ranges.MaxCopies)
	case byClock && s.Ranges == 0:
		return terminal.Wrong("range-order", s.RangeOrder, "needs --ranges")
	}
	if p.Member.Ranges.Uncertainty = s.ClockUncertainty; s.Ranges > 0 {
		settings := ranges.DefaultSettings(s.Ranges)
		settings.Copies, settings.Clock, p.Member.Ranges.Shard = s.RangeCopies, byClock, &settings
	}
	return CheckRanges(s.Ranges, s.Protocol)
}
