package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/capability"
	"althing/server/member"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// maxMembers is the size beyond which no member is added.
const maxMembers = 7

// admin retries a membership change. An attempt that fails may have taken effect, so each must be idempotent.
func (x *matrix) admin(ctx context.Context, change func(context.Context, *clientv3.Client) error) error {
	if x.Admin != nil {
		return x.Admin(ctx, change)
	}
	return x.Ask(ctx, change)
}

func (x *matrix) listedURLs(m *rig.Machine) []string {
	if x.ListedURL != nil {
		return []string{x.ListedURL(m)}
	}
	return []string{m.PeerURL()}
}

func (x *matrix) beforeRemove(ctx context.Context, m *rig.Machine, destroyed bool) error {
	if x.BeforeRemove == nil {
		return nil
	}
	return x.BeforeRemove(ctx, m, destroyed)
}

func (x *matrix) rebalanced(ctx context.Context) error {
	if x.Rebalanced == nil {
		return nil
	}
	return x.Rebalanced(ctx)
}

// listedAt returns the entry of the member list that has a machine's address, or nil.
func listedAt(ctx context.Context, c *clientv3.Client, m *rig.Machine, o ...clientv3.OpOption) (*pb.Member, error) {
	list, err := c.MemberList(ctx, o...)
	if err != nil {
		return nil, fmt.Errorf("list the members: %w", err)
	}
	for _, listed := range list.Members {
		if slices.ContainsFunc(listed.PeerURLs, func(u string) bool {
			return strings.HasSuffix(u, m.Address(rig.PeerPort))
		}) {
			return listed, nil
		}
	}
	return nil, nil
}

// idOf returns the ID of a machine's member.
func (x *matrix) idOf(ctx context.Context, m *rig.Machine) (uint64, error) {
	var listed *pb.Member
	err := x.admin(ctx, func(ctx context.Context, c *clientv3.Client) (err error) {
		listed, err = listedAt(ctx, c, m)
		return err
	})
	if err == nil && listed == nil {
		err = fmt.Errorf("the member list lacks %s", m)
	}
	return listed.GetID(), err
}

func (x *matrix) newName() string {
	x.named++
	return fmt.Sprint("n", x.named)
}

func (x *matrix) add(ctx context.Context, r *rng.Source) error {
	if len(x.Machines()) >= maxMembers {
		return rig.ErrSkipped
	}
	return x.join(ctx, r, x.NewMachine(x.newName()), capability.Add)
}

// join makes a machine with an empty disk a voter, in one of the ways that the manual allows.
func (x *matrix) join(ctx context.Context, r *rng.Source, m *rig.Machine, p capability.Procedure) error {
	// An approved replacement has no key until it is approved.
	byPeers, startsFirst := r.Below(2) == 0, r.Below(3) == 0 && (x.Approve == nil || p == capability.Add)
	// The Byzantine protocols and virtual synchrony have no permanent learners.
	learner := r.Below(3) == 0 && x.Row.Cells[capability.Add] == capability.Yes && !x.Protocol.Facts.Shrinks
	for _, other := range x.Machines() {
		if byPeers {
			m.Others = append(m.Others, other.PeerURL())
		} else {
			m.Join = append(m.Join, other.ClientURL())
		}
	}
	x.Logf("add %s at %s (by peer URLs: %t, starts first: %t, learner: %t)", m, m.Addr, byPeers, startsFirst, learner)
	defer m.Impair()() // It is in no quorum yet.
	x.Swap(nil, m)
	if startsFirst {
		m.Boot()
		rig.Sleep(ctx, r.Between(0, 2*time.Second))
	}
	if err := x.list(ctx, m, p, learner); err != nil {
		return fmt.Errorf("add %s: %w", m, err)
	}
	if !startsFirst {
		rig.Sleep(ctx, r.Between(0, 2*time.Second))
		m.Boot()
	}
	if learner {
		if err := x.promote(ctx, m); err != nil {
			return fmt.Errorf("promote %s: %w", m, err)
		}
	}
	if err := x.AwaitReady(ctx, m); err != nil {
		return err
	}
	return x.rebalanced(ctx)
}

// list adds a member to the member list.
func (x *matrix) list(ctx context.Context, m *rig.Machine, p capability.Procedure, learner bool) error {
	if x.Approve != nil {
		return x.Approve(ctx, p, m)
	}
	return x.admin(ctx, func(ctx context.Context, c *clientv3.Client) error {
		listed, err := listedAt(ctx, c, m)
		switch {
		case err != nil || listed != nil:
		case learner:
			_, err = c.MemberAddAsLearner(ctx, x.listedURLs(m))
		default:
			_, err = c.MemberAdd(ctx, x.listedURLs(m))
		}
		return err
	})
}

