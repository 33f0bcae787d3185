package kv

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"althing/internal/signing"
	"althing/internal/testsuite"
	"althing/process"
	"althing/server/kv/auth"
)

// smallLimit replaces the limits of the tables of clients, so that a short run reaches them.
const smallLimit = 4

// A workload draws commands that often concern the same keys, leases, users and clients.
type workload struct {
	*rand.Rand
	s       *bftRig // for revisions and leases that exist
	now     uint64  // the clock of honest clients and members
	clients []signing.Public
}

func oneOf[T any](w *workload, all ...T) T { return all[w.IntN(len(all))] }

func (w *workload) key() []byte     { return []byte{'a' + byte(w.IntN(6))} }
func (w *workload) end() []byte     { return oneOf(w, nil, nil, w.key(), []byte{0}) }
func (w *workload) lease() int64    { return 1 + w.Int64N(3) }
func (w *workload) revision() int64 { return w.s.rev() + 1 - w.Int64N(6) }

func (w *workload) user() auth.Identity {
	return auth.Identity{User: oneOf(w, "root", "root", "ann"), Revision: w.s.Auth().Revision}
}

func (w *workload) of(tags ...byte) Command { return generators()[oneOf(w, tags...)](w) }

func (w *workload) op() Op { return w.of(tagPut, tagPut, tagDeleteRange, tagRange).(Op) }

func (w *workload) request() Command {
	return w.of(tagPut, tagTxn, tagDeleteRange, tagLeaseGrant, tagLeaseRevoke, tagCompact, tagChangeAccess)
}

func (w *workload) signed() Command {
	w.now += signerGrace / 8
	number := oneOf(w, w.now, w.now, w.now, w.now, w.now-2*signerGrace, 0)
	if w.IntN(100) == 0 {
		number = math.MaxUint64
	}
	inner := oneOf(w, w.request(), w.of(tagBatch), w.of(tagLeaseRenew))
	// Apply does not verify signatures.
	return &Signed{Client: oneOf(w, w.clients...), Number: number, Command: Encode(inner)}
}

func (w *workload) change() Command {
	c := auth.Change{Verb: auth.Verb(1 + w.IntN(int(auth.RevokeKeys))), User: w.user().User,
		Role: oneOf(w, "root", "staff"), Grant: auth.Grant{Key: w.key(), End: w.end(), Read: true, Write: true}}
	c.Secret = append(make([]byte, auth.HashBytes), w.clients[1][:]...)
	if c.Verb == auth.SetSecret {
		c.Secret = w.key()
	}
	return &ChangeAuth{c}
}

func (w *workload) expire() Command {
	l, _ := w.s.Lease(w.lease())
	return &LeaseExpire{LeaderEpoch: w.s.meta.leaderEpoch, Leases: []Expiry{{ID: l.ID, Granted: l.Granted}}}
}

// generators has one entry for each command of a store that is not sharded.
func generators() map[byte]func(*workload) Command {
	return map[byte]func(*workload) Command{
		tagPut: func(w *workload) Command {
			return &Put{Key: w.key(), Value: w.key(), Lease: oneOf(w, 0, w.lease()), PrevKV: w.IntN(2) == 0}
		},
		tagDeleteRange: func(w *workload) Command { return &DeleteRange{Key: w.key(), End: w.end(), PrevKV: true} },
		tagRange: func(w *workload) Command {
			return &Range{Key: w.key(), End: w.end(), Revision: oneOf(w, 0, w.revision())}
		},
		tagTxn: func(w *workload) Command {
			return &Txn{Compare: []Compare{{Key: w.key(), Result: Greater}}, Then: []Op{w.op(), w.op()},
				Else: []Op{w.op()}}
		},
		tagCompact:      func(w *workload) Command { return &Compact{Revision: w.revision()} },
		tagRaise:        func(w *workload) Command { return &Raise{Revision: w.revision()} },
		tagLeaseGrant:   func(w *workload) Command { return &LeaseGrant{ID: w.lease(), TTL: 60} },
		tagLeaseRevoke:  func(w *workload) Command { return &LeaseRevoke{IDs: []int64{w.lease()}} },
		tagLeaseRenew:   func(w *workload) Command { return &LeaseRenew{ID: w.lease()} },
		tagLeasePromote: func(*workload) Command { return &LeasePromote{} },
		tagLeaseExpire:  (*workload).expire,
		tagLeaseCheckpoint: func(w *workload) Command {
			l, _ := w.s.Lease(w.lease())
			return &LeaseCheckpoint{LeaderEpoch: w.s.meta.leaderEpoch, Seq: w.Uint64N(9),
				Leases: []Remaining{{l.ID, l.Granted, 9}}}
		},
		tagSetAlarm: func(w *workload) Command {
			return &SetAlarm{Alarm{1 + w.Uint64N(4), oneOf(w, NoSpace, Corrupt)}, w.IntN(3) == 0}
		},
		tagUpdateMember: func(w *workload) Command {
			return &UpdateMember{ID: 1 + w.Uint64N(4), Name: string(w.key())}
		},
		tagLabelMember: func(w *workload) Command {
			if w.IntN(2) == 0 && w.s.ClusterVersion() == LabelsVersion-1 {
				return vote(versionBallot, LabelsVersion)
			}
			c := &LabelMember{ID: 1 + w.Uint64N(4), Zone: oneOf(w, "", string(w.key()))}
			return oneOf[Command](w, c, c.Attestation())
		},
		tagAs:           func(w *workload) Command { return &As{w.user(), w.request()} },
		tagChangeAccess: (*workload).change,
		tagSigned:       (*workload).signed,
		tagBatch: func(w *workload) Command {
			return &Batch{[]Command{w.of(tagPut, tagTxn), w.of(tagRange, tagLeaseGrant, tagLeaseRevoke)}}
		},
		tagAuthAttestation: func(w *workload) Command {
			return oneOf(w, &AuthAttestation{oneOf(w, w.clients...), w.user()}, vote(clockBallot, w.now))
		},
	}
}

