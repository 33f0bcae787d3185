package signed

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/process"
)

// A Contradiction is two votes of one replica, of which an honest one casts only one.
type Contradiction struct{ One, Other *Vote }

// binds reports whether a replica may sign one digest only for this phase in a view and slot. What it
// says of decisions and checkpoints follows from the votes of others.
func (p Phase) binds() bool { return p != Decided && p != Stable }

// Kind implements process.Msg.
func (*Contradiction) Kind() string { return "Contradiction" }

// Append appends the form on the wire.
func (m *Contradiction) Append(b []byte) []byte { return m.Other.Append(m.One.Append(b)) }

// Sign implements process.Signed: the signatures are those of the equivocating replica.
func (m *Contradiction) Sign(process.Signer) process.Msg { return m }

// Accuses implements process.Accusation.
func (m *Contradiction) Accuses() process.Proof {
	v := m.One
	return process.Proof{Liar: v.By, Msg: m,
		Text: fmt.Sprintf("replica %d signed two different %vs for slot %d in view %d", v.By, v.Phase, v.N, v.View)}
}

// Verify reports whether one replica signed both votes, and they contradict each other.
func (m *Contradiction) Verify(v process.Verifier) bool {
	return m.One.contradicts(m.Other) && m.One.Verify(v) && m.Other.Verify(v)
}

// contradicts reports whether no honest replica casts both votes.
func (v *Vote) contradicts(o *Vote) bool {
	return v.By == o.By && v.Phase == o.Phase && v.Phase.binds() && v.View == o.View && v.N == o.N &&
		v.Digest != o.Digest
}

// Evidence has the first proof against each replica that contradicted itself. All of it is volatile, and
// it changes nothing that a process does: so it is not part of AppendState.
type Evidence []process.Proof

// Compare takes in two votes whose signatures were verified. Either may be nil.
func (e *Evidence) Compare(a, b *Vote) {
	if a == nil || b == nil || !a.contradicts(b) ||
		slices.ContainsFunc(*e, func(p process.Proof) bool { return p.Liar == b.By }) {
		return
	}
	*e = append(slices.Clip(*e), (&Contradiction{a, b}).Accuses())
}

// Vote returns the vote of a replica in the certificate; nil if there is none.
func (c *Certificate) Vote(by process.ID) *Vote {
	for _, v := range c.Votes {
		if v.By == by {
			return &Vote{Phase: c.Phase, By: by, View: c.View, N: c.N, Digest: c.Digest, Sig: v.Sig}
		}
	}
	return nil
}

// Contacts has the time at which each replica of a group was last heard. It is no part of AppendState
// either.
type Contacts []time.Duration

// NewContacts returns the contacts of a replica that starts now.
func NewContacts(g Group, now time.Duration) Contacts {
	return slices.Repeat(Contacts{now}, len(g))
}

// Hear notes that a replica was heard.
func (c Contacts) Hear(g Group, from process.ID, now time.Duration) {
	if i := slices.Index(g, from); i >= 0 {
		c[i] = now
	}
}

// Silent says which other replicas were not heard for a while; "" if there are none.
func (c Contacts) Silent(g Group, self process.ID, now, while time.Duration) string {
	var b strings.Builder
	for i, id := range g {
		if gone := now - c[i]; gone > while && id != self {
			fmt.Fprintf(&b, "; nothing heard of replica %d for %v", id, gone.Round(time.Second/10))
		}
	}
	return b.String()
}
