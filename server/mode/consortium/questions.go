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
	errInvalidAnswer  = errors.New("sends an invalid answer")
)

// answerPeer is the node.Answerer of the store. An empty answer is a failure.
func (m *Mode) answerPeer(_ context.Context, from process.ID, sealed []byte) []byte {
	return m.notary.answer(from, sealed, func(question []byte) []byte { return m.answer(from, question) })
}

// answer answers a question that a present or former member has signed.
func (m *Mode) answer(from process.ID, question []byte) []byte {
	switch {
	case len(question) == 0:
	case question[0] == askFrontier:
		return m.encodeFrontier()
	case question[0] == askReceipt:
		return m.encodeRecord(from, question[1:])
	}
	return nil
}

// ask sends a question to a member, which may be this one. An error is the predicate of a sentence about that member.
func (m *Mode) ask(ctx context.Context, to process.ID, question []byte) ([]byte, error) {
	if to == m.Host.Self.Replica() {
		if answer := m.answer(to, question); len(answer) > 0 {
			return answer, nil
		}
		return nil, errNoAnswer
	}
	if v := m.replica.PeerWireVersion(to); v >= 0 && v < wireVersion {
		return nil, errEarlierRelease
	}
	return m.notary.ask(to, question, func(sealed []byte) ([]byte, error) {
		answer, err := m.replica.Ask(ctx, to, sealed)
		if errors.Is(err, node.ErrUnsupported) {
			return nil, errEarlierRelease
		} else if err != nil || len(answer) == 0 {
			return nil, errNoAnswer
		}
		return answer, nil
	})
}
