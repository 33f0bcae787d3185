package member

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"althing/process"
	"althing/protocol/dynamo"
	dynamomode "althing/server/mode/dynamo"
)

// TestUnfinishedRemoval: a member whose removal was begun and abandoned is reported, and no second one is drained.
func TestUnfinishedRemoval(t *testing.T) {
	seats, founders := []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")}, map[string][]string{}
	for _, s := range seats {
		founders[s.name] = s.peerURLs()
	}
	members, errs := make([]*Member, len(seats)), make([]error, len(seats))
	var starting sync.WaitGroup
	for i, s := range seats {
		starting.Go(func() {
			members[i], errs[i] = s.start(t, func(c *Config) { c.Protocol, c.Founders = dynamo.Protocol, founders })
		})
	}
	starting.Wait()
	must(t, errors.Join(errs...))
	a := members[0]
	drain := func(ctx context.Context, id process.ID) error {
		for _, r := range a.host.Store.Members() {
			if process.ID(r.Replica) == id && r.Name != "" && a.host.Node.Connected(id) {
				return a.mode.BeforeRemove(ctx, &r)
			}
		}
		return errors.New("the member has not started")
	}
	eventually(t, "drain b", func(ctx context.Context) error { return drain(ctx, 2) })
	eventually(t, "refuse to drain c", func(ctx context.Context) error {
		err := drain(ctx, 3)
		switch {
		case err == nil || strings.Contains(err.Error(), "try again"):
			t.Fatalf("c is drained too: %v", err)
		case !strings.Contains(err.Error(), "`althing member remove b --endpoints=http://"+seats[0].client+"`"):
			return err
		}
		return nil
	})
	if got := seats[0].get(t, dynamomode.RingPath); strings.Count(got, `"draining":true`) != 1 {
		t.Errorf("the ring: %s", got)
	}
	for i, want := range []string{"0", "1", "0"} {
		if !strings.Contains(seats[i].get(t, "/metrics"), "\nalthing_objects_draining "+want) {
			t.Errorf("althing_objects_draining of %s is not %s", seats[i].name, want)
		}
	}
}
