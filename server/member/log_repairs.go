package member

import (
	"fmt"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// newLogRepairs returns the member's core.LogRepairs, which advises in terms of flags and commands.
func newLogRepairs(h *deploy.Host, a *advisor, discard []string) *core.LogRepairs {
	return &core.LogRepairs{
		Log: h.Log, Discard: discard, ForceSetting: "--force-new-cluster", DiscardSetting: "--discard-damaged-log",
		Identity: func() *core.Identity { return h.Self.Identity() }, Names: h.Names, LogName: logName,
		IsOnly: a.isOnly, Repaired: func(detail string) { h.Repaired("wal", detail) },
		Unfinished: func(group uint32, why string) { h.Repairs.SetUnfinished(fmt.Sprint("log ", group), why) },
		Recovery: func(group uint32, d *process.Damage) string {
			if a.isOnly() {
				return a.recovery()
			}
			advice := a.capabilities().LostAll()
			if d.State && group != kv.MetaGroup {
				advice += ". A restore also drops the later writes to the other ranges. To keep those and give up " +
					"this range instead, stop all members, and restart one with --force-new-cluster, which first " +
					"lists the keys that it lacks"
			}
			return advice
		},
	}
}

func logName(group uint32) string {
	if group == kv.MetaGroup {
		return "the log"
	}
	return fmt.Sprintf("the log of range %d", group)
}
