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

// Members tell each other the durable end of their WALs. If a member restarts with a shorter WAL, it has been restored
// from an older copy or has lost its tail, and its peers refuse it before it participates (package transport).

// walEnd is the payload of frameEnd. Later releases may add to it.
type walEnd transport.DiskState

func (e walEnd) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, e.Process)
	return binary.AppendUvarint(b, e.End), nil
}

// walEnd returns how far the log is durable now.
func (n *Node) walEnd() walEnd { return walEnd{Process: n.diskState.Process, End: n.durable.Load()} }

// broadcastWALEnd tells all members how far the log is durable, and returns it.
func (n *Node) broadcastWALEnd() uint64 {
	e := n.walEnd()
	for _, p := range n.transport.Peers() {
		if p.Connected {
			n.transport.Send(p.ID, frameWALEnd, 0, e)
		}
	}
	return e.End
}

// handleNodeFrame handles a frame that is addressed to the node and not to a group.
func (n *Node) handleNodeFrame(from process.ID, f *transport.Frame) error {
	switch {
	case f.Kind == frameHeartbeat:
		n.beats.hear(from, n.clock())
	case f.Kind == frameNews && n.o.OnNews != nil:
		n.o.OnNews(from, f.Payload)
	case f.Kind == frameNote && n.o.OnNote != nil:
		return n.o.OnNote(from, f.Payload)
	case f.Kind == frameStallReport && n.o.OnStallReport != nil:
		return n.handleStallReport(from, f.Payload)
	case f.Kind == frameWALEnd && n.o.Heard != nil:
		c := newFrameDecoder(f.Payload)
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

// contactFirstPeers tries to reach Options.First.
func (n *Node) contactFirstPeers() error {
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
