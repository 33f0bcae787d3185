package hashicorp

import "encoding/binary"

// A callID connects a command with the calls that wait for its response.
type callID [16]byte

// The kinds of commands. Their values are stored in logs.
const (
	kindApply byte = 1
	kindClock byte = 2 // only advances the machine's time
)

// commandHeaderBytes is the size of the kind, the ID, the time, and the length of the extensions.
const commandHeaderBytes = 1 + len(callID{}) + 8 + 4

// A command is what the adapter replicates.
type command struct {
	kind             byte
	id               callID
	time             int64 // Unix nanoseconds, or 0
	extensions, data []byte
}

func (c command) encode() []byte {
	b := make([]byte, 0, commandHeaderBytes+len(c.extensions)+len(c.data))
	b = append(append(b, c.kind), c.id[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(c.time))
	b = binary.BigEndian.AppendUint32(b, uint32(len(c.extensions)))
	return append(append(b, c.extensions...), c.data...)
}

// decodeCommand returns a command that shares memory with b.
func decodeCommand(b []byte) (c command, ok bool) {
	if len(b) < commandHeaderBytes || b[0] != kindApply && b[0] != kindClock {
		return c, false
	}
	c.kind = b[0]
	b = b[1+copy(c.id[:], b[1:]):]
	c.time = int64(binary.BigEndian.Uint64(b))
	n, b := binary.BigEndian.Uint32(b[8:]), b[12:]
	if uint64(n) > uint64(len(b)) {
		return c, false
	}
	if c.data = b[n:]; n > 0 {
		c.extensions = b[:n]
	}
	return c, true
}
