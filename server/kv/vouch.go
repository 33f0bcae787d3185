package kv

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/server/keys"
	"althing/server/kv/access"
)

// A Vouch is the word of a member that a client, which signs its commands, is a user: it was shown the
// password. It counts when more members say so than may lie.
type Vouch struct {
	Client keys.Public
	Who    access.Identity
}

func (c *Vouch) append(b []byte) []byte {
	b = append(append(b, tagVouch), c.Client[:]...)
	return binary.AppendUvarint(wire.AppendString(b, c.Who.User), c.Who.Revision)
}

func cutVouch(d *wire.Decoder) *Vouch {
	return &Vouch{Client: cutPublic(d), Who: access.Identity{User: string(d.Bytes()), Revision: d.Uint()}}
}

// A standing is what members say of one client.
type standing struct {
	used uint64 // index of the last entry with a word about it
	says []word // the last word of each member
}

type word struct {
	by  process.ID
	who access.Identity
}

// maxStandings bounds the clients that are users. Those of whom too few members say so go first: a liar
// cannot put out the others.
const maxStandings = 4096

// identity returns who a client is, as more members say than may lie; nobody if they do not.
func (v *standing) identity(liars int) access.Identity {
	if v == nil {
		return access.Identity{}
	}
	for _, w := range v.says {
		var same []uint64 // revisions, the highest first
		for _, o := range v.says {
			if o.who.User == w.who.User {
				same = append(same, o.who.Revision)
			}
		}
		if len(same) > liars {
			slices.SortFunc(same, func(a, b uint64) int { return cmp.Compare(b, a) })
			return access.Identity{User: w.who.User, Revision: same[liars]}
		}
	}
	return access.Identity{}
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
		w := word{by: process.ID(d.Uint()), who: access.Identity{User: string(d.Bytes()), Revision: d.Uint()}}
		v.says = append(v.says, w)
	}
	if d.Bad {
		return nil, errStored
	}
	return v, nil
}

func standingKey(c keys.Public) []byte { return append([]byte{tableStanding}, c[:]...) }

func (w *writer) onVouch(c *Vouch) error {
	w.s.clients.Lock()
	defer w.s.clients.Unlock()
	if w.s.meta.version > 0 && isBallot(c.Client) {
		return w.onVote(c)
	}
	w.addVouch(c)
	if all := w.s.standings; len(all) > w.s.limits.standings {
		proven := func(k keys.Public) byte { return wire.Flag(all[k].identity(w.liars()).User != "", 1) }
		w.setStanding(slices.MinFunc(slices.Collect(maps.Keys(all)), func(a, b keys.Public) int {
			return cmp.Or(cmp.Compare(proven(a), proven(b)), cmp.Compare(all[a].used, all[b].used))
		}), nil)
	}
	if c.Client == versionBallot {
		w.raiseVersion()
	}
	return nil
}

// addVouch replaces what the member of the entry has said of a client.
func (w *writer) addVouch(c *Vouch) {
	next := &standing{used: w.index}
	if v := w.s.standings[c.Client]; v != nil {
		next.says = slices.DeleteFunc(slices.Clone(v.says), func(o word) bool { return o.by == w.by })
	}
	next.says = append(next.says, word{w.by, c.Who})
	w.setStanding(c.Client, next)
}

// setStanding replaces the standing of a client. Nil, or one without words, removes it.
func (w *writer) setStanding(client keys.Public, v *standing) {
	if v == nil || len(v.says) == 0 {
		delete(w.s.standings, client)
		w.replace(standingKey(client), nil)
		return
	}
	w.s.standings[client] = v
	w.replace(standingKey(client), v.append(nil))
}

// permitSigned returns an error unless the client who has signed may do a command.
func (w *writer) permitSigned(c Command) error {
	if !w.s.meta.access.On {
		return nil
	}
	return w.permit(w.s.standings[w.signer].identity(w.liars()), c)
}
