package kv

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv/auth"
)

// The commands of a batch are done one after the other, and each has a result of its own. The batch is
// done once.
func TestBatch(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{FS: vfs.NewMem(), Cluster: 5, Digest: true}
	s := openWith(t, o)
	defer s.Close()
	var told []uint64
	stop := s.Listen(signing.Of(k), func(number uint64, r *Result) { told = append(told, number) })
	b := signedBy(k, o.Cluster, 7, &Batch{Commands: []Command{
		put("a", "1"), put("", "no key"), &Put{Key: []byte("b"), Lease: 99}, put("a", "2"), key("a"), del("a"),
	}})
	if !s.Sensible([]process.Request{{Cmd: Encode(b)}}) {
		t.Error("members do not vote for a batch")
	}
	r := s.do(b)
	reply, ok := r.Reply.(*BatchReply)
	if !ok || len(reply.Results) != 6 {
		t.Fatalf("the reply is %+v, %v", r.Reply, r.Err)
	}
	for i, want := range []struct {
		revision int64
		err      error
	}{{2, nil}, {2, ErrEmptyKey}, {2, ErrLeaseNotFound}, {3, nil}, {3, nil}, {4, nil}} {
		if got := reply.Results[i]; got.Revision != want.revision || !errors.Is(got.Err, want.err) {
			t.Errorf("command %d: revision %d, %v; want %+v", i, got.Revision, got.Err, want)
		}
	}
	if read := reply.Results[4].Reply.(*RangeReply); len(read.KVs) != 1 || string(read.KVs[0].Value) != "2" {
		t.Errorf("a read after two puts found %+v", read.KVs)
	}
	if again := s.do(b); !errors.Is(again.Err, ErrDuplicate) || s.Known(b.Client, 7) != r {
		t.Errorf("the second time: %v; known is %+v", again.Err, s.Known(b.Client, 7))
	}
	stop()
	s.do(signedBy(k, o.Cluster, 8, put("a", "3")))
	if len(told) != 1 || told[0] != 7 {
		t.Errorf("the listener was told of %v", told)
	}
}

// What may be on the disk by half, or can nest without an end, is in no batch.
func TestNoBatch(t *testing.T) {
	large := &Batch{}
	for range MaxBatch + 1 {
		large.Commands = append(large.Commands, put("a", "1"))
	}
	for name, c := range map[string]*Batch{
		"a deletion of a range": {Commands: []Command{&DeleteRange{Key: []byte("a"), End: []byte("b")}}},
		"a batch":               {Commands: []Command{&Batch{}}},
		"a command of a member": {Commands: []Command{&LeasePromote{}}},
		"too many":              large,
	} {
		if got, err := Decode(Encode(c)); !errors.Is(err, ErrCommand) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// While requests must say whose they are, a client that signs is the user that f+1 members attest,
// and may do what that user may.
func TestAttestation(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{FS: vfs.NewMem(), Cluster: 5, Byzantine: true, Digest: true}
	for id := process.ID(1); id <= 4; id++ {
		o.Group.Voters = append(o.Group.Voters, id)
	}
	s := openWith(t, o)
	by := func(id process.ID, c Command) *Result {
		es := s.entries(c)
		es[0].By = id
		return s.feed(es)[0]
	}
	for _, c := range []auth.Change{
		{Verb: auth.AddUser, User: "root", NoPassword: true}, {Verb: auth.AddRole, Role: "root"},
		{Verb: auth.GrantRole, User: "root", Role: "root"}, {Verb: auth.AddUser, User: "ann", NoPassword: true},
		{Verb: auth.AddRole, Role: "r"}, {Verb: auth.GrantRole, User: "ann", Role: "r"},
		{Verb: auth.GrantKeys, Role: "r", Grant: auth.Grant{Key: []byte("a"), Read: true, Write: true}},
		{Verb: auth.Enable},
	} {
		if r := by(1, signedBy(k, o.Cluster, s.meta.state.Index+1, &ChangeAuth{c})); r.Err != nil {
			t.Fatalf("%+v: %v", c, r.Err)
		}
	}
	number := uint64(1000)
	try := func(name string, onA, onB error) {
		t.Helper()
		number++
		r := by(2, signedBy(k, o.Cluster, number, &Batch{Commands: []Command{put("a", "1"), put("b", "1")}}))
		reply, ok := r.Reply.(*BatchReply)
		if !ok {
			t.Fatalf("%s: %v", name, r.Err)
		}
		if a, b := reply.Results[0].Err, reply.Results[1].Err; !errors.Is(a, onA) || !errors.Is(b, onB) {
			t.Errorf("%s: %v and %v, want %v and %v", name, a, b, onA, onB)
		}
	}
	word := func(user string) *AuthAttestation {
		return &AuthAttestation{Client: signing.Of(k), Who: auth.Identity{User: user, Revision: s.Auth().Revision}}
	}
	try("nobody", auth.ErrNoName, auth.ErrNoName)
	by(1, word("root"))
	by(1, word("root"))
	try("a liar says that it is root", auth.ErrNoName, auth.ErrNoName)
	by(2, word("ann"))
	try("one member more", auth.ErrNoName, auth.ErrNoName)
	by(3, word("ann"))
	try("ann", nil, auth.ErrDenied)
	if _, err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openWith(t, o)
	defer s.Close()
	try("ann after a restart", nil, auth.ErrDenied)
	for i := range maxAttestedClients + 10 {
		by(4, &AuthAttestation{Client: signing.Public{9, byte(i), byte(i >> 8)}, Who: auth.Identity{User: "root"}})
	}
	try("a liar vouches for many", nil, auth.ErrDenied)
	if n := len(s.attestations); n != maxAttestedClients {
		t.Errorf("%d clients are known, want %d", n, maxAttestedClients)
	}
}
