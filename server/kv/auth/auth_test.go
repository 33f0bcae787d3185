package auth_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"althing/internal/wire"
	"althing/server/kv/auth"
)

// apply applies changes, of which none may fail.
func apply(t testing.TB, table *auth.Table, cs ...auth.Change) *auth.Table {
	t.Helper()
	for i := range cs {
		next, _, err := table.Apply(&cs[i])
		if err != nil {
			t.Fatalf("%+v: %v", cs[i], err)
		}
		table = next
	}
	return table
}

func grant(role, key, end string, read, write bool) auth.Change {
	return auth.Change{Verb: auth.GrantKeys, Role: role,
		Grant: auth.Grant{Key: []byte(key), End: []byte(end), Read: read, Write: write}}
}

// begun has root, and ann with the role r, and asks who one is.
func begun(t testing.TB, grants ...auth.Change) *auth.Table {
	t.Helper()
	return apply(t, auth.New(), slices.Concat([]auth.Change{
		{Verb: auth.AddUser, User: "root", Secret: []byte("h")},
		{Verb: auth.GrantRole, User: "root", Role: "root"},
		{Verb: auth.AddRole, Role: "r"},
		{Verb: auth.AddUser, User: "ann", Secret: []byte("h")},
		{Verb: auth.GrantRole, User: "ann", Role: "r"},
		{Verb: auth.Enable},
	}, grants)...)
}

// TestPermit: what grants allow, each by itself and together. An "end" of a zero byte is every key from the
// first one on; the hole of etcd before 3.7.1 was to take a grant for one key for that.
func TestPermit(t *testing.T) {
	table := begun(t,
		grant("r", "one", "", true, true),
		grant("r", "b", "d", true, false), grant("r", "d", "f", true, false),
		grant("r", "w", "\x00", false, true))
	ann := auth.Identity{User: "ann", Revision: table.Revision}
	for _, x := range []struct {
		right    auth.Right
		key, end string
		ok       bool
	}{
		{auth.Read, "one", "", true},
		{auth.Write, "one", "", true},
		{auth.Read, "one", "\x00", false},
		{auth.Read, "one", "one\x00", true},
		{auth.Read, "one", "one\x00\x00", false},
		{auth.Read, "one\x00", "", false},
		{auth.Read, "on", "", false},
		{auth.Read, "on", "onf", false},
		{auth.Read, "a", "", false},
		{auth.Read, "b", "", true},
		{auth.Write, "b", "", false},
		{auth.Read, "b", "f", true},
		{auth.Read, "c", "e", true},
		{auth.Read, "a", "c", false},
		{auth.Read, "e", "g", false},
		{auth.Read, "f", "", false},
		{auth.Read, "e", "\x00", false},
		{auth.Write, "w", "\x00", true},
		{auth.Write, "zzz", "\x00", true},
		{auth.Write, "v", "\x00", false},
		{auth.Read, "w", "", false},
		{auth.Read, "\x00", "\x00", false},
	} {
		err := table.Permit(ann, x.right, []byte(x.key), []byte(x.end))
		if (err == nil) != x.ok || err != nil && !errors.Is(err, auth.ErrDenied) {
			t.Errorf("right %d to %q, %q: %v", x.right, x.key, x.end, err)
		}
		if err := table.Permit(auth.Identity{User: "root", Revision: table.Revision}, x.right, []byte(x.key),
			[]byte(x.end)); err != nil {
			t.Errorf("root may not: %v", err)
		}
	}
}

// TestPermitAgrees: with random grants, a range is allowed just if each of its keys is.
func TestPermitAgrees(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	bound := func() string { return []string{"", "\x00", "b", "c", "d", "e", "f"}[rnd.IntN(7)] }
	keys := []string{"a", "b", "c", "d", "e", "f", "g"}
	for range 2000 {
		var grants []auth.Change
		for range rnd.IntN(5) {
			c := grant("r", keys[rnd.IntN(len(keys))], bound(), true, false)
			if end := c.Grant.End; len(end) == 1 && end[0] != 0 && bytes.Compare(c.Grant.Key, end) >= 0 {
				continue
			}
			grants = append(grants, c)
		}
		table := begun(t, grants...)
		ann := auth.Identity{User: "ann", Revision: table.Revision}
		from := rnd.IntN(len(keys))
		to := from + 1 + rnd.IntN(len(keys)-from)
		// Between two of these letters there are others, so a grant for a single letter is not enough.
		want := true
		for _, k := range keys[from:to] {
			want = want && table.Permit(ann, auth.Read, []byte(k), nil) == nil &&
				table.Permit(ann, auth.Read, []byte(k+"x"), nil) == nil
		}
		end := string(keys[to-1][0] + 1)
		if got := table.Permit(ann, auth.Read, []byte(keys[from]), []byte(end)) == nil; got != want {
			t.Fatalf("[%s, %s) is allowed: %t, its keys: %t, with %+v", keys[from], end, got, want, grants)
		}
	}
}

