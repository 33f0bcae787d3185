package hashicorp

import (
	"slices"
	"sync"
)

// A call waits for the FSM's response to a command.
type call struct {
	index    uint64 // of the command that gave the response; 0 until then
	response any
}

// calls has the calls in flight at this member. A response is any Go value, so it bypasses the replicated result, which
// has only the index. Responses for which nobody waits are dropped.
type calls struct {
	mu      sync.Mutex
	waiting map[callID][]*call // several only if they have the same idempotency key
}

// begin registers a call. The returned function ends it, and returns what was delivered.
func (cs *calls) begin(id callID) (end func() call) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.waiting == nil {
		cs.waiting = make(map[callID][]*call)
	}
	c := new(call)
	cs.waiting[id] = append(cs.waiting[id], c)
	return func() call {
		cs.mu.Lock()
		defer cs.mu.Unlock()
		cs.waiting[id] = slices.DeleteFunc(cs.waiting[id], func(other *call) bool { return other == c })
		if len(cs.waiting[id]) == 0 {
			delete(cs.waiting, id)
		}
		return *c
	}
}

func (cs *calls) deliver(id callID, index uint64, response any) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.waiting[id] {
		*c = call{index, response}
	}
}
