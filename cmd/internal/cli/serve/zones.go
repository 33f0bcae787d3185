package serve

import (
	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/capability"
	"althing/server/zones"
)

// zoneFlags label a member.
type zoneFlags struct {
	Zone           string `placeholder:"NAME"`
	LeaderPriority int    `default:"1" placeholder:"N"`
}

// FlagHelp implements terminal.FlagHelper.
func (zoneFlags) FlagHelp() map[string]string {
	return map[string]string{
		"zone": "Failure domain of this member, such as a rack, an availability zone or a region. Replicas are " +
			"spread over zones (docs/operating/zones.md).",
		"leader-priority": "From 0 to 100: leadership moves to the healthy member with the highest priority. With 0, " +
			"this member leads only while no other can.",
	}
}

func (s *Command) configureZone(cfg *instance.Config) (err error) {
	c := &cfg.Member
	if err := zones.CheckName(s.Zone); err != nil {
		return terminal.Wrong("zone", s.Zone, "%v", err)
	}
	c.Zone = s.Zone
	if c.LeaderPriority, err = zones.ParsePriority(s.LeaderPriority); err != nil {
		return terminal.Wrong("leader-priority", s.LeaderPriority, "%v", err)
	}
	if c.LeaderPriority != 0 && !capability.Of(c.Protocol.Name, false).TransfersLeadership() {
		return terminal.Wrong("leader-priority", s.LeaderPriority, "protocol %s cannot transfer the leadership to a "+
			"chosen member: remove the flag, or use a protocol such as raft", c.Protocol.Name)
	}
	return nil
}
