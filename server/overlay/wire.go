package overlay

import (
	"encoding/binary"
	"errors"

	"althing/internal/wire"
)

// The kinds of frames. A frame of another kind is from a later release, and is ignored.
const (
	frameHello   byte = iota + 1 // a hello: the first frame in each direction
	frameGossip                  // a gossip
	frameMessage                 // a message of the caller
	framePing                    // an empty gossip, which keeps the connection alive
)

var errMalformed = errors.New("malformed hello or gossip")

// A gossip has addresses of nodes that the sender believes to be up.
type gossip []string

func (g gossip) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, uint64(len(g)))
	for _, address := range g {
		b = wire.AppendString(b, address)
	}
	return b, nil
}

func cutGossip(d *wire.Decoder) (g gossip) {
	n := d.Count(1)
	for d.Require(n <= maxGossip); len(g) < n && !d.Bad; {
		g = append(g, string(d.Bytes()))
	}
	return g
}

// decodeGossip ignores bytes at the end, as decodeHello does, so that later releases may add fields.
func decodeGossip(b []byte) (gossip, error) {
	d := wire.Decoder{B: b}
	if g := cutGossip(&d); !d.Bad {
		return g, nil
	}
	return nil, errMalformed
}

// A hello introduces a node. It has addresses, so that even a node without a free slot helps others to join.
type hello struct {
	nonce  uint64 // random for each start
	listen string // where the sender accepts connections; see ListenAddress
	known  gossip
}

// maxHelloBytes bounds the first frame, and leaves room for later fields.
const maxHelloBytes = 2 * maxGossipBytes

func (h *hello) AppendBinary(b []byte) ([]byte, error) {
	return h.known.AppendBinary(wire.AppendString(binary.AppendUvarint(b, h.nonce), h.listen))
}

func decodeHello(b []byte) (*hello, error) {
	d := wire.Decoder{B: b}
	h := &hello{nonce: d.Uint(), listen: string(d.Bytes())}
	if h.known = cutGossip(&d); d.Bad {
		return nil, errMalformed
	}
	return h, nil
}
