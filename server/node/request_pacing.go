package node

import "time"

// maxPacingDelay bounds how long a request waits for a message to travel with.
const maxPacingDelay = 10 * time.Millisecond

// paced reports whether a signing member should delay its new requests. While earlier requests are in flight, the
// member will vote soon, and requests sent with a vote share its signature and packets. Sent alone, they would double
// the cost for every member and still wait for the next proposal.
func (g *Group) paced() bool {
	r := &g.req
	if g.signer == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.paced = len(g.signer.sent) == 0 && len(r.calls) > 0 && len(r.unnumbered) > 0 && len(r.large.waiting) == 0 &&
		g.now < r.unnumbered[0].began+maxPacingDelay
	return r.paced
}

// piggybackRequests submits the waiting requests if the WAL has just released messages. Later in the turn, they might
// have to wait for new saves.
func (g *Group) piggybackRequests(in *inbox) {
	if g.signer == nil || len(g.signer.sent) == 0 {
		return
	}
	r := &g.req
	r.unnumbered = append(r.unnumbered, in.calls...)
	clear(in.calls)
	if in.calls = in.calls[:0]; len(r.unnumbered) > 0 {
		g.numberAndSubmit()
	}
}
