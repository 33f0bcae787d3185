package hashicorp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// snapshotMagic starts a snapshot, and ends with the version of its format. The position and the FSM's bytes follow.
const snapshotMagic = "althing-hashicorp\x01"

// A position is the adapter's own replicated state: the fields of the last raft.Log.
type position struct {
	index, term uint64
	time        int64 // Unix nanoseconds
}

func (p position) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte(snapshotMagic), p.index)
	b = binary.BigEndian.AppendUint64(b, p.term)
	return binary.BigEndian.AppendUint64(b, uint64(p.time))
}

func readPosition(r io.Reader) (position, error) {
	b := position{}.encode()
	if _, err := io.ReadFull(r, b); err != nil {
		return position{}, fmt.Errorf("read the header of the snapshot: %w", err)
	}
	if string(b[:len(snapshotMagic)]) != snapshotMagic {
		return position{}, errors.New("the snapshot was not written by this version of package hashicorp")
	}
	b = b[len(snapshotMagic):]
	return position{
		index: binary.BigEndian.Uint64(b),
		term:  binary.BigEndian.Uint64(b[8:]),
		time:  int64(binary.BigEndian.Uint64(b[16:])),
	}, nil
}
