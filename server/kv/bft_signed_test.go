package kv

import (
	"context"
	"crypto/ed25519"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/signing"
	"althing/process"
)

// A number is taken once, in whatever order numbers come.
func TestNumbers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	n, taken := &usedNumbers{low: 10}, map[uint64]bool{}
	for i := range 20000 {
		number := 1 + rng.Uint64N(uint64(20+i/8))
		want := number > 10 && !taken[number]
		got := n.take(number)
		if got && !want || want && !got && number > n.low {
			t.Fatalf("%d was taken: %v, want %v", number, got, want)
		}
		taken[number] = taken[number] || got
		if len(n.runs) > maxRuns {
			t.Fatalf("%d runs", len(n.runs))
		}
		again, err := cutUsedNumbers(n.append(nil))
		if err != nil || string(again.append(nil)) != string(n.append(nil)) {
			t.Fatalf("%+v came back as %+v: %v", n, again, err)
		}
	}
}

// What comes behind an operator's change is checked like all else.
func TestSensibleChange(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{FS: vfs.NewMem(), Cluster: 5, Operators: []signing.Public{signing.Of(k)}}
	s := openWith(t, o)
	defer s.Close()
	group := process.Group{Voters: []process.ID{1, 2}, Outgoing: []process.ID{1}}
	change := process.Request{Kind: process.Members, Cmd: SignMembers(k, o.Cluster, group, MemberChange{})}
	put := process.Request{Cmd: Encode(&Put{Key: []byte("a")})}
	if !s.Sensible([]process.Request{change, put}) {
		t.Error("an operator's change is refused")
	}
	if s.Sensible([]process.Request{change, {Cmd: []byte("noise")}}) {
		t.Error("noise is taken for a command, behind an operator's change")
	}
	change.Cmd = SignMembers(k, o.Cluster+1, group, MemberChange{})
	if s.Sensible([]process.Request{change}) {
		t.Error("a change for another cluster is taken")
	}
}

// signedBy returns a command as its client signs it.
func signedBy(k ed25519.PrivateKey, cluster, number uint64, c Command) *Signed {
	cmd := Encode(c)
	return &Signed{Client: signing.Of(k), Number: number, Command: cmd,
		Signature: signing.SignCommands(k, cluster, number, [][]byte{cmd})[0]}
}

