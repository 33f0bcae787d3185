package consortium

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"slices"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
)

const (
	// These keep the signatures of questions and answers from being valid for anything else.
	questionContext = "althing consortium question\x00"
	answerContext   = "althing consortium answer\x00"

	nonceSize = 16
)

// A notary signs and verifies the questions and answers between members. A connection is not bound to a key, so the
// sender that it names proves nothing.
//
// A sealed question is a signature, a random nonce and the question. A sealed answer is a signature and the answer.
// Each signature covers the cluster, both members, the nonce and the question.
type notary struct {
	cluster uint64
	self    process.ID
	key     ed25519.PrivateKey
	keyOf   func(process.ID) (signing.Public, bool)
}

// An exchange is one question of one member to another.
type exchange struct {
	asker, asked process.ID
	text         []byte // the nonce and the question
}

// statement returns what is signed.
func (n *notary) statement(context string, x exchange, answer []byte) []byte {
	digest := sha256.Sum256(answer)
	b := wire.AppendUints([]byte(context), n.cluster, uint64(x.asker), uint64(x.asked))
	return append(wire.AppendBytes(b, x.text), digest[:]...)
}

func (n *notary) signedBy(id process.ID, statement, signature []byte) bool {
	k, known := n.keyOf(id)
	return known && ed25519.Verify(k[:], statement, signature)
}

// ask passes a sealed question to send. It returns the answer if that member has given it to this very question.
func (n *notary) ask(to process.ID, question []byte, send func(sealed []byte) ([]byte, error)) ([]byte, error) {
	nonce := make([]byte, nonceSize)
	_, _ = rand.Read(nonce) // It never fails, by its contract.
	x := exchange{n.self, to, append(nonce, question...)}
	sealed, err := send(slices.Concat(ed25519.Sign(n.key, n.statement(questionContext, x, nil)), x.text))
	if err != nil {
		return nil, err
	}
	if len(sealed) <= ed25519.SignatureSize {
		return nil, errInvalidAnswer
	}
	signature, answer := sealed[:ed25519.SignatureSize], sealed[ed25519.SignatureSize:]
	if !n.signedBy(to, n.statement(answerContext, x, answer), signature) {
		return nil, errInvalidAnswer
	}
	return answer, nil
}

// answer returns the sealed result of respond; nil if that is empty, or the question is not from that member.
func (n *notary) answer(from process.ID, sealed []byte, respond func(question []byte) []byte) []byte {
	if len(sealed) < ed25519.SignatureSize+nonceSize {
		return nil
	}
	x := exchange{from, n.self, sealed[ed25519.SignatureSize:]}
	if !n.signedBy(from, n.statement(questionContext, x, nil), sealed[:ed25519.SignatureSize]) {
		return nil
	}
	answer := respond(x.text[nonceSize:])
	if len(answer) == 0 {
		return nil
	}
	return slices.Concat(ed25519.Sign(n.key, n.statement(answerContext, x, answer)), answer)
}
