package serve

import (
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/protocol/raft"
	"althing/server/ranges"
)

// rangeFlags are for a sharded cluster.
type rangeFlags struct {
	Ranges           int           `placeholder:"N"`
	RangeCopies      int           `default:"3" placeholder:"N"`
	RangeOrder       string        `enum:"sequencer,clock" default:"sequencer"`
	ClockUncertainty time.Duration `placeholder:"TIME"`

	DiscardMissingRanges string `placeholder:"TOKEN"`
}

// FlagHelp implements terminal.FlagHelper.
func (rangeFlags) FlagHelp() map[string]string {
	return map[string]string{
		"ranges": "Shard the keys into this many ranges, each a Raft group, once all members run a version that " +
			"supports it (docs/operating/sharding.md). This cannot be undone, and is ignored if the cluster is " +
			"sharded.",
		"range-copies": "With --ranges: replicas of each range.",
		"range-order": "With --ranges: the source of revisions. sequencer is a small Raft group; clock is for " +
			"distant members with synchronized clocks.",
		"clock-uncertainty": "With --range-order=clock: the largest error of this member's clock (default: the " +
			"kernel's estimate).",
		"discard-missing-ranges": "With --force-new-cluster: continue without the keys of which this member has no " +
			"replica. The member prints them with the token, which is valid for that one loss.",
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

func (s *Command) configureSharding(cfg *instance.Config) error {
	byClock := s.RangeOrder == "clock"
	switch {
	case s.ClockUncertainty < 0 || s.ClockUncertainty > time.Second:
		return terminal.Wrong("clock-uncertainty", s.ClockUncertainty, "expected at most 1s, such as 5ms")
	case s.RangeCopies < 1 || s.RangeCopies > ranges.MaxCopies:
		return terminal.Wrong("range-copies", s.RangeCopies, "expected from 1 to %d", ranges.MaxCopies)
	case byClock && s.Ranges == 0:
		return terminal.Wrong("range-order", s.RangeOrder, "needs --ranges")
	}
	cfg.Mode.Ranges.DiscardMissing = s.DiscardMissingRanges
	if cfg.Mode.Ranges.Uncertainty = s.ClockUncertainty; s.Ranges > 0 {
		settings := ranges.DefaultSettings(s.Ranges)
		settings.Copies, settings.Clock, cfg.Mode.Ranges.Shard = s.RangeCopies, byClock, &settings
	}
	return CheckRanges(s.Ranges, s.Protocol)
}