// A signed command is done once, also when the store was closed since; and all who ask learn the result.
func TestSignedOnce(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{FS: vfs.NewMem(), Cluster: 5, Digest: true}
	s := openWith(t, o)
	put := signedBy(k, o.Cluster, 7, &Put{Key: []byte("a"), Value: []byte("1")})
	for i, want := range []error{nil, ErrDuplicate} {
		if r := s.do(put); !errors.Is(r.Err, want) {
			t.Errorf("time %d: %v, want %v", i+1, r.Err, want)
		}
	}
	if r, err := s.Outcome(t.Context(), put.Client, 7); err != nil || r.Err != nil || r.Revision != 2 {
		t.Errorf("%+v, %v", r, err)
	}
	if _, err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openWith(t, o)
	defer s.Close()
	if r := s.do(put); !errors.Is(r.Err, ErrDuplicate) {
		t.Errorf("after a restart: %v", r.Err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Outcome(ended, put.Client, 8); !errors.Is(err, context.Canceled) {
		t.Errorf("a command that nobody gave: %v", err)
	}
}

// Members vote only for what can be applied, and what its client has signed.
func TestSensible(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{FS: vfs.NewMem(), Cluster: 5}
	s := openWith(t, o)
	defer s.Close()
	put := &Put{Key: []byte("a"), Value: []byte("1")}
	forged := signedBy(k, o.Cluster, 1, put)
	forged.Command = Encode(&Put{Key: []byte("a"), Value: []byte("2")})
	for name, c := range map[string]struct {
		request process.Request
		want    bool
	}{
		"a command":           {process.Request{Cmd: Encode(put)}, true},
		"a signed command":    {process.Request{Cmd: Encode(signedBy(k, o.Cluster, 1, put))}, true},
		"a forged command":    {process.Request{Cmd: Encode(forged)}, false},
		"of another cluster":  {process.Request{Cmd: Encode(signedBy(k, o.Cluster+1, 1, put))}, false},
		"of a member":         {process.Request{Cmd: Encode(signedBy(k, o.Cluster, 1, &LeasePromote{}))}, false},
		"noise":               {process.Request{Cmd: []byte("noise")}, false},
		"a newer command":     {process.Request{Cmd: []byte{codecVersion, 250}}, false},
		"a command of before": {process.Request{Cmd: nil}, false},
		"another kind":        {process.Request{Kind: 99, Cmd: Encode(put)}, false},
		"a session's":         {process.Request{Client: 5, Seq: 1, Cmd: Encode(put)}, false},
	} {
		if got := s.Sensible([]process.Request{{Cmd: Encode(put)}, c.request}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// A Byzantine member can neither stop all writes with an alarm, nor speak for another member.
func TestMembersSpeakForThemselves(t *testing.T) {
	o := Options{FS: vfs.NewMem(), Byzantine: true}
	for id := uint16(1); id <= 4; id++ {
		o.Group.Voters = append(o.Group.Voters, process.ID(id))
		o.Members = append(o.Members, Member{Replica: id, ID: uint64(id) * 10})
	}
	s := openWith(t, o)
	defer s.Close()
	by := func(id process.ID, c Command) error {
		es := s.entries(c)
		es[0].By = id
		return s.feed(es)[0].Err
	}
	put := &Put{Key: []byte("a"), Value: []byte("1")}
	full := func(id uint64) *SetAlarm { return &SetAlarm{Alarm: Alarm{Member: id, Kind: NoSpace}, Raise: true} }
	for _, c := range []struct {
		by      process.ID
		command Command
		want    error // of a put after it
	}{{1, full(10), nil}, {1, full(20), nil}, {2, full(20), ErrNoSpace}} {
		if err := by(c.by, c.command); err != nil {
			t.Fatal(err)
		}
		if err := by(3, put); !errors.Is(err, c.want) {
			t.Errorf("after member %d raised %+v: %v, want %v", c.by, c.command, err, c.want)
		}
	}
	if err := by(1, &UpdateMember{ID: 20, Name: "forged"}); !errors.Is(err, ErrMemberNotFound) {
		t.Errorf("a member changed the record of another: %v", err)
	}
	if err := by(2, &UpdateMember{ID: 20, Name: "n2"}); err != nil {
		t.Error(err)
	}
}

// A lease ends when f+1 members vote that it has expired, unless it was renewed since.
func TestMembersJudgeLeases(t *testing.T) {
	o := Options{FS: vfs.NewMem(), Byzantine: true}
	for id := uint16(1); id <= 4; id++ {
		o.Group.Voters = append(o.Group.Voters, process.ID(id))
	}
	s := openWith(t, o)
	defer s.Close()
	by := func(id process.ID, c Command) *Result {
		es := s.entries(c)
		es[0].By = id
		return s.feed(es)[0]
	}
	over := func(id process.ID, granted uint64) {
		t.Helper()
		if r := by(id, &LeaseExpire{Leases: []Expiry{{ID: 7, Granted: granted}}}); r.Err != nil {
			t.Error(r.Err)
		}
	}
	lives := func(want bool) {
		t.Helper()
		if _, ok := s.Lease(7); ok != want {
			t.Errorf("the lease lives: %v, want %v", ok, want)
		}
	}
	granted := by(1, &LeaseGrant{ID: 7, TTL: 5}).Index
	by(1, &Put{Key: []byte("a"), Lease: 7})
	by(4, &LeasePromote{}) // it is no leader of leases here
	over(4, granted)
	over(4, granted) // a Byzantine member has one voice
	lives(true)
	renewed := by(2, &LeaseRenew{ID: 7}).Index
	over(1, granted) // it did not know
	over(2, granted)
	lives(true)
	over(1, renewed)
	lives(true)
	over(3, renewed)
	lives(false)
	if r := by(1, &LeaseRenew{ID: 7}); !errors.Is(r.Err, ErrLeaseNotFound) {
		t.Errorf("a lease that has ended was renewed: %v", r.Err)
	}
	if got := s.get(&Range{Key: []byte("a")}); got.Count != 0 {
		t.Error("its key is still there")
	}
}

// That a large command has held says nothing of another one with its number, nor of another signature.
func TestKnownCommands(t *testing.T) {
	k := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	var s signatureCache
	large := func(key string) Command { return &Put{Key: []byte(key), Value: make([]byte, minLargeBytes)} }
	for range 2 {
		c := signedBy(k, 5, 1, large("a"))
		if !s.verify(5, []*Signed{c}) {
			t.Fatal("a signed command is refused")
		}
		command, signature, number := *c, *c, *c
		command.Command, signature.Signature, number.Number = Encode(large("b")), make([]byte, len(c.Signature)), 2
		for name, forged := range map[string]*Signed{"command": &command, "signature": &signature, "number": &number} {
			if s.verify(5, []*Signed{forged}) {
				t.Errorf("it holds with another %s", name)
			}
		}
	}
}
