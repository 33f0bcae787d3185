package member

import (
	"althing/process"
	"althing/server/dashboard"
	"althing/server/doctor"
	"althing/server/member/deploy"
	"althing/server/zones"
)

// describeZones fills in the fields about zones and labels.
func (w *Waiting) describeZones(h *deploy.Host, mode deploy.Mode) {
	w.PendingFlags, w.LabelsPending = h.Server.LabelsPending()
	problems := mode.ZoneProblems()
	w.Zones, w.ZoneShortages = surveyZones(h, mode), problems.Shortages
	if problems.Pending != "" {
		w.PendingFlags, w.LabelsPending = []string{"--zone"}, problems.Pending
	}
}

// surveyZones computes which zone losses the member's log and the mode's data survive; nil if no member has a zone.
func surveyZones(h *deploy.Host, mode deploy.Mode) *zones.Report {
	if !h.Store.UsesLabels() {
		return nil
	}
	var members []zones.Member
	for _, m := range h.Store.Members() {
		members = append(members, zones.Member{ID: process.ID(m.Replica), Name: h.NameOf(&m), Zone: m.Zone})
	}
	voters, data := h.Store.State().Group.Voters, mode.ReplicaSets()
	log := zones.Set{Name: zones.SingleGroup, Replicas: voters, Quorum: votersNeeded(mode, len(voters))}
	if len(data) > 0 {
		log.Name = zones.MetaGroup
	}
	return zones.Survey(members, append([]zones.Set{log}, data...))
}

// votersNeeded returns how many voters must survive for the log to continue, after an election if need be.
func votersNeeded(mode deploy.Mode, voters int) int {
	p := mode.LogProtocol()
	if p.Facts.Seals { // Any two miners confirm each other's blocks.
		return min(voters, 2)
	}
	return max(mode.Quorum(voters), doctor.Needed(p.Name, voters, dashboard.Survives(p.Facts, voters)))
}
