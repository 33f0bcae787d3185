// Package mode chooses the deployment mode of a member from its protocol. Each mode is a subpackage that implements
// [deploy.Mode]:
//
//	logonly     one replicated log, with any crash fault-tolerant protocol but Raft
//	sharded     one Raft group, which can be sharded into ranges (multi-Raft) while it runs
//	bft         one replicated log with Byzantine fault tolerance
//	pow         bft's signing, with a proof-of-work chain as the log, among fixed miners or in an open network
//	dynamo      a leaderless store, beside a Raft log for members, users and buckets
//	consortium  bft's signing, with a leaderless store beside a Tendermint log
package mode

import (
	"althing/process"
	"althing/server/member/deploy"
	"althing/server/mode/bft"
	"althing/server/mode/consortium"
	"althing/server/mode/dynamo"
	"althing/server/mode/logonly"
	"althing/server/mode/pow"
	"althing/server/mode/sharded"
)

// Settings has the settings of all modes. Each mode reads only those that it needs.
type Settings struct {
	Signing bft.Signing
	Sealing pow.Settings
	Ranges  sharded.Settings
	// DataCache is the number of bytes of a leaderless store that are cached in memory; 0: 64 MiB.
	DataCache int64

	Consortium consortium.Settings
}

// A row says which protocols a mode runs, and how it is created.
type row struct {
	runs   func(process.Protocol) bool
	create func() deploy.Mode
}

// table lists the modes. The first one that runs a protocol is chosen, and the last one runs all.
func (s Settings) table(h *deploy.Host) []row {
	return []row{
		{consortium.Runs, func() deploy.Mode { return consortium.New(h, s.Signing, s.Consortium, s.DataCache) }},
		{s.Sealing.RunsOpen, func() deploy.Mode { return pow.NewOpen(h, s.Signing, s.Sealing) }},
		{pow.Runs, func() deploy.Mode { return pow.New(h, s.Signing, s.Sealing) }},
		{bft.Runs, func() deploy.Mode { return bft.New(h, s.Signing) }},
		{dynamo.Runs, func() deploy.Mode { return dynamo.New(h, s.DataCache) }},
		{sharded.Runs, func() deploy.Mode { return sharded.New(h, s.Ranges) }},
		{logonly.Runs, func() deploy.Mode { return logonly.New(h) }},
	}
}

// New returns the mode for a member's protocol. The method value is meant for member.Config.Mode.
func (s Settings) New(h *deploy.Host) deploy.Mode { return sharded.WithAdminService(h, s.choose(h)) }

func (s Settings) choose(h *deploy.Host) deploy.Mode {
	for _, r := range s.table(h) {
		if r.runs(h.Protocol) {
			return r.create()
		}
	}
	panic("no mode runs protocol " + h.Protocol.Name)
}
