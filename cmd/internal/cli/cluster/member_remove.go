package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/terminal"
	"althing/server/member"
	"althing/server/mode/dynamo"
)

// A removeCommand removes a member, and waits until its data are at the others where that is needed.
type removeCommand struct {
	Member  string        `arg:"" help:"The member: its name, or its ID as etcdctl prints it."`
	Timeout time.Duration `default:"1h" help:"Time limit, including the handoff of its data in a leaderless store."`

	memberFlags
}

// Run removes the member.
func (r *removeCommand) Run(to *terminal.Output) error {
	return r.run(r.Timeout, to, func(ctx context.Context, c *memberClient) error {
		old, err := memberNamed(r.Member, c.members)
		if err == nil && old == nil {
			err = fmt.Errorf("there is no member %s, only %s", r.Member, formatMembers(c.members))
		}
		if err == nil {
			err = c.checkHandoff(ctx, old)
		}
		if err != nil {
			return err
		}
		if err := c.remove(ctx, old); err != nil {
			return fmt.Errorf("remove member %s: %w", r.Member, err)
		}
		fmt.Fprintf(to.Err, "Removed member %x. It stops, and its data directory can be deleted.\n", old.ID)
		return nil
	})
}

// checkHandoff refuses to remove a running member of a leaderless store that the leader cannot reach. The leader would
// take it for lost and skip the handoff, although it may hold the only replicas of acknowledged writes.
func (c *memberClient) checkHandoff(ctx context.Context, old *pb.Member) error {
	if !c.mode.Leaderless() || old.Name == "" {
		return nil
	}
	client, err := c.HTTP(listTimeout)
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	ask := func(m *pb.Member) *member.Waiting {
		for _, u := range m.ClientURLs {
			ctx, cancel := context.WithTimeout(ctx, memberTimeout)
			w, err := member.AskWhy(ctx, client, u)
			if cancel(); err == nil && w.Member == m.Name {
				return w
			}
		}
		return nil
	}
	if ask(old) == nil {
		fmt.Fprintf(c.progress, "Member %s does not answer. If the leader cannot reach it either, it is removed "+
			"without handoff, and writes that only it holds are lost.\n", old.Name)
		return nil
	}
	for _, m := range c.members {
		if w := ask(m); w == nil || w.Leader != m.Name {
			continue
		}
		ring, err := (&RingCommand{URL: m.ClientURLs[0]}).ask(ctx, client)
		if err != nil {
			return fmt.Errorf("ask the leader %s whether it reaches %s: %w", m.Name, old.Name, err)
		}
		if slices.ContainsFunc(ring.Members, func(r dynamo.RingMember) bool {
			return r.ID == fmt.Sprintf("%x", old.ID) && !r.Reached
		}) {
			return fmt.Errorf("member %s is running, but the leader %s cannot reach it, so it cannot hand off its "+
				"data: repair the network; or stop it first, which loses the writes that only it holds",
				old.Name, m.Name)
		}
	}
	return nil
}
