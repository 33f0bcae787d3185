package kv

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv/auth"
)

func change(verb auth.Verb, user, role string) *ChangeAuth {
	return &ChangeAuth{auth.Change{Verb: verb, User: user, Role: role, Secret: []byte("hash")}}
}

func allow(role, key, end string, read, write bool) *ChangeAuth {
	return &ChangeAuth{auth.Change{Verb: auth.GrantKeys, Role: role,
		Grant: auth.Grant{Key: []byte(key), End: []byte(end), Read: read, Write: write}}}
}

// guard has the users root and ann, who may read and write a, and read b, and asks who one is.
func guard(r *rig) {
	r.ok(change(auth.AddUser, "root", ""), change(auth.GrantRole, "root", "root"),
		change(auth.AddRole, "", "r"), change(auth.AddUser, "ann", ""), change(auth.GrantRole, "ann", "r"),
		allow("r", "a", "", true, true), allow("r", "b", "", true, false), change(auth.Enable, "", ""))
}

func (r *rig) as(user string, c Command) error {
	return r.do(&As{Who: auth.Identity{User: user, Revision: r.Store.Auth().Revision}, Command: c}).Err
}

// TestPermitted: each command is checked by the users and roles at its place in the log.
func TestPermitted(t *testing.T) {
	r := newRig(t)
	r.ok(put("c", "0"), &LeaseGrant{ID: 1, TTL: 60}, &LeaseGrant{ID: 2, TTL: 60},
		&Put{Key: []byte("c"), Lease: 1}, &Put{Key: []byte("a"), Lease: 2})
	guard(r)
	rev := r.rev()
	denied, anonymous := auth.ErrDenied, auth.ErrNoName
	for _, x := range []struct {
		name string
		c    Command
		want error
	}{
		{"put", put("a", "1"), nil},
		{"put without the right", put("b", "1"), denied},
		{"put, to see the version before", &Put{Key: []byte("a"), PrevKV: true}, nil},
		{"put with a lease of one's own keys", &Put{Key: []byte("a"), Lease: 2}, nil},
		{"put with a lease that would delete others' keys", &Put{Key: []byte("a"), Lease: 1}, denied},
		{"range", key("b"), nil},
		{"range of all", all(), denied},
		{"delete", del("a"), nil},
		{"delete of all", &DeleteRange{Key: []byte{0}, End: []byte{0}}, denied},
		{"compare", &Txn{Compare: []Compare{{Key: []byte("c")}}}, denied},
		{"transaction", txn(put("a", "2"), key("b")), nil},
		{"transaction that might", &Txn{Else: []Op{txn(put("b", "2"))}}, denied},
		{"grant", &LeaseGrant{ID: 3, TTL: 60}, nil},
		{"revoke", &LeaseRevoke{IDs: []int64{2}}, nil},
		{"revoke with others' keys", &LeaseRevoke{IDs: []int64{1}}, denied},
		{"change of roles", allow("r", "c", "", true, true), denied},
	} {
		if err := r.as("ann", x.c); !errors.Is(err, x.want) {
			t.Errorf("%s: %v, want %v", x.name, err, x.want)
		}
		if err := r.do(x.c).Err; !errors.Is(err, anonymous) {
			t.Errorf("%s of nobody: %v", x.name, err)
		}
		if err := r.as("bob", x.c); !errors.Is(err, denied) {
			t.Errorf("%s of a stranger: %v", x.name, err)
		}
	}
	if r.rev() == rev || r.as("root", put("b", "1")) != nil {
		t.Error("what was allowed was not done")
	}
	// What members do by themselves is nobody's.
	r.ok(&Compact{Revision: r.rev()}, &LeasePromote{}, &SetAlarm{Alarm: Alarm{1, NoSpace}})
	// A proof of an earlier revision holds until the password changes.
	old := &As{Who: auth.Identity{User: "ann", Revision: r.Store.Auth().Revision}, Command: put("a", "3")}
	r.ok(old)
	if err := r.as("root", change(auth.SetPassword, "ann", "")); err != nil {
		t.Fatal(err)
	}
	if err := r.do(old).Err; !errors.Is(err, auth.ErrOld) {
		t.Errorf("with the old password: %v", err)
	}
	if err := r.as("root", change(auth.Disable, "", "")); err != nil {
		t.Fatal(err)
	}
	r.ok(put("b", "free"), old)
}

// TestAccessLasts: users and roles are there after a start, in a snapshot, and in a backup without the secret.
func TestAccessLasts(t *testing.T) {
	fs := vfs.NewMem()
	r := openRig(t, fs)
	r.ok(put("a", "1"))
	if b := meta1(t, r); b[0] != formatVersion {
		t.Errorf("a store without users has version %d", b[0])
	}
	guard(r)
	r.ok(&ChangeAuth{auth.Change{Verb: auth.SetSecret, Secret: []byte("secret")}})
	if b := meta1(t, r); b[0] != authVersion {
		t.Errorf("a store with users has version %d, and earlier releases would let in everybody", b[0])
	}
	check := func(s *Store, secret string) {
		t.Helper()
		now := s.Auth()
		ann := auth.Identity{User: "ann", Revision: now.Revision}
		if !now.On || string(now.Secret) != secret || !slices.Equal(now.Users(), []string{"ann", "root"}) ||
			now.Permit(ann, auth.Write, []byte("a"), nil) != nil ||
			now.Permit(ann, auth.Write, []byte("b"), nil) == nil {
			t.Errorf("%+v", now)
		}
	}
	check(r.Store, "secret")
	other := newRig(t)
	if _, err := other.Store.Stage(bytes.NewReader(r.image())); err != nil {
		t.Fatal(err)
	}
	if err := other.Store.Load(); err != nil {
		t.Fatal(err)
	}
	check(other.Store, "secret")
	if _, err := r.Sync(); err != nil {
		t.Fatal(err)
	}
	backup, err := r.Store.Backup()
	if err != nil {
		t.Fatal(err)
	}
	built := vfs.NewMem()
	w, err := Build(Options{Dir: "kv", FS: built}, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Access(backup.Access), w.Leases(nil),
		w.Finish(process.Group{Voters: []process.ID{1}}, nil), w.Close(), backup.Close(), r.Close()); err != nil {
		t.Fatal(err)
	}
	again := openRig(t, fs)
	defer again.Close()
	check(again.Store, "secret")
	restored, err := Open(Options{Dir: "kv", FS: built})
	if err != nil {
		t.Fatal(err)
	}
	defer restored.Close()
	check(restored, "")
}

// meta1 returns the record that a release looks at first.
func meta1(t *testing.T, r *rig) []byte {
	t.Helper()
	p := r.pub.Load()
	b, err := value(p.engine.DB(), keyMeta)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
