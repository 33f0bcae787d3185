// Package signtest provides a small protocol with signed messages, for testing hosts. A replica that receives a
// request broadcasts a claim, and every replica that receives a claim broadcasts a report of it. Some variants forge
// the signatures of other replicas.
package signtest

import (
	"encoding/binary"
	"errors"
	"fmt"

	"althing/process"
)

// A Lie is what the replicas of a variant do wrong.
type Lie byte

const (
	None    Lie = iota // nothing
	Invents            // reports a claim that the other replica never made
	Poses              // sends claims in the name of another replica
)

// Protocol returns the variant that tells a lie. Its Status has the number of claims heard
// as Epoch, and the number of reports as Last.
func Protocol(lie Lie) process.Protocol {
	return process.Protocol{
		Name: "witness", Decode: decode, Facts: process.Facts{Order: process.Total},
		New: func(c process.Config) process.Process { return &witness{self: c.Self, lie: lie} },
	}
}

// A Claim is what replica By claims. With Of it is a report: the claim of another replica.
type Claim struct {
	By        process.ID
	Number    uint64
	Of        *Claim
	Signature []byte
}

// Kind implements process.Msg.
func (c *Claim) Kind() string {
	if c.Of != nil {
		return "Report"
	}
	return "Claim"
}

// AppendBinary implements process.Msg.
func (c *Claim) AppendBinary(b []byte) ([]byte, error) {
	b = append(c.content(b), byte(len(c.Signature)))
	b = append(b, c.Signature...)
	if c.Of == nil {
		return append(b, 0), nil
	}
	return c.Of.AppendBinary(append(b, 1))
}

func (c *Claim) content(b []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(b, uint16(c.By)), c.Number)
}

// Sign implements process.Signed.
func (c *Claim) Sign(s process.Signer) process.Msg {
	signed := *c
	signed.Signature = s.Sign(c.content(nil))
	return &signed
}

// Verify implements process.Signed.
func (c *Claim) Verify(v process.Verifier) bool {
	return v.Verify(c.By, c.content(nil), c.Signature) && (c.Of == nil || c.Of.Verify(v))
}

func decode(b []byte) (process.Msg, error) {
	c, rest := cut(b, 1)
	if c == nil || len(rest) > 0 {
		return nil, errors.New("witness: malformed message")
	}
	return c, nil
}

// cut reads a claim that contains at most depth others.
func cut(b []byte, depth int) (*Claim, []byte) {
	if len(b) < 11 || len(b) < 12+int(b[10]) {
		return nil, nil
	}
	c := &Claim{By: process.ID(binary.BigEndian.Uint16(b)), Number: binary.BigEndian.Uint64(b[2:])}
	end := 11 + int(b[10])
	c.Signature = b[11:end:end]
	more, rest := b[end], b[end+1:]
	if more == 0 {
		return c, rest
	}
	if more > 1 || depth == 0 {
		return nil, nil
	}
	c.Of, rest = cut(rest, depth-1)
	if c.Of == nil {
		return nil, nil
	}
	return c, rest
}

type witness struct {
	self            process.ID
	lie             Lie
	group           []process.ID
	claims, reports uint64
}

// Step implements process.Process. It panics if a claim was never made.
func (w *witness) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Start:
		w.group = in.State.Group.Voters
	case process.Submit:
		c := &Claim{By: w.self, Number: uint64(w.self)}
		if w.lie == Poses {
			c.By = w.self%process.ID(len(w.group)) + 1
		}
		w.tell(c, out)
	case process.Receive:
		c := in.Msg.(*Claim)
		w.hear(in.From, c)
		if c.Of != nil {
			return
		}
		if w.lie == Invents {
			c = &Claim{By: c.By, Number: c.Number + 1, Signature: c.Signature}
		}
		w.tell(&Claim{By: w.self, Of: c}, out)
	}
}

func (w *witness) hear(from process.ID, c *Claim) {
	if from != c.By {
		panic(fmt.Sprintf("a message of %d comes from %d", c.By, from))
	}
	if c.Of == nil {
		w.claims++
		return
	}
	w.reports++
	if c.Of.Number != uint64(c.Of.By) {
		panic(fmt.Sprintf("%d never claimed %d", c.Of.By, c.Of.Number))
	}
}

func (w *witness) tell(c *Claim, out *process.Output) {
	for _, id := range w.group {
		out.Send(id, c)
	}
}

// Status implements process.Process.
func (w *witness) Status() process.Status {
	return process.Status{Role: "witness", Epoch: w.claims, Last: w.reports}
}

// Progress implements process.Process.
func (w *witness) Progress(b []process.Progress) []process.Progress { return b }

// Clone implements process.Process.
func (w *witness) Clone() process.Process { c := *w; return &c }

// AppendState implements process.Process.
func (w *witness) AppendState(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, w.claims), w.reports)
}
