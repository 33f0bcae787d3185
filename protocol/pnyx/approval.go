package pnyx

import (
	"cmp"
	"fmt"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

const (
	// maxChain bounds the bytes of all configurations: every image has them.
	maxChain = 64 << 20
	// approvalTicks is how long an approval counts without being repeated. A change that a member approved and cannot
	// endorse, because it is down, would hold up all transactions again and again.
	approvalTicks = 4 * patience
)

// An approval is the latest Approval of a member.
type approval struct {
	*Approval
	age uint64 // ticks since it was last heard; for this replica's own, since it was last sent
	// matched says that an approval of this member has equaled the present one of this replica.
	matched bool
}

// approvalOf returns where the approval of a member is, or would be.
func (r *Replica) approvalOf(by process.ID) (int, bool) {
	return slices.BinarySearchFunc(r.approvals, by, func(a approval, id process.ID) int {
		return cmp.Compare(a.By, id)
	})
}

// ownApproval returns the latest of this replica in its era, which may be a withdrawal; nil if there is none.
func (r *Replica) ownApproval() *Approval {
	if i, found := r.approvalOf(r.cfg.Self); found {
		return r.approvals[i].Approval
	}
	return nil
}

// approves reports whether the operator of this replica has approved exactly this configuration.
func (r *Replica) approves(next *Configuration) bool {
	own := r.ownApproval()
	return own != nil && own.Next.Equal(next)
}

// noteApproval keeps a new approval. The change may succeed with it, so the pauses after failed attempts end: for each
// one of this replica, and once for each member that agrees with it.
func (r *Replica) noteApproval(m *Approval) {
	i, found := r.approvalOf(m.By)
	if !found {
		r.approvals = slices.Insert(r.approvals, i, approval{})
	}
	r.approvals[i].Approval, r.approvals[i].age = m, 0
	own := m.By == r.cfg.Self
	for j := range r.approvals {
		a := &r.approvals[j]
		if own || j == i && !a.matched {
			if a.matched = a.Next != nil && r.approves(a.Next); a.matched {
				r.endPauses()
			}
		}
	}
}

// approve takes in the request of Approve or Withdraw.
func (r *Replica) approve(q process.Request, out *process.Output) {
	g, rest, err := process.CutGroup(q.Cmd)
	d := wire.Decoder{B: rest}
	next := &Configuration{Era: d.Uint(), Voters: g.Voters}
	if len(d.B) > 0 {
		next.Document = d.B
	}
	own := r.ownApproval()
	switch {
	case err != nil || d.Bad || g.Joint() || len(g.Learners) > 0:
		out.RefuseOne(q, process.Invalid, 0, "the request is neither an approval nor a withdrawal")
		return
	case r.late():
		out.RefuseOne(q, process.Changing, 0, fmt.Sprintf("this member is still catching up with era %d: try again",
			len(r.chain)))
		return
	case next.Era != r.era+1:
		out.RefuseOne(q, process.Changing, 0, fmt.Sprintf("the change is for era %d, but the next one here is era %d: "+
			"start from the current configuration", next.Era, r.era+1))
		return
	case len(next.Voters)+len(next.Document) == 0:
		next = nil
	default:
		if why := r.invalid(next); why != "" {
			out.RefuseOne(q, process.Invalid, 0, why)
			return
		}
	}
	if own == nil {
		own = &Approval{}
	}
	if !own.Next.Equal(next) {
		m := &Approval{By: r.cfg.Self, Era: r.era, Serial: own.Serial + 1, Next: next}
		r.noteApproval(m)
		r.turn = 0
		r.save(m, out)
		r.toOthers(m, out)
	}
	r.answer(q, nil)
}

// invalid says why a configuration cannot follow that of this replica's era; "" if it can.
func (r *Replica) invalid(next *Configuration) string {
	last, size := process.ID(0), next.size()
	for _, c := range r.chain[:r.era] {
		last, size = max(last, slices.Max(c.Voters)), size+c.size()
	}
	voters := signed.Group(next.Voters)
	q := Approve(Configuration{Voters: voters})
	_, _, refused := r.group.Change(&q, last)
	switch limit := min(MaxDocument, r.maxTransaction()-(&Configuration{Voters: voters}).size()); {
	case next.Era > maxEra || size > maxChain:
		return fmt.Sprintf("a consortium has at most %d configurations, of %d MiB together: export its data, and "+
			"found a new one", maxEra, maxChain>>20)
	case len(next.Document) > limit:
		return fmt.Sprintf("the configuration has %d bytes: expected at most %d", len(next.Document), limit)
	case refused != 0:
		return fmt.Sprintf("the voters %v cannot follow %v: expected them ascending, new ones above %d, and most of "+
			"the present ones among them; change one member at a time", voters, r.group, last)
	case voters.Count(r.group)-r.group.Faults() <= voters.Faults():
		return fmt.Sprintf("too few of the voters %v have the data to vouch for it to the others: add one member at "+
			"a time", voters)
	case r.rulesOf == nil:
		return ""
	}
	if _, err := r.rulesOf(next.Document); err != nil {
		return err.Error()
	}
	return ""
}

// onApproval takes in what the operator of another member has approved. It does not parse the Document, which only
// counts if this replica's operator approves the same.
func (r *Replica) onApproval(m *Approval) {
	i, found := r.approvalOf(m.By)
	switch {
	case m.By == r.cfg.Self || m.Era != r.era || found && m.Serial < r.approvals[i].Serial:
	case found && m.Serial == r.approvals[i].Serial:
		r.approvals[i].age = 0
	case m.Next == nil || m.Next.Era == r.era+1 && len(m.Next.Document) <= MaxDocument &&
		len(m.Next.Voters) <= process.MaxGroup:
		r.noteApproval(m)
	}
}

// tickApprovals repeats this replica's approval, and submits the change when a quorum has approved it. The approvers
// take turns, so one that is faulty delays the change by one turn.
func (r *Replica) tickApprovals(out *process.Output) {
	r.tickPaces()
	var approvers []process.ID
	for i := range r.approvals {
		a := &r.approvals[i]
		if a.age = min(a.age+1, approvalTicks); a.By == r.cfg.Self && a.age == patience {
			a.age = 0
			r.toOthers(a.Approval, out)
		}
		if a.Next != nil && a.age < approvalTicks && r.approves(a.Next) {
			approvers = append(approvers, a.By)
		}
	}
	if len(approvers) < r.group.Quorum() || r.late() {
		r.turn = max(r.turn, 1) - 1 // A pause goes on, or a member could end it by withdrawing for a moment.
		return
	}
	if r.crowded() { // The barrier that is overdue goes first.
		return
	}
	if r.turn == 0 {
		r.turn = 1 + turnTicks*uint64(slices.Index(approvers, r.cfg.Self))
	}
	if r.turn--; r.turn > 0 {
		return
	}
	r.turn, r.attempts = r.ownPause(r.attempts), min(r.attempts+1, maxAttempts)
	if r.mayIssue(0) {
		id := NewID(r.cfg.Self, r.number+1)
		r.issue(&Transaction{ID: id, Upto: origins(r.group, r.era), Next: r.ownApproval().Next}, out)
	}
}
