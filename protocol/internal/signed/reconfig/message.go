package reconfig

import (
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// In is a message or a record of the protocol in an era after the first.
type In struct {
	Era uint64
	process.Msg
}

// Accusation is an In with equivocation evidence.
type Accusation struct{ In }

// A Link says how an era follows the one before.
type Link struct {
	Era     uint64       // the later one
	Epoch   uint64       // of the end
	Index   uint64       // of the end
	Content []byte       // digest of the application's state there
	Former  signed.Group // until then
	Voters  signed.Group // from then on
	Last    process.ID   // the highest that any replica had
	Votes   []signed.Voter
}

// News sends the latest links, with votes that the receiver can verify. It is also the sender's claim that the last
// link is true. The application's state at that link may come with it.
type News struct {
	By    process.ID
	Links []*Link
	Sig   signed.Signature
}

// Lacks says that a replica does not take part in the latest era, or does not know it.
type Lacks struct {
	By    process.ID
	Era   uint64       // the latest that it knows
	Index uint64       // of the application's state
	Knows signed.Group // whose keys it has
	Sig   signed.Signature
}

// Ending is saved, never sent: the group of the first era, which has ended. Those of later eras are in links.
type Ending struct{ Voters signed.Group }

// Ended is what a replica sends itself to learn that all it saved in an era is durable.
type Ended struct{ Era uint64 }

// Snapshot is saved, never sent: a snapshot of the protocol in an era after the first. It replaces all
// records before it. The era is that of the last link.
type Snapshot struct {
	Links []*Link
	process.Msg
}

// Kind implements process.Msg.
func (*News) Kind() string { return "Link" }

// Kind implements process.Msg.
func (*Lacks) Kind() string { return "Lacks" }

// Kind implements process.Msg.
func (*Link) Kind() string { return "Link" }

// Kind implements process.Msg.
func (*Ending) Kind() string { return "Ending" }

// Kind implements process.Msg.
func (*Ended) Kind() string { return "Ended" }

// eraSigner signs for one era.
type eraSigner struct {
	process.Signer
	era uint64
}

func of(era uint64, digest []byte) []byte {
	d := signed.Hash("era", append(wire.AppendUints(nil, era), digest...))
	return d[:]
}

func (s eraSigner) Sign(digest []byte) []byte { return s.Signer.Sign(of(s.era, digest)) }

// eraVerifier verifies what was signed for one era.
type eraVerifier struct {
	process.Verifier
	era uint64
}

func (v eraVerifier) Verify(by process.ID, digest, signature []byte) bool {
	return v.Verifier.Verify(by, of(v.era, digest), signature)
}

// Sensible implements process.Checker.
func (v eraVerifier) Sensible(reqs []process.Request) bool {
	c, ok := v.Verifier.(process.Checker)
	return !ok || c.Sensible(reqs)
}

// Sign implements process.Signed.
func (m *In) Sign(s process.Signer) process.Msg {
	if o, ok := m.Msg.(process.Signed); ok {
		return &In{m.Era, o.Sign(eraSigner{s, m.Era})}
	}
	return m
}

// Verify implements process.Signed.
func (m *In) Verify(v process.Verifier) bool {
	o, ok := m.Msg.(process.Signed)
	return ok && o.Verify(eraVerifier{v, m.Era})
}

// Accuses implements process.Accusation.
func (m *Accusation) Accuses() process.Proof {
	p := m.Msg.(process.Accusation).Accuses()
	p.Msg = m
	return p
}

// digest identifies a link: it covers all but the votes.
func (l *Link) digest() signed.Digest {
	d := l.vote(0).Digest
	return signed.Hash("era link", append(wire.AppendUints(nil, l.Era), d[:]...))
}

// vote returns the vote of a replica for a link.
func (l *Link) vote(by process.ID) *signed.Vote {
	b := wire.AppendBytes(wire.AppendUints(nil, l.Epoch, l.Index, uint64(l.Last)), l.Content)
	b = signed.AppendGroup(signed.AppendGroup(b, l.Former), l.Voters)
	return &signed.Vote{Phase: signed.Succeed, By: by, N: l.Era, Digest: signed.Hash("link", b)}
}

// Sign implements process.Signed.
func (m *News) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *News) Verify(v process.Verifier) bool {
	if !signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) {
		return false
	}
	for _, l := range m.Links {
		vote := l.vote(0)
		for _, by := range l.Votes {
			if vote.By, vote.Sig = by.By, by.Sig; !vote.Verify(v) {
				return false
			}
		}
	}
	return true
}

// Sign implements process.Signed.
func (m *Lacks) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Lacks) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}
