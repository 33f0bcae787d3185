package node

import "time"

// maxPacingDelay bounds how long requests wait for a message with which they can leave.
const maxPacingDelay = 10 * time.Millisecond

// paced reports whether the new requests of a member that signs are to wait. While earlier ones are under way the
// member votes soon, and requests that leave with a vote share its signature and its packets. Alone they would cost
// each member as much again, and would wait for the next proposal anyway.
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

// piggybackRequests submits the requests that wait if the log has just released messages. Later in the turn they could have to
// wait for new saves.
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
