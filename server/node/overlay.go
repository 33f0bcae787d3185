package node

import (
	"errors"
	"fmt"

	"althing/process"
	"althing/server/node/transport"
)

// An Overlay connects a node with the peers of an open network. The IDs that it uses name its connections, and are no
// replicas. It gives what it receives to Group.Verify, and then to Group.Deliver.
type Overlay interface {
	transport.Overlay
	// Send sends a signed message, or drops it. It must not block.
	Send(to process.ID, m process.Msg)
}

// overlayQuota is for the inbox of a group whose peers are unknown, and many.
var overlayQuota = quota{bytes: 2 << 20, messages: 128}

// errForged says that a message has an invalid signature, or a request that no honest node would pass on.
var errForged = errors.New("it is forged or malformed")

// Verify checks the signatures in a message from an Overlay. An error proves that the sender is faulty.
func (g *Group) Verify(from process.ID, m process.Msg) error {
	if !process.Authentic(m, from, g.signer.keys) {
		return fmt.Errorf("verify a message of kind %s: %w", m.Kind(), errForged)
	}
	return nil
}

// Deliver gives the process a verified message of so many bytes. It blocks while the sender has too much
// in the inbox.
func (g *Group) Deliver(from process.ID, m process.Msg, size int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.in.usage.full(from, overlayQuota) && !g.n.closing.Load() && !g.inboxClosed {
		g.room.Wait()
	}
	if g.n.closing.Load() || g.inboxClosed {
		return
	}
	g.in.msgs = append(g.in.msgs, received{from: from, msg: m})
	g.in.usage.add(from, size, overlayQuota)
	g.wake()
}
