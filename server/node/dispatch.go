package node

import (
	"errors"
	"fmt"

	"althing/process"
	"althing/server/node/transport"
)

// handle dispatches the frames from a peer to the inboxes of their replicas.
func (n *Node) handle(from process.ID, frames []transport.Frame) error {
	for i := range frames {
		f := &frames[i]
		if f.Kind == frameNews || f.Kind == frameWALEnd || f.Kind == frameNote || f.Kind == frameStallReport ||
			f.Kind == frameHeartbeat {
			if err := n.handleNodeFrame(from, f); err != nil {
				return fmt.Errorf("frame of kind %d: %w", f.Kind, err)
			}
			continue
		}
		if s := n.leaderless[f.Group]; s != nil {
			if err := s.handleFrame(from, f); err != nil {
				return fmt.Errorf("store %d, frame of kind %d: %w", f.Group, f.Kind, err)
			}
			continue
		}
		var err error
		if g := n.Group(f.Group); g != nil {
			err = g.handleFrame(from, f)
		} else if f.Group&refillChannel != 0 {
			err = n.handleRefillFrame(from, f)
		} else if f.Kind == frameQuestion { // for a group that this member does not have, or not yet
			err = n.refuse(from, f.Group, f.Payload)
		}
		if err != nil {
			return fmt.Errorf("group %d, frame of kind %d: %w", f.Group, f.Kind, err)
		}
	}
	for i := range frames { // Consecutive frames of one group share a wake-up.
		if i == len(frames)-1 || frames[i].Group != frames[i+1].Group {
			if g := n.Group(frames[i].Group); g != nil {
				g.wake()
			}
		}
	}
	return nil
}

// handleFrame decodes a frame and puts it into the inbox.
func (g *Group) handleFrame(from process.ID, f *transport.Frame) error {
	var put func(*inbox)
	if g.signer != nil && f.Kind != frameMessage && f.Kind != frameQuestion && f.Kind != frameReply {
		return errors.New("only signed messages are accepted")
	}
	switch f.Kind {
	case frameMessage:
		m, err := g.decode(f.Payload)
		if err != nil {
			return err
		}
		if b, ok := m.(process.Bulk); ok && g.signer != nil {
			g.signer.bulkOf(from).take(g, from, b, len(f.Payload))
			return nil
		}
		g.accept(from, m, len(f.Payload))
		return nil
	case frameForward:
		rs, err := decodeForward(f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.forwards = append(in.forwards, forward{from, rs}) }
	case frameForwardReply:
		a, err := decodeForwardReply(f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.answers = append(in.answers, a) }
	case frameReadIndex:
		s, err := decodeReadIndexReply(f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.served = append(in.served, s) }
	case frameQuiesce:
		q, err := decodeQuiesceRequest(from, f.Payload)
		if err != nil {
			return err
		}
		put = func(in *inbox) { in.quiesce, in.resume = q, in.resume || in.quiesce != nil }
	case frameResume:
		put = func(in *inbox) { in.resume = true }
	case frameQuestion:
		return g.rpc.handleQuestion(from, f.Payload)
	case frameReply:
		return g.rpc.handleReply(from, f.Payload)
	default:
		return nil // of a later release
	}
	g.mu.Lock()
	if !g.inboxClosed {
		put(&g.in)
	}
	g.mu.Unlock()
	return nil
}
