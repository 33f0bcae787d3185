package member

import (
	"althing/process"
	"althing/server/dashboard"
	"althing/server/member/deploy"
	"althing/server/zones"
)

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
	log := zones.Set{Name: zones.SingleGroup, Replicas: voters,
		Quorum: max(mode.Quorum(len(voters)), len(voters)-dashboard.Survives(mode.LogProtocol().Facts, len(voters)))}
	if len(data) > 0 {
		log.Name = zones.MetaGroup
	}
	return zones.Survey(members, append([]zones.Set{log}, data...))
}
