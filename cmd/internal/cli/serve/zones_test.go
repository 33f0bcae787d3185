package serve

import (
	"strings"
	"testing"

	"althing/server/zones"
)

func TestZoneFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--zone=a/b":            "such as eu-west-1a",
		"--leader-priority=101": "from 0 to 100",
		"--leader-priority=2 --protocol=fastpaxos": "cannot transfer the leadership",
	} {
		s, err := Parse(strings.Fields(flags))
		noError(t, err)
		if _, err = s.Config(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flags, err)
		}
	}
	s, err := Parse([]string{"--zone=east", "--leader-priority=0"})
	noError(t, err)
	c, err := s.Config()
	if noError(t, err); c.Member.Zone != "east" || c.Member.LeaderPriority != zones.LastResort {
		t.Errorf("%+v", c.Member)
	}
}
