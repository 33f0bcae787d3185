package overlay

import (
	"errors"
	"slices"
	"time"
)

var (
	errDuplicate = errors.New("there is another connection to this peer")
	errFull      = errors.New("all slots for inbound peers are taken")
)

// A table assigns slots to peers.
type table struct {
	nonce uint64 // of this node
	slots [Slots]*peer
	next  int // Slots are used in turn, so that a late message rarely reaches the next peer in one.
}

// peers yields the peers that have a slot.
func (t *table) peers(yield func(*peer) bool) {
	for _, p := range t.slots {
		if p != nil && !yield(p) {
			return
		}
	}
}

func (t *table) count(is func(*peer) bool) (n int) {
	for p := range t.peers {
		if is(p) {
			n++
		}
	}
	return n
}

func isOutbound(p *peer) bool { return p.outbound }
func isInbound(p *peer) bool  { return !p.outbound }

// twin returns the peer that is the same node as p, or nil. A nonce alone does not say so, because anybody can learn
// and claim that of another node.
func (t *table) twin(p *peer) *peer {
	for o := range t.peers {
		if o.nonce == p.nonce && machineOf(o.host) == machineOf(p.host) {
			return o
		}
	}
	return nil
}

// reaches reports whether an address is known to lead to a peer.
func (t *table) reaches(address string) bool {
	return t.count(func(p *peer) bool { return slices.Contains(p.dialed, address) }) > 0
}

// add gives p a slot, and returns the peer that has lost its own for that, if any.
func (t *table) add(p *peer, now time.Time) (displaced *peer, err error) {
	if displaced = t.twin(p); displaced != nil {
		// If two nodes dial each other at once, both keep the connection of the one with the lower nonce. A peer that
		// dials again has given its earlier connection up.
		if displaced.outbound != p.outbound && p.outbound != (t.nonce < p.nonce) {
			return nil, errDuplicate
		}
		if displaced.outbound != p.outbound && t.isFull(p.outbound) {
			return nil, errDuplicate
		}
	} else if t.isFull(p.outbound) {
		if displaced = t.victim(p, now); displaced == nil {
			return nil, errFull
		}
	}
	if displaced != nil {
		t.remove(displaced)
	}
	for t.slots[t.next] != nil {
		t.next = (t.next + 1) % Slots
	}
	p.slot, p.since, t.slots[t.next] = t.next, now, p
	t.next = (t.next + 1) % Slots
	return displaced, nil
}

func (t *table) isFull(outbound bool) bool {
	if outbound {
		return t.count(isOutbound) >= maxOutbound
	}
	return t.count(isInbound) >= Slots-maxOutbound
}

// victim returns the peer that makes room for p: the newest of its direction in the best represented subnet. So an
// attacker displaces neither old connections nor those of other subnets. It returns nil if p is to be refused.
func (t *table) victim(p *peer, now time.Time) (victim *peer) {
	crowd := func(q *peer) int {
		return t.count(func(o *peer) bool { return o.outbound == p.outbound && o.subnet == q.subnet })
	}
	most := 0
	for o := range t.peers {
		if n := crowd(o); o.outbound == p.outbound && (n > most || n == most && o.since.After(victim.since)) {
			victim, most = o, n
		}
	}
	if p.outbound || most > crowd(p)+1 || now.Sub(victim.since) >= evictAfter {
		return victim
	}
	return nil
}

// remove frees the slot of p, if it still has it.
func (t *table) remove(p *peer) {
	if t.slots[p.slot] == p {
		t.slots[p.slot] = nil
	}
}
