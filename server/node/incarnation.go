package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"althing/process"
	"althing/server/node/transport"
)

// Members tell each other how far their logs are durable. A log that is shorter when its
// member comes back is an older copy, or has lost its end: then the others say so before it
// takes part (package link).

// end is the payload of frameEnd. Later releases may add to it.
type end transport.DiskState

func (e end) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, e.Process)
	return binary.AppendUvarint(b, e.End), nil
}

// end returns how far the log is durable now.
func (n *Node) end() end { return end{Process: n.data.Process, End: n.durable.Load()} }

// tellEnd tells all members how far the log is durable, and returns it.
func (n *Node) tellEnd() uint64 {
	e := n.end()
	for _, p := range n.transport.Peers() {
		if p.Connected {
			n.transport.Send(p.ID, frameEnd, 0, e)
		}
	}
	return e.End
}

// takeOwn takes a frame that is for the node, and for no group.
func (n *Node) takeOwn(from process.ID, f *transport.Frame) error {
	switch {
	case f.Kind == frameNews && n.o.OnNews != nil:
		n.o.OnNews(from, f.Payload)
	case f.Kind == frameNote && n.o.OnNote != nil:
		return n.o.OnNote(from, f.Payload)
	case f.Kind == frameEnd && n.o.Heard != nil:
		c := cut(f.Payload)
		data := transport.DiskState{Process: c.Uint(), End: c.Uint()}
		if c.Bad {
			return errFrame
		}
		n.o.Heard(from, data)
	}
	return nil
}

// firstTimeout bounds how long a new member waits for others that do not answer.
const firstTimeout = 2 * time.Second

// reachFirst tries to reach Options.First.
func (n *Node) reachFirst() error {
	for id, address := range n.o.First {
		n.transport.Add(id, address)
	}
	ctx, cancel := context.WithTimeout(n.ctx, firstTimeout)
	defer cancel()
	for id := range n.o.First {
		if err := n.transport.Tried(ctx, id); errors.Is(err, transport.ErrLost) {
			n.closing.Store(true) // nobody waits for room in an inbox
			for g := range n.all {
				g.mu.Lock()
				g.room.Broadcast()
				g.mu.Unlock()
			}
			return fmt.Errorf("node: replica %d reports: %w", id, err)
		}
	}
	return nil
}
