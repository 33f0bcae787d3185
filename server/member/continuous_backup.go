package member

import (
	"slices"

	"althing/server/archive"
	"althing/server/capability"
	"althing/server/kv"
	"althing/server/member/deploy"
	"althing/server/telemetry"
)

// startArchiver starts this member's part in continuous backup. It returns nil if there is none.
func startArchiver(h *deploy.Host, s archive.Settings) *archive.Archiver {
	if s.Store == nil {
		return nil
	}
	server, mode := h.Server, capability.Of(h.Protocol.Name, false)
	a := archive.Start(archive.Options{
		Settings: s, Env: h.Env, Log: h.Log, Cluster: h.Self.Cluster(), Member: h.Self.Member(),
		Protocol: h.Protocol.Name, Continuous: mode.ArchivesChanges(),
		Restored:    h.Self.Identity().Restored,
		NeedsQuorum: !h.Protocol.Facts.Seals && !mode.Leaderless(),
		Feed:        server.ChangeFeed(), Metadata: h.Store, Scratch: server.Scratch, Ready: server.CaughtUp(),
		Rank: func() int {
			return max(0, slices.IndexFunc(h.Store.Members(), func(m kv.Member) bool { return m.ID == server.Member }))
		},
	})
	h.Metrics.WatchContinuousBackup(func() telemetry.BackupSample { return telemetry.BackupSample(a.Status()) })
	return a
}
