package lab

import (
	"encoding/binary"

	"althing/lab/internal/plain"
	"althing/process"
)

// A message is a process.Msg that carries a plain value. It holds only the value's bytes, so neither the sender nor a
// receiver can change what another one sees.
type message struct {
	kind string
	data []byte
	hops uint64 // length of the chain of a node's messages to itself that ends with this one
}

func newMessage(value any) *message {
	return &message{kind: plain.Name(value), data: encode(value)}
}

func decodeMessage(b []byte) (process.Msg, error) {
	hops, n := binary.Uvarint(b)
	return &message{plain.Name(plain.Decode(b[n:])), b[n:], hops}, nil
}

func (m *message) Kind() string   { return m.kind }
func (m *message) String() string { return plain.Format(plain.Decode(m.data)) }

func (m *message) AppendBinary(b []byte) ([]byte, error) {
	return append(binary.AppendUvarint(b, m.hops), m.data...), nil
}

// encode returns the bytes of a value of the user's, and ends the step if that is not plain data.
func encode(value any) []byte {
	b, err := plain.Encode(value)
	require(err == nil, "%v", err)
	return b
}
