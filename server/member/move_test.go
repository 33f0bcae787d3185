package member

import (
	"context"
	"errors"
	"testing"

	"althing/internal/freeport"
)

// TestMoveLeaderThroughFollower: the follower redials the leader when it applies the change, which may close the
// connection before the leader's answer. The client must still be told of the success.
func TestMoveLeaderThroughFollower(t *testing.T) {
	seats, founders := make(map[string]*seat), make(map[string][]string)
	for _, name := range []string{"a", "b", "c"} {
		seats[name] = newSeat(t, name)
		founders[name] = seats[name].peerURLs()
	}
	var members []*Member
	for _, s := range seats {
		m, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
		members = append(members, m)
	}
	var leader, follower *Member
	eventually(t, "a leader", func(context.Context) error {
		leader, follower = nil, nil
		for _, m := range members {
			if st, _ := m.Status(); st.Leader == m.current().host.Self.Replica() {
				leader = m
			} else if st.Leader != 0 {
				follower = m
			}
		}
		if leader == nil || follower == nil {
			return errors.New("no leader")
		}
		return nil
	})
	client := seats[follower.Name()].dial(t, nil)
	puts(t, client, "before")
	_, err := client.MemberUpdate(t.Context(), leader.ID(), []string{"http://" + freeport.Addr(t)})
	must(t, err)
}
