package member

import (
	"althing/server/member/deploy"
)

// refillKey is the key of the unfinished repair that says why no snapshot arrives.
const refillKey = "refill"

// refillReporter returns node.Options.Refill: nil unless the store replaces a damaged one. The function logs each new
// reason for the wait, and lists it as an unfinished repair.
func refillReporter(h *deploy.Host, a *advisor) func(why string) {
	if !h.Repairs.Pending(storeDir) {
		return nil
	}
	last := ""
	return func(why string) {
		if why == last {
			return
		}
		if last = why; why != "" {
			why = "no snapshot can replace the damaged store yet: " + why + ". " +
				a.capabilities().NoSnapshot(a.target())
			h.Log.Error(why)
		}
		h.Repairs.SetUnfinished(refillKey, why)
	}
}
