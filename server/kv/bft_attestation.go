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

// A AuthAttestation is the word of a member that a client, which signs its commands, is a user: it was shown the
// password. It counts when more members say so than may lie.
type AuthAttestation struct {
	Client signing.Public
	Who    auth.Identity
}

func (c *AuthAttestation) append(b []byte) []byte {
	b = append(append(b, tagVouch), c.Client[:]...)
	return binary.AppendUvarint(wire.AppendString(b, c.Who.User), c.Who.Revision)
}

func cutVouch(d *wire.Decoder) *AuthAttestation {
	return &AuthAttestation{Client: cutPublic(d), Who: auth.Identity{User: string(d.Bytes()), Revision: d.Uint()}}
}

// A standing is what members say of one client.
type standing struct {
	used uint64 // index of the last entry with a word about it
	says []word // the last word of each member
}

type word struct {
	by  process.ID
	who auth.Identity
}

const (
	// maxStandings bounds the clients that members vouch for.
	maxStandings = 4096
	// maxUnknownName bounds the name in a vouch, unless a user has it.
	maxUnknownName = 256
)

// identity returns who a client is, as more members say than may lie; nobody if they do not.
func (v *standing) identity(m *meta) auth.Identity {
	if v == nil {
		return auth.Identity{}
	}
	liars := m.faults()
	for _, w := range v.says {
		var same []uint64 // revisions, the highest first
		for _, o := range v.says {
			if o.who.User == w.who.User && m.counts(o.by) {
				same = append(same, o.who.Revision)
			}
		}
		if len(same) > liars {
			slices.SortFunc(same, func(a, b uint64) int { return cmp.Compare(b, a) })
			return auth.Identity{User: w.who.User, Revision: same[liars]}
		}
	}
	return auth.Identity{}
}

func (v *standing) append(b []byte) []byte {
	b = binary.AppendUvarint(b, v.used)
	for _, w := range v.says {
		b = wire.AppendString(binary.AppendUvarint(b, uint64(w.by)), w.who.User)
		b = binary.AppendUvarint(b, w.who.Revision)
	}
	return b
}

func cutStanding(b []byte) (*standing, error) {
	d := wire.Decoder{B: b}
	v := &standing{used: d.Uint()}
	for len(d.B) > 0 {
		w := word{by: process.ID(d.Uint()), who: auth.Identity{User: string(d.Bytes()), Revision: d.Uint()}}
		v.says = append(v.says, w)
	}
	if d.Bad {
		return nil, errStored
	}
	return v, nil
}

func standingKey(c signing.Public) []byte { return append([]byte{tableStanding}, c[:]...) }

func (w *writer) onVouch(c *AuthAttestation) error {
	w.s.clients.Lock()
	defer w.s.clients.Unlock()
	switch {
	case w.s.meta.version == 0:
		w.vouchV0(c)
		return nil
	case isBallot(c.Client):
		return w.onVote(c)
	case w.oversized(word{who: c.Who}):
		return auth.ErrUserNotFound
	}
	for w.addVouch(c); w.s.vouchedClients() > w.s.limits.standings; {
		w.withdrawOldest()
	}
	return nil
}

func (w *writer) oversized(x word) bool {
	return len(x.who.User) > maxUnknownName && w.s.meta.access.User(x.who.User) == nil
}

// isOwn reports whether a word is of the member that submitted the entry.
func (w *writer) isOwn(x word) bool { return x.by == w.by }

// withdrawOldest removes the oldest word of the member that has the most. So each of n members keeps its latest
// maxStandings/n, whatever the others add.
func (w *writer) withdrawOldest() {
	shares := w.s.vouchShares
	most := slices.MaxFunc(slices.Collect(maps.Keys(shares)), func(a, b process.ID) int {
		return cmp.Or(cmp.Compare(shares[a], shares[b]), cmp.Compare(a, b))
	})
	its := func(x word) bool { return x.by == most }
	var client signing.Public
	var oldest *standing
	for k, v := range w.s.standings {
		if (oldest == nil || v.used < oldest.used) && !isBallot(k) && slices.ContainsFunc(v.says, its) {
			client, oldest = k, v
		}
	}
	w.setStanding(client, oldest.without(its))
}

// vouchV0 applies a vouch as release 0.2 does, evicting unproven standings first, and counts the version ballot.
func (w *writer) vouchV0(c *AuthAttestation) {
	w.addVouch(c)
	if all := w.s.standings; len(all) > w.s.limits.standings {
		proven := func(k signing.Public) byte { return wire.Flag(all[k].identity(&w.s.meta).User != "", 1) }
		w.setStanding(slices.MinFunc(slices.Collect(maps.Keys(all)), func(a, b signing.Public) int {
			return cmp.Or(cmp.Compare(proven(a), proven(b)), cmp.Compare(all[a].used, all[b].used))
		}), nil)
	}
	if c.Client == versionBallot {
		w.raiseVersion()
	}
}

// without returns a copy that lacks some words.
func (v *standing) without(drop func(word) bool) *standing {
	if v == nil {
		return new(standing)
	}
	return &standing{used: v.used, says: slices.DeleteFunc(slices.Clone(v.says), drop)}
}

// addVouch replaces what the member that submitted the entry has said of a client.
func (w *writer) addVouch(c *AuthAttestation) {
	next := w.s.standings[c.Client].without(w.isOwn)
	next.used, next.says = w.index, append(next.says, word{w.by, c.Who})
	w.setStanding(c.Client, next)
}

// setStanding replaces the standing of a client. Nil, or one without words, removes it.
func (w *writer) setStanding(client signing.Public, v *standing) {
	w.s.countStanding(client, -1)
	if v == nil || len(v.says) == 0 {
		delete(w.s.standings, client)
		w.replace(standingKey(client), nil)
		return
	}
	w.s.standings[client] = v
	w.s.countStanding(client, 1)
	w.replace(standingKey(client), v.append(nil))
}

// permitSigned returns an error unless the client who has signed may do a command.
func (w *writer) permitSigned(c Command) error {
	if !w.s.meta.access.On {
		return nil
	}
	if _, changes := c.(*ChangeAccess); changes && w.s.meta.version > 0 && w.s.meta.access.IsRootKey(w.signer[:]) {
		return nil
	}
	return w.permit(w.s.standings[w.signer].identity(&w.s.meta), c)
}
