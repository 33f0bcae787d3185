package member

import (
	"context"
	"errors"
	"testing"

	"althing/server/mode"
	"althing/server/mode/sharded"
	"althing/server/ranges"
)

// Ranges answer without a leader of the home group, so clients would see a working cluster that names none.
func TestRemovedLeaderOfRangesHasASuccessor(t *testing.T) {
	seats := []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")}
	settings := ranges.DefaultSettings(1)
	founders := make(map[string][]string)
	for _, s := range seats {
		founders[s.name] = s.peerURLs()
	}
	members := make([]*Member, len(seats))
	started := make(chan error)
	for i, s := range seats {
		go func() {
			var err error
			members[i], err = s.start(t, func(c *Config) {
				c.Founders, c.Mode = founders, mode.Settings{Ranges: sharded.Settings{Shard: &settings}}.New
			})
			started <- err
		}()
	}
	must(t, errors.Join(<-started, <-started, <-started))
	leader := 0
	eventually(t, "a leader of the sharded cluster", func(context.Context) error {
		for i, m := range members {
			if m.current().host.Leads() && m.current().host.Store.Sharded() {
				leader = i
				return nil
			}
		}
		return errors.New("there is none")
	})
	other := (leader + 1) % len(seats)
	client := seats[other].dial(t, nil)
	eventually(t, "remove the leader", func(ctx context.Context) error {
		_, err := client.MemberRemove(ctx, members[leader].ID())
		return err
	})
	status, err := client.Status(t.Context(), client.Endpoints()[0])
	if must(t, err); status.Leader == 0 || status.Leader == members[leader].ID() {
		t.Errorf("the status names leader %x after %x was removed", status.Leader, members[leader].ID())
	}
}