func (x *matrix) promote(ctx context.Context, m *rig.Machine) error {
	id, err := x.idOf(ctx, m)
	if err != nil {
		return err
	}
	return x.admin(ctx, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberPromote(ctx, id)
		if err == nil {
			x.Reach("learner promoted")
		} else if errors.Is(err, rpctypes.ErrMemberNotLearner) {
			return nil
		}
		return err
	})
}

// unlist removes a member from the member list.
func (x *matrix) unlist(ctx context.Context, m *rig.Machine) error {
	if x.Approve != nil {
		defer x.Swap(m, nil)
		return x.Approve(ctx, capability.Remove, m)
	}
	if err := x.admin(ctx, func(ctx context.Context, c *clientv3.Client) error {
		listed, err := listedAt(ctx, c, m)
		if listed != nil {
			_, err = c.MemberRemove(ctx, listed.ID)
		}
		return err
	}); err != nil {
		return fmt.Errorf("remove %s: %w", m, err)
	}
	x.Swap(m, nil)
	return nil
}

func (x *matrix) remove(ctx context.Context, r *rng.Source) error {
	if len(x.Machines()) <= x.MinSize {
		return rig.ErrSkipped
	}
	m := victim(x.Cluster, r)
	x.Logf("remove %s", m)
	if err := x.beforeRemove(ctx, m, false); err != nil {
		return err
	}
	m.ExpectRemoval()
	if err := x.unlist(ctx, m); err != nil {
		return err
	}
	if err := x.awaitExit(ctx, m, func(err error) bool { return errors.Is(err, member.ErrRemoved) }); err != nil {
		return err
	}
	m.Down(rig.Kill)
	return x.rebalanced(ctx)
}

// mayLoseDisk reports whether the cluster can do without one member's data for good.
func (x *matrix) mayLoseDisk() bool {
	n := len(x.Machines())
	// Even the smallest Byzantine cluster replaces a member: it has one fewer only until the new one is added.
	return (n > x.MinSize || x.Approve != nil || x.Row.Cells[capability.Replace] == capability.Signed) &&
		x.Tolerates(n) > 0
}

func (x *matrix) replace(ctx context.Context, r *rng.Source) error {
	if !x.mayLoseDisk() {
		return rig.ErrSkipped
	}
	old := victim(x.Cluster, r)
	if err := x.beforeRemove(ctx, old, true); err != nil {
		return err
	}
	return x.replaceMachine(ctx, r, old)
}

// replaceMachine destroys a machine, and then takes the steps of althing member replace.
func (x *matrix) replaceMachine(ctx context.Context, r *rng.Source, old *rig.Machine) error {
	x.Logf("destroy %s", old)
	old.Down(rig.PowerLoss)
	if x.Approve != nil { // One change removes the old member and adds the new.
		x.Swap(old, nil)
	} else if err := x.unlist(ctx, old); err != nil {
		return err
	}
	name := old.Name
	if x.Row.Cells[capability.Replace] == capability.Signed {
		name = x.newName() // It needs a new signing key, and simulated keys are derived from names.
	}
	m := x.NewMachine(name)
	if r.Below(2) == 0 {
		m.Addr = old.Addr
		// A network fault of the old machine goes on at its address, and none lasts as long as this.
		time.AfterFunc(2*x.Patience, m.Impair())
	}
	return x.join(ctx, r, m, capability.Replace)
}

func (x *matrix) move(ctx context.Context, r *rng.Source) error {
	old := victim(x.Cluster, r)
	id, err := x.idOf(ctx, old)
	if err != nil {
		return err
	}
	m := x.NewMachine(old.Name)
	x.Logf("move %s from %s to %s", old, old.Addr, m.Addr)
	old.Impair() // The others are about to use an address at which it does not listen.
	if err := x.admin(ctx, func(ctx context.Context, c *clientv3.Client) error {
		// The update may have cost the cluster its quorum until the member has moved, so this read must need none.
		listed, err := listedAt(ctx, c, m, clientv3.WithSerializable())
		if err == nil && listed == nil {
			_, err = c.MemberUpdate(ctx, id, x.listedURLs(m))
		}
		return err
	}); err != nil {
		return fmt.Errorf("update the peer URL of %s: %w", old, err)
	}
	old.Down(rig.Terminate)
	old.Disk.CopyTo(m.Disk)
	x.Swap(old, m)
	m.Boot()
	return x.AwaitReady(ctx, m)
}
