package node

import (
	"encoding/binary"
	"errors"

	"althing/internal/wire"
	"althing/process"
)

// The kinds of frames between nodes. Numbers are never reused, because members of different releases may be connected.
const (
	frameMessage      byte = iota + 1 // a process.Msg of the protocol
	frameForward                      // requests, for the receiver to submit
	frameForwardReply                 // results of forwarded requests that will not appear in the log
	frameReadIndex                    // forwarded reads may be answered from an index on
	frameNews                         // Options.News of the sender; of group 0, which is none
	frameQuestion                     // of Group.Ask
	frameReply                        // to it
	frameWALEnd                       // how far the sender's log is durable; of group 0
	frameNote                         // of Node.Note; of group 0
	frameStallReport                  // a stall.Report; of group 0
	frameQuiesce                      // the leader has suspended the group's timers, and asks the receiver to do so too
	frameResume                       // the sender's timers of the group run
	frameHeartbeat                    // stands for the heartbeats of all quiescent groups; of group 0
)

// news is the payload of frameNews.
type news []byte

func (n news) AppendBinary(b []byte) ([]byte, error) { return append(b, n...), nil }

// requests is the payload of frameForward.
type requests []process.Request

func (rs requests) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, uint64(len(rs)))
	for i := range rs {
		r := &rs[i]
		b = append(b, byte(r.Kind))
		b = binary.AppendUvarint(b, r.Client)
		b = binary.AppendUvarint(b, r.Seq)
		b = wire.AppendBytes(b, r.Cmd)
	}
	return b, nil
}

// forwardReply is the payload of frameAnswer: requests are named by kind, client
// and number. Why is 0 for a Transfer that was taken on.
type forwardReply struct {
	why    process.Reason
	leader process.ID
	reqs   requests // without Cmd
}

func (a *forwardReply) AppendBinary(b []byte) ([]byte, error) {
	b = append(b, byte(a.why))
	b = binary.AppendUvarint(b, uint64(a.leader))
	b = binary.AppendUvarint(b, uint64(len(a.reqs)))
	for i := range a.reqs {
		r := &a.reqs[i]
		b = append(b, byte(r.Kind))
		b = binary.AppendUvarint(b, r.Client)
		b = binary.AppendUvarint(b, r.Seq)
		b = append(b, 0)
	}
	return b, nil
}

// readIndexReply is the payload of frameServe.
type readIndexReply struct {
	index uint64
	ids   []uint64
}

func (s *readIndexReply) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, s.index)
	b = binary.AppendUvarint(b, uint64(len(s.ids)))
	for _, id := range s.ids {
		b = binary.AppendUvarint(b, id)
	}
	return b, nil
}

// snapshotHeader precedes a snapshot in a stream.
type snapshotHeader struct {
	state process.State
	msg   []byte
}

func (h *snapshotHeader) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, h.state.Index)
	b = binary.AppendUvarint(b, h.state.Epoch)
	b = process.AppendGroup(b, h.state.Group)
	return append(b, h.msg...), nil
}

var errFrame = errors.New("malformed frame")

// A frameDecoder decodes the parts of frames.
type frameDecoder struct{ wire.Decoder }

func newFrameDecoder(b []byte) *frameDecoder { return &frameDecoder{wire.Decoder{B: b}} }

func (c *frameDecoder) id() process.ID {
	v := c.Uint()
	c.Require(v < 1<<16)
	return process.ID(v)
}

// requests reads what requests.AppendBinary wrote; commands share c.B.
func (c *frameDecoder) requests() requests {
	rs := make(requests, c.Count(4)) // the least a request takes
	for i := range rs {
		rs[i] = process.Request{Kind: process.Kind(c.Byte()), Client: c.Uint(), Seq: c.Uint(), Cmd: c.Bytes()}
	}
	return rs
}

func decodeForward(b []byte) (requests, error) {
	c := newFrameDecoder(b)
	rs := c.requests()
	return rs, c.end()
}

func decodeForwardReply(b []byte) (*forwardReply, error) {
	c := newFrameDecoder(b)
	a := &forwardReply{why: process.Reason(c.Byte()), leader: c.id()}
	a.reqs = c.requests()
	return a, c.end()
}

func decodeReadIndexReply(b []byte) (*readIndexReply, error) {
	c := newFrameDecoder(b)
	s := &readIndexReply{index: c.Uint()}
	s.ids = make([]uint64, c.Count(1))
	for i := range s.ids {
		s.ids[i] = c.Uint()
	}
	return s, c.end()
}

func decodeSnapshotHeader(b []byte) (*snapshotHeader, error) {
	c := newFrameDecoder(b)
	h := &snapshotHeader{state: process.State{Index: c.Uint(), Epoch: c.Uint()}}
	if c.Bad {
		return nil, errFrame
	}
	g, rest, err := process.CutGroup(c.B)
	if err != nil {
		return nil, err
	}
	h.state.Group, h.msg = g, rest
	return h, nil
}

func (c *frameDecoder) end() error {
	if !c.Done() {
		return errFrame
	}
	return nil
}
