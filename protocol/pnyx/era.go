package pnyx

import (
	"fmt"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// A Past is what the images of an era after the first say about the earlier eras. All honest replicas agree on it.
type Past struct {
	Chain []*Configuration // from era 1 to that of the image
	// Ended has one ID of each member, in the order of the group. None of its later transactions of an earlier era was
	// done, so a member that loads the image knows which of them it can submit again.
	Ended    []ID
	Finished uint64 // how many transactions the barriers of earlier eras cover or name
}

func (p *Past) append(b []byte) []byte {
	return wire.AppendUints(appendIDs(signed.AppendList(b, p.Chain, signed.Append), p.Ended), p.Finished)
}

func (d *decoder) past() Past {
	return Past{Chain: signed.List(d.Decoder, d.configuration), Ended: d.ids(), Finished: d.Uint()}
}

// mayHaveDone reports whether a member's transaction of an earlier era may have been done.
func (p *Past) mayHaveDone(id ID) bool {
	return slices.ContainsFunc(p.Ended, func(o ID) bool { return o.By() == id.By() && o >= id })
}

// eraOf returns the era of a list with one ID of each member.
func eraOf(upto []ID) uint64 {
	if len(upto) == 0 {
		return 1
	}
	return upto[0].Era()
}

// votersOf returns the voters of an era; nil if this replica does not know it.
func (r *Replica) votersOf(era uint64) signed.Group {
	if era == 0 || era > uint64(len(r.chain)) {
		return nil
	}
	return r.chain[era-1].Voters
}

// latestGroup returns the voters of the latest era that this replica knows.
func (r *Replica) latestGroup() signed.Group { return r.votersOf(uint64(len(r.chain))) }

// late reports whether this replica knows that the era of its data has ended.
func (r *Replica) late() bool { return r.era < uint64(len(r.chain)) }

// removed reports whether this replica has a state, and knows that it is no member.
func (r *Replica) removed() bool { return r.era > 0 && !r.latestGroup().Has(r.cfg.Self) }

// found makes this replica one of era 1.
func (r *Replica) found(voters signed.Group) {
	r.era, r.group, r.chain, r.changes = 1, voters, []*Configuration{{Era: 1, Voters: voters}}, nil
}

// extend adds the configuration of the next era that this replica does not know, if c is that.
func (r *Replica) extend(c *Configuration) {
	if c.Era != uint64(len(r.chain))+1 {
		return
	}
	if r.chain = append(slices.Clip(r.chain), c); c.Era > 1 {
		r.changes = append(slices.Clip(r.changes), nil)
		r.transfers.download, r.transfers.doubted = download{}, 0 // Those who vouched may have been removed.
	}
}

// link records the Decision that ended an era whose configuration this replica knows.
func (r *Replica) link(d *Decision) {
	r.extend(d.Next())
	r.changes = slices.Clone(r.changes)
	r.changes[d.ID.Era()-1] = d
}

// opening returns the first image of the era that a change begins. last is the image that the change would have as an
// ordinary barrier.
func opening(last *Image, chain []*Configuration) *Image {
	next := chain[len(chain)-1]
	first := &Image{Barriers: last.Barriers, Barrier: last.Barrier, Upto: origins(next.Voters, next.Era),
		Data: last.Data, Past: Past{Chain: chain, Finished: last.Past.Finished + uint64(len(last.Beyond)) + 1}}
	for _, id := range last.Upto {
		first.Past.Finished += id.serial()
	}
	named := slices.Concat(last.Past.Ended, last.Upto, last.Beyond, []ID{last.Barrier})
	for _, by := range next.Voters {
		ended := NewID(by, 0)
		for _, id := range named {
			if id.By() == by && id.serial() > 0 {
				ended = max(ended, id)
			}
		}
		first.Past.Ended = append(first.Past.Ended, ended)
	}
	return first
}

// enter moves this replica to the era of an image. Whatever is unfinished in its present era can never be done here.
func (r *Replica) enter(image *Image) {
	for _, c := range image.Past.Chain {
		r.extend(c)
	}
	r.era = image.era()
	r.group, r.number = r.votersOf(r.era), origin(r.era)
	r.open, r.lines, r.approvals, r.paces, r.turn, r.attempts = nil, nil, nil, nil, 0, 0
	for _, by := range r.group {
		r.line(by)
	}
	if r.rulesOf == nil {
		return
	}
	var err error
	if r.rules, err = r.rulesOf(r.chain[r.era-1].Document); err != nil {
		r.rules = unreadable{err}
	}
}

// unreadable are the rules of a Document that a quorum approved, but this replica cannot read: its build differs from
// theirs. It does no transaction, because it cannot tell which endorsements are enough.
type unreadable struct{ err error }

// Refuses implements Rules.
func (u unreadable) Refuses(*Transaction) string {
	return fmt.Sprintf("this member cannot read the configuration, and needs the release of the others: %v", u.err)
}

// Enough implements Rules.
func (unreadable) Enough(*Transaction, []process.ID) bool { return false }

// carryOver takes the clients into the era that this replica has entered. No transaction for which one waits was done.
func (r *Replica) carryOver(out *process.Output) {
	r.clients = slices.DeleteFunc(r.clients, func(c client) bool {
		if r.rules == nil || r.removed() {
			return false
		}
		why := r.rules.Refuses(&c.wanted)
		if why != "" {
			out.RefuseOne(c.req, process.Invalid, 0, why)
		}
		return why != ""
	})
	for i := range r.clients {
		r.clients[i].id, r.clients[i].pause = 0, 0
	}
}

// notMember is why a replica that was removed refuses a request.
const notMember = "this replica was removed from the consortium: ask a member"

// dismiss answers the clients of a replica that was removed. One whose transaction is in flight waits for as long as
// this replica may still learn the outcome.
func (r *Replica) dismiss(out *process.Output) {
	r.clients = slices.DeleteFunc(r.clients, func(c client) bool {
		switch {
		case c.id == 0:
			out.RefuseOne(c.req, process.NotLeader, r.latestGroup().Turn(0), notMember)
		case r.stalled >= 4*patience:
			out.Unsure(c.req, fmt.Sprintf("this replica was removed before it learned what became of transaction %v: "+
				"ask a member", c.id))
		default:
			return false
		}
		return true
	})
}
