package signed

import "althing/internal/wire"

// Overdue finds a bundle that the leader of a round may lack. A Byzantine replica can send its bundle to all but the
// leader, who then has nothing to propose, and would be blamed for the silence. So the others relay it before they time
// out. One bundle is enough, because any proposal ends the round.
type Overdue struct {
	slot, round uint64
	oldest      Mark
	relayed     bool
}

// Tick is called in each heartbeat. It returns the oldest bundle of the pool, once, if that is another replica's and
// has waited for a whole heartbeat in the same round of the same slot. Otherwise it returns nil.
func (o *Overdue) Tick(p *Pool, slot, round uint64) *Bundle {
	switch oldest := p.Oldest(); {
	case !p.Waits() || oldest.By == p.Self:
		*o = Overdue{}
	case o.slot != slot || o.round != round || o.oldest != oldest:
		*o = Overdue{slot: slot, round: round, oldest: oldest}
	case !o.relayed:
		o.relayed = true
		return p.waiting[0].Bundle
	}
	return nil
}

// AppendState appends all of it in one canonical form.
func (o *Overdue) AppendState(b []byte) []byte {
	b = wire.AppendUints(b, o.slot, o.round, uint64(o.oldest.By), o.oldest.Life, o.oldest.Number)
	return append(b, wire.Flag(o.relayed, 1))
}
