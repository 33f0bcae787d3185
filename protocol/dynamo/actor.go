package dynamo

import (
	"althing/clock"
	"althing/crdt"
	"althing/process"
	"althing/protocol/internal/hlc"
)

// MaxSalt is the greatest salt. It leaves room in the 32 bits that number the starts of a node, whose highest
// is strictBit.
const MaxSalt = 0x7eff

// Salted returns Protocol for a host that has a random number from 1 to MaxSalt. A node takes the first salt that it is
// started with into its actor names. So a token from another cluster, whose nodes have the same IDs, names no write of
// this one.
//
// The actors of data types have no room for the salt (see fresh), so it also chooses where a blank node begins to count
// its starts. A node that joins a restored cluster then does not repeat the actors of the old node with its ID, unless
// their salts differ by less than their numbers of starts. Earlier releases count from 0, far below.
func Salted(salt uint16) process.Protocol {
	p := Protocol
	p.New = func(c process.Config) process.Process {
		r := newReplica(c, Partitions)
		if r.salt = min(salt, MaxSalt); salt != 0 {
			r.life = 1<<15 + uint64(r.salt) // The log's Life replaces it.
		}
		return r
	}
	return p
}

// actor returns the name under which this node writes: another one after each start. So a write may be sent
// before it is durable here, and no later write gets its name if a crash takes it back.
func (r *Replica) actor() uint64 { return (r.life-1)<<16 | uint64(r.cfg.Self) }

// nodeOf returns the node that wrote under a name.
func nodeOf(actor uint64) process.ID { return process.ID(actor & 0xffff) }

// reincarnate makes this node a new actor after a start.
func (r *Replica) reincarnate(out *process.Output) {
	life := r.life
	if life < 1<<16 {
		life |= uint64(r.salt) << 16 // the lower bits go on counting: see fresh
	}
	r.life = life + 1
	r.announce(out)
}

// announce saves the number of a new incarnation. Nothing may overtake the disk until it has that number.
func (r *Replica) announce(out *process.Output) {
	r.born = false
	for i := range r.places {
		r.places[i].count = 0
	}
	r.saveLife(out)
	out.Send(r.cfg.Self, &Pong{})
}

// nextDot returns the name of the next write in a place. Neither the context of the key nor the client's token contains
// it or any later dot of its actor, for the write would count as already replaced.
//
// Only a token that this cluster did not issue can bring such dots. The node then becomes a new actor. To skip the
// numbers instead would leave a permanent gap in what the place has seen, and a token could use them all up.
func (r *Replica) nextDot(p place, key, token *crdt.Context, out *process.Output) (clock.Dot, error) {
	issued := uint64(0)
	if h := r.find(p); h != nil {
		issued = h.count
	}
	taken := func() bool { return max(key.Next(r.actor()).Seq-1, token.Next(r.actor()).Seq-1) > issued }
	if taken() {
		if !r.born {
			return clock.Dot{}, errStarting // the confirmation of this incarnation would pass for that of the next
		}
		for issued = 0; taken(); {
			r.life++
		}
		r.announce(out)
	}
	return clock.Dot{Actor: r.actor(), Seq: issued + 1}, nil
}

// epochShift puts the epoch of the clock into the highest byte of a saved life, and of a Ping. Actors and questions use
// only the lower bits, so a release without epochs can read the record.
const epochShift = 56

func (r *Replica) savedLife() uint64 {
	n := uint64(r.epoch)<<epochShift | r.life
	if r.boot.active() {
		n |= bootstrapBit
	}
	if r.rebuild.active {
		n |= rebuildBit
	}
	return n
}

func (r *Replica) restoreLife(n uint64) {
	r.life, r.epoch = n&(rebuildBit-1), uint8(n>>epochShift)
	r.rebuild = rebuild{active: n&rebuildBit != 0, all: n&rebuildBit != 0}
	r.clock = hlc.Resume(r.epoch)
	if r.boot = (bootstrap{}); n&bootstrapBit != 0 {
		r.boot.awaited = []process.ID{r.cfg.Self} // start names the members, once the log has been replayed
	}
}

func (r *Replica) saveLife(out *process.Output) {
	r.epoch = r.clock.Epoch()
	r.since++
	out.Save(&Life{r.savedLife()})
}
