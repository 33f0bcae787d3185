package consortium

import (
	"context"
	"errors"

	"althing/process"
	"althing/server/node"
)

// wireVersion is the first that has the questions below, and changes of the configuration.
const wireVersion = 11

// The first byte of a question to another member.
const (
	askFrontier byte = iota + 1
	askReceipt
)

var (
	errEarlierRelease = errors.New("runs an earlier release")
	errNoAnswer       = errors.New("does not answer")
)

// answer is the node.Answerer of the store. An empty answer is a failure.
func (m *Mode) answer(_ context.Context, _ process.ID, question []byte) []byte {
	switch {
	case len(question) == 0:
	case question[0] == askFrontier:
		return m.encodeFrontier()
	case question[0] == askReceipt:
		return m.encodeRecord(question[1:])
	}
	return nil
}

// ask sends a question to a member, which may be this one. An error is the predicate of a sentence about that member.
func (m *Mode) ask(ctx context.Context, to process.ID, question []byte) (answer []byte, err error) {
	if to == m.Host.Self.Replica() {
		answer = m.answer(ctx, to, question)
	} else if v := m.replica.PeerWireVersion(to); v >= 0 && v < wireVersion {
		return nil, errEarlierRelease
	} else if answer, err = m.replica.Ask(ctx, to, question); errors.Is(err, node.ErrUnsupported) {
		return nil, errEarlierRelease
	}
	if err != nil || len(answer) == 0 {
		return nil, errNoAnswer
	}
	return answer, nil
}
