package redis

// Requests of one connection run side by side where nobody can tell. A request waits for the earlier ones that have
// one of its keys, unless all of them only read.

// A turn is a write of a key, or the reads between two writes.
type turn struct {
	reads bool
	last  *request        // the latest that got this turn
	left  int             // requests that are not done; guarded by the connection's mutex
	after <-chan struct{} // the turn before; nil if there is none
	over  chan struct{}
}

// maxTurns is how many keys a connection remembers before it looks which of them are done with.
const maxTurns = 1024

// order gives a request its turn for each of its keys.
func (c *conn) order(r *request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.turns) >= max(maxTurns, c.sweepAt) {
		for key, t := range c.turns {
			if t.left == 0 {
				delete(c.turns, key)
			}
		}
		c.sweepAt = 2 * len(c.turns) // While a request with many keys runs, each of the next ones would sweep in vain.
	}
	writes := r.writes()
	for _, key := range r.keys() {
		t := c.turns[string(key)]
		if t != nil && t.last == r {
			continue // the key stands twice in the request
		}
		if t == nil || t.left == 0 || !t.reads || writes {
			next := &turn{reads: !writes, over: make(chan struct{})}
			if t != nil && t.left > 0 {
				next.after = t.over
			}
			t = next
			c.turns[string(key)] = t
		}
		t.last = r
		t.left++
		r.turns = append(r.turns, t)
	}
}

// await returns when it is the request's turn.
func (r *request) await() {
	for _, t := range r.turns {
		if t.after != nil {
			<-t.after
		}
	}
}

// leave ends the turn of a request.
func (r *request) leave() {
	for _, t := range r.turns {
		if t.left--; t.left == 0 {
			close(t.over)
		}
	}
}
