package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync/atomic"
	"time"

	"althing/process"
)

// From wire version 1 on, the handshake has a second phase. The dialer sends the state of its own disk and what it
// remembers of the acceptor's. The acceptor checks both, and answers again with a welcome or a refusal.

// DiskState identifies the data of a node and how far its WAL has come.
type DiskState struct {
	Incarnation uint64 // see Config.Data; 0: unknown
	Process     uint64 // a random number of the process that has them
	// End is a position that the log had reached, durably: of a node's own log, when its
	// process started; of another's, the highest that Process told.
	End uint64
}

// Why a node is refused; see Config.Refused.
var (
	ErrLost   = errors.New("has lost its data")
	ErrOlder  = errors.New("has older data than it had")
	ErrCopied = errors.New("runs already")
)

// compareDiskStates returns an error if the data of id are lost, or older than they are known to have been.
func compareDiskStates(id process.ID, is, was DiskState) error {
	switch {
	case was.Incarnation != 0 && is.Incarnation != was.Incarnation:
		return fmt.Errorf("replica %d %w", id, ErrLost)
	case is.Process != was.Process && is.End < was.End:
		return fmt.Errorf("replica %d %w: its log ends at %d, and went on to %d", id, ErrOlder, is.End, was.End)
	}
	return nil
}

// recordSize is that of what the side that dials says in the second part: process and end
// of its own data; incarnation, process and end of the other's as it remembers them; CRC-32C. A
// byte with the length precedes it, and later releases may add to the end.
const recordSize = 5*8 + 4

func appendRecord(b []byte, own, other DiskState) []byte {
	b = append(b, recordSize)
	start := len(b)
	for _, v := range []uint64{own.Process, own.End, other.Incarnation, other.Process, other.End} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// readRecord reads what appendRecord wrote, but for the dialer's incarnation.
func readRecord(r io.Reader) (theirs, ours DiskState, err error) {
	var b [256]byte
	if _, err = io.ReadFull(r, b[:1]); err == nil {
		_, err = io.ReadFull(r, b[1:1+int(b[0])])
	}
	if err != nil {
		return theirs, ours, fmt.Errorf("read the second part: %w", unexpectedEOF(err))
	}
	le, v := binary.LittleEndian, b[1:]
	if b[0] < recordSize || crc32.Checksum(v[:recordSize-4], castagnoli) != le.Uint32(v[recordSize-4:]) {
		return theirs, ours, fmt.Errorf("read the second part: %w", errChecksum)
	}
	theirs = DiskState{Process: le.Uint64(v), End: le.Uint64(v[8:])}
	ours = DiskState{Incarnation: le.Uint64(v[16:]), Process: le.Uint64(v[24:]), End: le.Uint64(v[32:])}
	return theirs, ours, nil
}

// exchangesDiskState reports whether a connection for a purpose begins with both parts.
func (t *Transport) exchangesDiskState(purpose byte, wireVersion uint8) bool {
	return purpose == forFrames && wireVersion > 0 && t.c.WireVersion > 0
}

// sendDiskState is the second part at the side that dials.
func (t *Transport) sendDiskState(conn net.Conn, to process.ID) error {
	if _, err := conn.Write(appendRecord(nil, t.c.Data, t.c.Recall(to))); err != nil {
		return fmt.Errorf("write the second part: %w", err)
	}
	// The other side may wait for the end of an older connection first.
	if err := conn.SetDeadline(time.Now().Add(2 * t.c.Timeout)); err != nil {
		return err
	}
	return readAnswer(conn)
}

// checkDiskState is the second part at the side that accepts, but for its answer.
func (t *Transport) checkDiskState(conn net.Conn, h *hello) (theirs DiskState, err error) {
	if _, err := conn.Write(appendWelcome(nil, t.c.WireVersion)); err != nil {
		return theirs, fmt.Errorf("write the answer: %w", err)
	}
	theirs, ours, err := readRecord(conn)
	if err != nil {
		return theirs, err
	}
	theirs.Incarnation = h.incarnation
	here, there := compareDiskStates(t.c.Self, t.c.Data, ours), compareDiskStates(h.from, theirs, t.c.Recall(h.from))
	if here != nil && there == nil {
		t.c.Refused(h.from, here)
	}
	if here != nil { // also if neither can say who is right
		return theirs, fmt.Errorf("the data of replica %d are not those that replica %d remembers", t.c.Self, h.from)
	}
	if t.c.CheckIncarnation != nil {
		err = t.c.CheckIncarnation(h.from, h.incarnation)
	}
	if err == nil {
		err = there
	}
	return theirs, err
}

// An inbound is the connection that a peer's frames come by.
type inbound struct {
	conn    net.Conn
	process uint64        // of the peer; 0: it did not say
	done    chan struct{} // closed after the last Handle
	pings   atomic.Uint64 // received
}

// registerInbound makes in the connection that frames of a peer come by. An older one is closed, for
// the peer has given it up; nothing may come by it after the new one. But if another
// process uses it, that must have ended: two with the same data are never let in.
func (t *Transport) registerInbound(from process.ID, in *inbound) error {
	for {
		t.mu.Lock()
		old := t.inbound[from]
		another := old != nil && old.process != 0 && in.process != 0 && old.process != in.process
		if !another {
			t.inbound[from] = in
		}
		t.mu.Unlock()
		switch {
		case old == nil:
			return nil
		case !another:
			old.conn.Close()
			<-old.done
			return nil
		}
		if err := t.awaitEnd(from, old); err != nil {
			return err
		}
	}
}

// awaitEnd waits until a connection ends. It is an error if the process at its other end
// lives: it sends a ping only when it has the answer to the last one, so of two pings that
// arrive from now on it has sent the second after now.
func (t *Transport) awaitEnd(from process.ID, old *inbound) error {
	before := old.pings.Load()
	tick := time.NewTicker(max(time.Millisecond, t.c.Timeout/100))
	defer tick.Stop()
	for {
		select {
		case <-old.done: // at the latest after Timeout without a sign of life
			return nil
		case <-tick.C:
			if old.pings.Load() >= before+2 {
				return fmt.Errorf("replica %d %w, with the same data, at %s", from, ErrCopied, old.conn.RemoteAddr())
			}
		}
	}
}
