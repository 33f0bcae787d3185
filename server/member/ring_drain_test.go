package member

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"althing/process"
	"althing/protocol/dynamo"
	"althing/server/member/core"
	dynamomode "althing/server/mode/dynamo"
)

// foundDynamo starts a new Dynamo cluster.
func foundDynamo(t *testing.T, seats []*seat) []*Member {
	t.Helper()
	founders := make(map[string][]string)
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
	return members
}

// TestUnfinishedRemoval: a member whose removal was begun and abandoned is reported, and no second one is drained.
func TestUnfinishedRemoval(t *testing.T) {
	seats := []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")}
	members := foundDynamo(t, seats)
	a := members[0]
	drain := func(ctx context.Context, id process.ID) error {
		for _, r := range a.current().host.Store.Members() {
			if process.ID(r.Replica) == id && r.Name != "" && a.current().host.Node.Connected(id) {
				return a.current().mode.BeforeRemove(ctx, &r)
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

// TestRemovalFromTwoWaitsForTheHandoff: a repeated request finds a ring of one, and must wait all the same.
func TestRemovalFromTwoWaitsForTheHandoff(t *testing.T) {
	seats := []*seat{newSeat(t, "a"), newSeat(t, "b")}
	members := foundDynamo(t, seats)
	a, leaving := seats[0], &members[0].current().host.Store.Members()[1]
	a.awaitRiak(t, "PUT", "/buckets/single/props", `{"props":{"n_val":1}}`, "204")
	const keys = 200
	for i := range keys {
		a.awaitRiak(t, "PUT", fmt.Sprint("/buckets/single/keys/", i), "milk", "204")
	}
	mode := members[0].current().mode
	mode.BeforeRemove(t.Context(), leaving) // This begins the handoff.
	eventually(t, "drain b", func(ctx context.Context) error { return mode.BeforeRemove(ctx, leaving) })
	must(t, members[1].Close())
	for i := range keys {
		if got := a.riak(t, "GET", fmt.Sprint("/buckets/single/keys/", i), ""); got != "200 milk" {
			t.Fatalf("key %d after the removal: %s", i, got)
		}
	}
}

// TestLeaderOutsideTheRing: a member that is elected before it has joined the ring still joins it.
func TestLeaderOutsideTheRing(t *testing.T) {
	ctx, a, b := t.Context(), newSeat(t, "a"), newSeat(t, "b")
	_, err := a.start(t, func(c *Config) {
		c.Protocol, c.Founders = dynamo.Protocol, map[string][]string{"a": a.peerURLs()}
	})
	must(t, err)
	client := a.dial(t, nil)
	added, err := client.MemberAddAsLearner(ctx, b.peerURLs())
	must(t, err)
	id := added.Member.ID
	// The mark of a draining member keeps b out of the ring until it leads.
	mark := "/althing/left/" + core.Hex(id)
	_, err = client.Put(ctx, mark, "b")
	must(t, err)
	newcomer, err := b.start(t, func(c *Config) {
		c.Protocol, c.Join = dynamo.Protocol, []string{"http://" + a.client}
	})
	must(t, err)
	eventually(t, "promote b", func(ctx context.Context) error {
		_, err := client.MemberPromote(ctx, id)
		return err
	})
	if err := newcomer.current().mode.BeforeRemove(ctx, &newcomer.current().host.Store.Members()[0]); err == nil {
		t.Error("b would remove a without draining it")
	}
	eventually(t, "make b the leader", func(ctx context.Context) error {
		_, err := client.MoveLeader(ctx, id)
		return err
	})
	eventually(t, "let b join", func(ctx context.Context) error {
		_, err := client.Delete(ctx, mark)
		return err
	})
	b.awaitRiak(t, "PUT", "/buckets/cart/keys/ann", "milk", "204")
}