// commandTags asks the decoder which commands exist, so that a new one cannot be left out.
func commandTags(t *testing.T) (tags []byte) {
	for i := range 256 {
		tag := byte(i)
		_, err := Decode([]byte{codecVersion, tag})
		if errors.Is(err, ErrNewer) || tag >= tagSplit && tag <= tagLeaseGone { // of sharded stores: see sim/cluster
			continue
		}
		if generators()[tag] == nil {
			t.Fatalf("the command with tag %d has no generator", tag)
		}
		tags = append(tags, tag)
	}
	return tags
}

func (w *workload) entries(tags []byte) []process.Entry {
	var cs []Command
	for range 1 + w.IntN(20) {
		cs = append(cs, w.of(oneOf(w, oneOf(w, tags...), oneOf(w, tags...), tagSigned, tagAuthAttestation)))
	}
	es := w.s.entries(cs...)
	for i := range es {
		es[i].By = process.ID(1 + w.IntN(5))
		if w.IntN(100) == 0 {
			g := process.Group{Voters: []process.ID{1, 2, 3, oneOf[process.ID](w, 4, 5)}}
			es[i].Req = process.Request{Kind: process.Members, Cmd: EncodeMembers(g, MemberChange{})}
		}
	}
	return es
}

// shownResult returns all that a client learns from a result.
func shownResult(r *Result) string {
	if batch, ok := r.Reply.(*BatchReply); ok {
		text := ""
		for _, one := range batch.Results {
			text += shownResult(one)
		}
		return text
	}
	reply, err := json.Marshal(r.Reply)
	return fmt.Sprintln(r.Index, r.Revision, r.Err, string(reply), err)
}

// Two stores get the same log. One of them is reopened, or loads a snapshot, at random places.
func TestSameLogSameState(t *testing.T) {
	tags, reached := commandTags(t), make(map[string]bool)
	for seed := range uint64(testsuite.Size(12, 200)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareStores(t, seed, tags, reached) })
	}
	for _, want := range []string{"a full share of signers", "a full table of vouches", "a forgotten signer",
		"authentication"} {
		if !reached[want] && !t.Failed() {
			t.Errorf("no run has reached %s", want)
		}
	}
}

func compareStores(t *testing.T, seed uint64, tags []byte, reached map[string]bool) {
	// Cluster version 0 keeps the faults of release 0.2, so the comparison starts after a random history of it.
	a, b := newBFT(t, 0, smallLimit), newBFT(t, 0, smallLimit)
	w := &workload{Rand: rand.New(rand.NewPCG(seed, 1)), s: a, now: numberAt(0), clients: []signing.Public{floorKey}}
	for i := range 10 * smallLimit {
		w.clients = append(w.clients, signing.Of(clientKey(i)))
	}
	for range w.IntN(10) {
		es := w.entries(tags)
		a.feed(es)
		b.feed(es)
	}
	b.reopen()
	for _, s := range []*bftRig{a, b} {
		s.upgrade(1, 2, 3, 4, 5, 1, 2, 3, 4, 5)
		if s.wantVersion(ClusterVersion); seed%2 == 1 {
			s.by(1, addUser("root", 0),
				&ChangeAuth{auth.Change{Verb: auth.GrantRole, User: "root", Role: "root"}},
				&ChangeAuth{auth.Change{Verb: auth.Enable}})
		}
	}
	for range 40 {
		es, floor := w.entries(tags), a.floor()
		for i, got := range a.feed(es) {
			if other := b.feed(es[i : i+1])[0]; shownResult(got) != shownResult(other) {
				t.Fatalf("the results of %x differ:\n%s%s", es[i].Req.Cmd, shownResult(got), shownResult(other))
			}
			reached["a full share of signers"] = reached["a full share of signers"] || got.Err == ErrTooManySigners
		}
		if !bytes.Equal(a.stateDigest(), b.stateDigest()) {
			t.Fatalf("the digests differ after entry %d", a.State().Index)
		}
		for what, is := range map[string]bool{"a full table of vouches": a.attestedClients() == smallLimit,
			"a forgotten signer": a.floor() > floor, "authentication": a.Auth().On} {
			reached[what] = reached[what] || is
		}
		switch w.IntN(8) {
		case 0:
			b.reopen()
		case 1:
			b.loadFrom(a)
		}
	}
}
