package althing

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"math"
	"slices"

	"althing/internal/signing"
	"althing/process"
	"althing/server/rsm"
)

// A memberRequest is a request that the leader carries out. Its JSON form is a wire format.
type memberRequest struct {
	Op      string            `json:"op"`
	Name    string            `json:"name"`
	Address string            `json:"address,omitempty"`
	Key     ed25519.PublicKey `json:"key,omitempty"`

	replica process.ID // the learner of opPromote, whose name may pass to its replacement meanwhile
}

const (
	opAdd      = "add"
	opRemove   = "remove"
	opReplace  = "replace"
	opMove     = "move"
	opPromote  = "promote"
	opTransfer = "transfer"
)

// maxMembers bounds a cluster. Every member keeps connections to all others.
const maxMembers = 128

// errUnchanged means that a request asks for what is already so.
var errUnchanged = errors.New("nothing to change")

// A memberPlan is the next group, with the change of the member list.
type memberPlan struct {
	group  process.Group
	change rsm.Change
}

// planChange works out a request against the current membership.
func planChange(now *rsm.Membership, q memberRequest, byzantine bool) (p memberPlan, err error) {
	p = memberPlan{group: now.Group.Clone(), change: rsm.Change{Version: now.Version}}
	old := now.Named(q.Name)
	if old.Replica == 0 && q.Op != opAdd {
		return p, fmt.Errorf("no member has the name %q", q.Name)
	}
	switch q.Op {
	case opAdd:
		if old.Replica != 0 && old.Address == q.Address && (!byzantine || old.Key == publicKey(q.Key)) {
			return p, errUnchanged
		} else if old.Replica != 0 {
			return p, fmt.Errorf("member %s exists, at %s: use MoveMember or ReplaceMember", old.Name, old.Address)
		}
		err = p.add(now, q, byzantine)
	case opReplace:
		p.remove(old.Replica)
		err = p.add(now, q, byzantine)
	case opRemove:
		p.remove(old.Replica)
	case opMove:
		if old.Address == q.Address {
			return p, errUnchanged
		}
		p.change.Upsert = old
		p.change.Upsert.Address = q.Address
	case opPromote:
		if old.Replica != q.replica {
			return p, errUnchanged
		}
		p.remove(old.Replica)
		p.group.Voters = append(p.group.Voters, old.Replica)
		slices.Sort(p.group.Voters)
	default:
		err = fmt.Errorf("the leader does not know the operation %q: upgrade it", q.Op)
	}
	if err != nil {
		return p, err
	}
	return p, p.check(now)
}

// add gives the new member the highest ID, so the lists stay sorted. It starts as a learner if the protocol has those.
func (p *memberPlan) add(now *rsm.Membership, q memberRequest, byzantine bool) error {
	m := rsm.Member{Replica: now.Last + 1, Name: q.Name, Address: q.Address}
	switch {
	case now.Last == math.MaxUint16:
		return errors.New("all replica IDs have been used: move to a new cluster with Backup and Restore")
	case len(p.group.Members()) >= maxMembers:
		return fmt.Errorf("a cluster has at most %d members", maxMembers)
	case !byzantine:
		p.group.Learners = append(p.group.Learners, m.Replica)
	case !signing.Valid(q.Key):
		return fmt.Errorf("member %s needs an Ed25519 public key", q.Name)
	default:
		m.Key, p.group.Voters = publicKey(q.Key), append(p.group.Voters, m.Replica)
	}
	p.change.Upsert = m
	return nil
}

func (p *memberPlan) remove(id process.ID) {
	is := func(other process.ID) bool { return other == id }
	p.group.Voters, p.group.Learners = slices.DeleteFunc(p.group.Voters, is), slices.DeleteFunc(p.group.Learners, is)
}

func (p *memberPlan) check(now *rsm.Membership) error {
	if len(p.group.Voters) == 0 {
		return errors.New("the cluster would have no voter: first add another member")
	}
	u := p.change.Upsert
	if u.Replica == 0 {
		return nil
	}
	for _, m := range now.Members {
		switch {
		case m.Name == u.Name:
		case m.Address == u.Address:
			return fmt.Errorf("member %s has the address %s", m.Name, m.Address)
		case m.Key == u.Key && u.Key != signing.Public{}:
			return fmt.Errorf("member %s has the same key", m.Name)
		}
	}
	return checkMember(u.Name, u.Address)
}
