package signed

import (
	"cmp"
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// A Phase says what a Vote is for. All protocols have one list, so that a vote for one is none for
// another.
type Phase byte

const (
	// Prepare says that By accepted Digest for slot N in View, and no other.
	Prepare Phase = iota
	// Commit says that By has a certificate of Prepares, on its disk.
	Commit
	// Decided says that By knows slot N to be decided. View is 0.
	Decided
	// Stable says that Digest is that of the state after slot N: the CHECKPOINT of PBFT.
	Stable
	// Propose says that By proposed Digest for slot N in View. It signs a proposal of Tendermint.
	Propose
	// Prevote says that By accepts Digest for slot N in View, and no other. No digest: none.
	Prevote
	// Precommit says that By has a certificate of Prevotes, on its disk. No digest: it has none.
	Precommit
	// Endorse says that By voted for block Digest, the N-th of its chain, in round View, and for no
	// other in that round: the vote of HotStuff.
	Endorse
	// Succeed says that Digest is that of the link by which era N follows the one before; see package reconfig.
	Succeed
	// Pledge says that By locks transaction N with Digest, or that it never will. See package pnyx.
	Pledge
	phases
)

var phaseNames = [phases]string{"Prepare", "Commit", "Decided", "Checkpoint", "Propose", "Prevote", "Precommit", "Vote",
	"Succeed", "Pledge"}

// String returns the name of a vote, as traces show it.
func (p Phase) String() string { return phaseNames[p] }

// A Vote is the statement of one replica about one slot.
type Vote struct {
	Phase   Phase
	By      process.ID
	View, N uint64
	Digest  Digest
	Sig     Signature
}

// A Certificate is a quorum of equal votes.
type Certificate struct {
	Phase   Phase
	View, N uint64
	Digest  Digest
	Votes   []Voter // ascending
}

// A Voter is one of the replicas in a Certificate.
type Voter struct {
	By  process.ID
	Sig Signature
}

// Kind implements process.Msg: the names of the papers.
func (v *Vote) Kind() string { return v.Phase.String() }

// Kind implements process.Msg.
func (c *Certificate) Kind() string {
	if c.Phase == Prepare {
		return "Prepared"
	}
	return "Certificate"
}

// Signed returns what the replica signs. It contains no By: the key tells that.
func (v *Vote) Signed() Digest {
	return Hash("vote", append(wire.AppendUints([]byte{byte(v.Phase)}, v.View, v.N), v.Digest[:]...))
}

// Sign implements process.Signed.
func (v *Vote) Sign(s process.Signer) process.Msg {
	c := *v
	c.Sig = Sign(s, c.Signed())
	return &c
}

// Verify implements process.Signed.
func (v *Vote) Verify(by process.Verifier) bool { return Verify(by, v.By, v.Signed(), v.Sig) }

// Collect returns a certificate for the statement of v, with those of the votes that make the same statement. It may
// have fewer than a quorum. A vote that differs in any signed field would make the certificate unverifiable, so every
// certificate is assembled here.
func (v *Vote) Collect(votes []*Vote) *Certificate {
	c := &Certificate{Phase: v.Phase, View: v.View, N: v.N, Digest: v.Digest}
	byID := func(x Voter, id process.ID) int { return cmp.Compare(x.By, id) }
	for _, o := range votes {
		if i, found := slices.BinarySearchFunc(c.Votes, o.By, byID); !found && v.Agrees(o) {
			c.Votes = slices.Insert(c.Votes, i, Voter{By: o.By, Sig: o.Sig})
		}
	}
	return c
}

// Agrees reports whether two votes are equal in all signed fields.
func (v *Vote) Agrees(o *Vote) bool {
	return v.Phase == o.Phase && v.View == o.View && v.N == o.N && v.Digest == o.Digest
}

// Verify reports whether all votes are signed.
func (c *Certificate) Verify(v process.Verifier) bool {
	d := (&Vote{Phase: c.Phase, View: c.View, N: c.N, Digest: c.Digest}).Signed()
	for i := range c.Votes {
		if !Verify(v, c.Votes[i].By, d, c.Votes[i].Sig) {
			return false
		}
	}
	return true
}

// Append appends the form on the wire.
func (v *Vote) Append(b []byte) []byte {
	b = wire.AppendUints(append(b, byte(v.Phase)), uint64(v.By), v.View, v.N)
	return wire.AppendBytes(append(b, v.Digest[:]...), v.Sig)
}

// Append appends the form on the wire.
func (c *Certificate) Append(b []byte) []byte {
	b = append(wire.AppendUints(append(b, byte(c.Phase)), c.View, c.N), c.Digest[:]...)
	return AppendList(b, c.Votes, AppendVoter)
}
