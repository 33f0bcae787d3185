package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"althing/process"
)

// A connection begins with the dialer's hello, which has its own ID and that of the node it wants. The answer is a
// welcome, or a refusal with the reason. Magic and version keep their positions in all versions.
//
// Both sides also send Config.WireVersion: the hello in a byte that release 0.1 leaves 0 and ignores, and the welcome
// in bytes that release 0.1 skips. Later releases may extend the welcome.
const (
	magic      = 0x4b4e4c41 // bytes "ALNK"
	version    = 1
	helloSize  = 32 // magic 4, version 2, purpose 1, wire version 1, cluster 8, IDs 2+2, incarnation 8, CRC 4
	answerHead = 8  // magic 4, version 2, refused 1, length of what follows 1
)

// Purposes of a connection.
const (
	forFrames       byte = 1
	forStream       byte = 2
	forIntroduction byte = 3 // from a node that wants to join: the rest of its hello is zero
	forOverlay      byte = 4 // between two nodes of an open network, which have no IDs; see Overlay
)

type hello struct {
	purpose     byte
	cluster     uint64
	from, to    process.ID
	incarnation uint64 // of from
	wireVersion uint8  // of from
}

func (h *hello) append(b []byte) []byte {
	start := len(b)
	le := binary.LittleEndian
	b = le.AppendUint32(b, magic)
	b = le.AppendUint16(b, version)
	b = append(b, h.purpose, h.wireVersion)
	b = le.AppendUint64(b, h.cluster)
	b = le.AppendUint16(b, uint16(h.from))
	b = le.AppendUint16(b, uint16(h.to))
	b = le.AppendUint64(b, h.incarnation)
	return le.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

var errMagic = errors.New("the other side does not speak this protocol")

// parseHello reads the helloSize bytes of b.
func parseHello(b []byte) (h hello, err error) {
	le := binary.LittleEndian
	if le.Uint32(b) != magic {
		return hello{}, foreignProtocolError(b)
	}
	if v := le.Uint16(b[4:]); v != version {
		return hello{}, fmt.Errorf("protocol version %d, want %d", v, version)
	}
	if crc32.Checksum(b[:28], castagnoli) != le.Uint32(b[28:]) {
		return hello{}, errChecksum
	}
	h.purpose, h.wireVersion, h.cluster = b[6], b[7], le.Uint64(b[8:])
	h.from, h.to = process.ID(le.Uint16(b[16:])), process.ID(le.Uint16(b[18:]))
	h.incarnation = le.Uint64(b[20:])
	if h.purpose < forFrames || h.purpose > forOverlay {
		return hello{}, fmt.Errorf("the connection has an unknown purpose %d", h.purpose)
	}
	return h, nil
}

// A RefusedError is the reason that the other side gave for not doing what it
// was asked.
type RefusedError struct {
	Reason string
	kind   byte
}

// Why a node is refused permanently. Errors of Config.CheckIncarnation may wrap ErrRemoved and ErrLost.
var (
	ErrRemoved    = errors.New("removed from the cluster")
	ErrLeftBehind = errors.New("left behind by a cluster that went on without it (--force-new-cluster)")
)

// What an answer says in its byte "refused". Releases that do not know a number
// take it for a refusal.
const refused byte = 1

// refusals are the other numbers.
var refusals = map[byte]error{2: ErrRemoved, 3: ErrLeftBehind, 4: ErrLost, 5: ErrOlder, 6: ErrCopied}

// Unwrap returns what Config.Refused is told of, or nil.
func (e *RefusedError) Unwrap() error {
	if e.kind == refused && strings.Contains(e.Reason, ErrLost.Error()+": remove the member") {
		return ErrLost // as release 0.1 says it
	}
	return refusals[e.kind]
}

// Error returns the reason.
func (e *RefusedError) Error() string { return "refused: " + e.Reason }

// appendAnswer appends a welcome, or else why not, as far as 255 bytes tell.
func appendAnswer(b []byte, why error) []byte {
	b = binary.LittleEndian.AppendUint32(b, magic)
	b = binary.LittleEndian.AppendUint16(b, version)
	if why == nil {
		return append(b, 0, 0)
	}
	reason := why.Error()
	reason = reason[:min(len(reason), 255)]
	how := refused
	for kind, err := range refusals {
		if errors.Is(why, err) {
			how = kind
		}
	}
	return append(append(b, how, byte(len(reason))), reason...)
}

// appendWelcome appends a welcome that says what more there is to say.
func appendWelcome(b []byte, wireVersion uint8) []byte {
	b = appendAnswer(b, nil)
	b[len(b)-1] = 1
	return append(b, wireVersion)
}

// readAnswer reads what appendAnswer wrote; a refusal is a *RefusedError.
func readAnswer(r io.Reader) error {
	_, err := readWelcome(r)
	return err
}

// readWelcome is readAnswer, and returns the acceptor's wire version.
func readWelcome(r io.Reader) (wireVersion uint8, err error) {
	var head [answerHead]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, fmt.Errorf("read the answer: %w", unexpectedEOF(err))
	}
	if binary.LittleEndian.Uint32(head[:]) != magic {
		return 0, foreignProtocolError(head[:])
	}
	more := make([]byte, head[7])
	if _, err := io.ReadFull(r, more); err != nil {
		return 0, fmt.Errorf("read the answer: %w", unexpectedEOF(err))
	}
	if head[6] != 0 { // in all versions, so that a refusal for the version is understood
		return 0, &RefusedError{string(more), head[6]}
	}
	if v := binary.LittleEndian.Uint16(head[4:]); v != version {
		return 0, fmt.Errorf("protocol version %d, want %d", v, version)
	}
	if len(more) > 0 {
		wireVersion = more[0]
	}
	return wireVersion, nil
}

// unexpectedEOF tells the end of a connection from the end of what it carries.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
