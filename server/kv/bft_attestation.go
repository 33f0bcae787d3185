package kv

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/auth"
)

// An AuthAttestation is a member's statement that a signing client has authenticated as a user. It takes effect once
// f+1 members have made it.
type AuthAttestation struct {
	Client signing.Public
	Who    auth.Identity
}

func (c *AuthAttestation) append(b []byte) []byte {
	b = append(append(b, tagAuthAttestation), c.Client[:]...)
	return binary.AppendUvarint(wire.AppendString(b, c.Who.User), c.Who.Revision)
}

func cutAuthAttestation(d *wire.Decoder) *AuthAttestation {
	return &AuthAttestation{Client: cutPublic(d), Who: auth.Identity{User: string(d.Bytes()), Revision: d.Uint()}}
}

// attestations holds what the members have attested about one client.
type attestations struct {
	used     uint64        // index of the last entry that attested it
	byMember []attestation // the latest of each member
}

type attestation struct {
	by  process.ID
	who auth.Identity
}

const (
	// maxAttestedClients bounds the clients that have attestations.
	maxAttestedClients = 4096
	// maxUnknownName bounds the name in an attestation, unless a user has that name.
	maxUnknownName = 256
)

// identity returns the user that f+1 members attest, or the zero Identity.
func (v *attestations) identity(m *meta) auth.Identity {
	if v == nil {
		return auth.Identity{}
	}
	faults := m.faults()
	for _, w := range v.byMember {
		var same []uint64 // revisions, the highest first
		for _, o := range v.byMember {
			if o.who.User == w.who.User && m.voteCounts(o.by) {
				same = append(same, o.who.Revision)
			}
		}
		if len(same) > faults {
			slices.SortFunc(same, func(a, b uint64) int { return cmp.Compare(b, a) })
			return auth.Identity{User: w.who.User, Revision: same[faults]}
		}
	}
	return auth.Identity{}
}

func (v *attestations) append(b []byte) []byte {
	b = binary.AppendUvarint(b, v.used)
	for _, w := range v.byMember {
		b = wire.AppendString(binary.AppendUvarint(b, uint64(w.by)), w.who.User)
		b = binary.AppendUvarint(b, w.who.Revision)
	}
	return b
}

func cutAttestations(b []byte) (*attestations, error) {
	d := wire.Decoder{B: b}
	v := &attestations{used: d.Uint()}
	for len(d.B) > 0 {
		w := attestation{by: process.ID(d.Uint()), who: auth.Identity{User: string(d.Bytes()), Revision: d.Uint()}}
		v.byMember = append(v.byMember, w)
	}
	if d.Bad {
		return nil, errMalformed
	}
	return v, nil
}

func attestationKey(c signing.Public) []byte { return append([]byte{tableAttestation}, c[:]...) }

func (w *applyBatch) onAttestation(c *AuthAttestation) error {
	if c.Client == labelsKey && w.s.meta.version >= LabelsVersion {
		return w.onLabelAttestation(c)
	}
	w.s.clients.Lock()
	defer w.s.clients.Unlock()
	switch {
	case w.s.meta.version == 0:
		w.attestV0(c)
		return nil
	case isBallot(c.Client):
		return w.onVote(c)
	case w.oversized(attestation{who: c.Who}):
		return auth.ErrUserNotFound
	}
	for w.addAttestation(c); w.s.attestedClients() > w.s.limits.attestations; {
		w.withdrawOldest()
	}
	return nil
}

func (w *applyBatch) oversized(x attestation) bool {
	return len(x.who.User) > maxUnknownName && w.s.meta.access.User(x.who.User) == nil
}

// isOwn reports whether an attestation is by the member that submitted the entry.
func (w *applyBatch) isOwn(x attestation) bool { return x.by == w.proposer }

// withdrawOldest removes the oldest attestation of the member that has the most. So each of n members keeps its latest
// maxAttestedClients/n, whatever the others add.
func (w *applyBatch) withdrawOldest() {
	shares := w.s.attestationShares
	limit := slices.MaxFunc(slices.Collect(maps.Keys(shares)), func(a, b process.ID) int {
		return cmp.Or(cmp.Compare(shares[a], shares[b]), cmp.Compare(a, b))
	})
	its := func(x attestation) bool { return x.by == limit }
	var client signing.Public
	var oldest *attestations
	for k, v := range w.s.attestations {
		if (oldest == nil || v.used < oldest.used) && !isBallot(k) && slices.ContainsFunc(v.byMember, its) {
			client, oldest = k, v
		}
	}
	w.setAttestations(client, oldest.without(its))
}

// attestV0 applies an attestation as release 0.2 does, evicting unproven clients first, and counts the version ballot.
func (w *applyBatch) attestV0(c *AuthAttestation) {
	w.addAttestation(c)
	if all := w.s.attestations; len(all) > w.s.limits.attestations {
		proven := func(k signing.Public) byte { return wire.Flag(all[k].identity(&w.s.meta).User != "", 1) }
		w.setAttestations(slices.MinFunc(slices.Collect(maps.Keys(all)), func(a, b signing.Public) int {
			return cmp.Or(cmp.Compare(proven(a), proven(b)), cmp.Compare(all[a].used, all[b].used))
		}), nil)
	}
	if c.Client == versionBallot {
		w.raiseVersion()
	}
}

// without returns a copy without some attestations.
func (v *attestations) without(drop func(attestation) bool) *attestations {
	if v == nil {
		return new(attestations)
	}
	return &attestations{used: v.used, byMember: slices.DeleteFunc(slices.Clone(v.byMember), drop)}
}

// addAttestation replaces the submitting member's attestation of a client.
func (w *applyBatch) addAttestation(c *AuthAttestation) {
	next := w.s.attestations[c.Client].without(w.isOwn)
	next.used, next.byMember = w.index, append(next.byMember, attestation{w.proposer, c.Who})
	w.setAttestations(c.Client, next)
}

// setAttestations replaces the attestations of a client. Nil or an empty set removes them.
func (w *applyBatch) setAttestations(client signing.Public, v *attestations) {
	w.s.countAttestations(client, -1)
	if v == nil || len(v.byMember) == 0 {
		delete(w.s.attestations, client)
		w.replace(attestationKey(client), nil)
		return
	}
	w.s.attestations[client] = v
	w.s.countAttestations(client, 1)
	w.replace(attestationKey(client), v.append(nil))
}

// permitSigned returns an error unless the client who has signed may do a command.
func (w *applyBatch) permitSigned(c Command) error {
	if !w.s.meta.access.On {
		return nil
	}
	if _, changes := c.(*ChangeAuth); changes && w.s.meta.version > 0 && w.s.meta.access.IsRootKey(w.signer[:]) {
		return nil
	}
	return w.permit(w.s.attestations[w.signer].identity(&w.s.meta), c)
}