// TestChanges: what etcd refuses, with the names of its errors.
func TestChanges(t *testing.T) {
	table := begun(t)
	for _, x := range []struct {
		change auth.Change
		want   error
	}{
		{auth.Change{Verb: auth.AddUser}, auth.ErrNoName},
		{auth.Change{Verb: auth.AddUser, User: "ann"}, auth.ErrUserExists},
		{auth.Change{Verb: auth.DeleteUser, User: "bob"}, auth.ErrUserNotFound},
		{auth.Change{Verb: auth.DeleteUser, User: "root"}, auth.ErrManagement},
		{auth.Change{Verb: auth.SetPassword, User: "bob"}, auth.ErrUserNotFound},
		{auth.Change{Verb: auth.GrantRole, User: "bob", Role: "r"}, auth.ErrUserNotFound},
		{auth.Change{Verb: auth.GrantRole, User: "ann", Role: "s"}, auth.ErrRoleNotFound},
		{auth.Change{Verb: auth.GrantRole, User: "ann", Role: "r"}, nil},
		{auth.Change{Verb: auth.RevokeRole, User: "root", Role: "root"}, auth.ErrManagement},
		{auth.Change{Verb: auth.RevokeRole, User: "ann", Role: "root"}, auth.ErrNotGranted},
		{auth.Change{Verb: auth.AddRole}, auth.ErrNoRoleName},
		{auth.Change{Verb: auth.AddRole, Role: "r"}, auth.ErrRoleExists},
		{auth.Change{Verb: auth.DeleteRole, Role: "s"}, auth.ErrRoleNotFound},
		{auth.Change{Verb: auth.DeleteRole, Role: "root"}, auth.ErrManagement},
		{grant("s", "k", "", true, true), auth.ErrRoleNotFound},
		{grant("r", "", "", true, true), auth.ErrManagement},
		{grant("r", "b", "a", true, true), auth.ErrManagement},
		{auth.Change{Verb: auth.RevokeKeys, Role: "r", Grant: auth.Grant{Key: []byte("k")}}, auth.ErrNoGrant},
		{auth.Change{Verb: auth.Enable}, nil},
	} {
		next, diff, err := table.Apply(&x.change)
		if !errors.Is(err, x.want) || next != table || len(diff.Users)+len(diff.Roles) > 0 {
			t.Errorf("%+v: %v, want %v; changed: %t", x.change, err, x.want, next != table)
		}
	}
	if _, _, err := auth.New().Apply(&auth.Change{Verb: auth.Enable}); !errors.Is(err, auth.ErrNoRoot) {
		t.Errorf("on without root: %v", err)
	}
	alone := apply(t, auth.New(), auth.Change{Verb: auth.AddUser, User: "root"})
	if _, _, err := alone.Apply(&auth.Change{Verb: auth.Enable}); !errors.Is(err, auth.ErrRootWithout) {
		t.Errorf("on with a root that may do nothing: %v", err)
	}
}

// TestIdentity: a proof of who one is ends with the password, and with the user. Other changes leave it.
func TestIdentity(t *testing.T) {
	table := begun(t, grant("r", "k", "", true, true))
	ann := auth.Identity{User: "ann", Revision: table.Revision}
	may := func() error { return table.Permit(ann, auth.Read, []byte("k"), nil) }
	table = apply(t, table, auth.Change{Verb: auth.AddRole, Role: "s"},
		auth.Change{Verb: auth.AddUser, User: "bob"})
	if err := may(); err != nil {
		t.Errorf("after changes of others: %v", err)
	}
	table = apply(t, table, auth.Change{Verb: auth.SetPassword, User: "ann", Secret: []byte("new")})
	if err := may(); !errors.Is(err, auth.ErrOld) {
		t.Errorf("after a new password: %v", err)
	}
	ann.Revision = table.Revision
	table = apply(t, table, auth.Change{Verb: auth.DeleteRole, Role: "r"})
	if err := may(); !errors.Is(err, auth.ErrDenied) || len(table.User("ann").Roles) > 0 {
		t.Errorf("after the role is gone: %v, %+v", err, table.User("ann"))
	}
	table = apply(t, table, auth.Change{Verb: auth.DeleteUser, User: "ann"},
		auth.Change{Verb: auth.AddUser, User: "ann"})
	if _, err := table.Authenticate(ann); !errors.Is(err, auth.ErrOld) {
		t.Errorf("another user of the same name: %v", err)
	}
	if table = apply(t, table, auth.Change{Verb: auth.Disable}); may() != nil {
		t.Error("refused while nobody is asked")
	}
}

// TestRecords: what is stored is what was there, and bytes that are not are refused.
func TestRecords(t *testing.T) {
	table := begun(t, grant("r", "k", "", true, false), grant("r", "k", "l", false, true),
		grant("r", "a", "\x00", true, true))
	u, err := auth.ReadUser("ann", table.User("ann").Record())
	want := fmt.Sprint([]string{"r"}, "h", table.User("ann").Since)
	if err != nil || fmt.Sprint(u.Roles, string(u.Hash), u.Since) != want {
		t.Errorf("user %+v, %v", u, err)
	}
	r, err := auth.ReadRole("r", table.Role("r").Record())
	if err != nil || fmt.Sprint(r.Grants) != fmt.Sprint(table.Role("r").Grants) {
		t.Errorf("role %+v, %v; want %+v", r, err, table.Role("r"))
	}
	for _, b := range [][]byte{nil, {9}, append(table.User("ann").Record(), 0)} {
		if _, err := auth.ReadUser("ann", b); err == nil {
			t.Errorf("%x is a user", b)
		}
	}
}

func FuzzChange(f *testing.F) {
	c := grant("r", "k", "l", true, false)
	c.Secret, c.User, c.NoPassword = []byte("h"), "u", true
	f.Add(c.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		d := wire.Decoder{B: b}
		c := auth.CutChange(&d)
		if !d.Done() {
			return
		}
		if again := c.Append(nil); !bytes.Equal(again, b) {
			t.Fatalf("%x and %x are the same change", b, again)
		}
		_, _, _ = auth.New().Apply(c)
	})
}
