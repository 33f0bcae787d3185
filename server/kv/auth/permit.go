package auth

import (
	"bytes"
	"slices"
)

// An Identity is whose request it is: a user, and the revision of the table at which that was proved.
type Identity struct {
	User     string
	Revision uint64
}

// A Right is what one wants to do with keys.
type Right uint8

// The rights.
const (
	Read Right = iota
	Write
)

// Authenticate returns the user that an identity is of. It returns ErrOld if the user has another password since,
// and ErrDenied if there is no such user.
func (t *Table) Authenticate(who Identity) (*User, error) {
	u := t.users[who.User]
	switch {
	case who.User == "":
		return nil, ErrNoName
	case u == nil:
		return nil, ErrDenied
	case who.Revision < u.Since:
		return nil, ErrOld
	}
	return u, nil
}

// Permit returns an error unless who may do what right says with all keys that key and end name, as in a
// request for a range. One key is one key: a grant for it does not reach to the keys after it.
func (t *Table) Permit(who Identity, right Right, key, end []byte) error {
	if !t.On {
		return nil
	}
	u, err := t.Authenticate(who)
	if err != nil {
		return err
	}
	if u.Has(Root) || u.permissions.covers(right, spanOf(key, end)) {
		return nil
	}
	return ErrDenied
}

// CheckRoot returns an error unless who may do everything.
func (t *Table) CheckRoot(who Identity) error {
	if !t.On {
		return nil
	}
	u, err := t.Authenticate(who)
	if err == nil && !u.Has(Root) {
		err = ErrDenied
	}
	return err
}

// A span is the keys from one on, up to another or to the end.
type span struct {
	from, to []byte
	open     bool // to the end; to is nil
}

func spanOf(key, end []byte) span {
	switch {
	case len(end) == 0:
		return span{from: key, to: append(slices.Clip(key), 0)}
	case len(end) == 1 && end[0] == 0:
		return span{from: key, open: true}
	}
	return span{from: key, to: end}
}

// A permissions is what a user may read, and may write: spans in order that do not touch.
type permissions [2][]span

// permissionsOf merges what roles allow.
func (t *Table) permissionsOf(roles []string) *permissions {
	r := new(permissions)
	for _, name := range roles {
		role := t.roles[name]
		if role == nil {
			continue // root needs no entry
		}
		for _, g := range role.Grants {
			if g.Read {
				r[Read] = append(r[Read], spanOf(g.Key, g.End))
			}
			if g.Write {
				r[Write] = append(r[Write], spanOf(g.Key, g.End))
			}
		}
	}
	for i := range r {
		r[i] = merge(r[i])
	}
	return r
}

func merge(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int { return bytes.Compare(a.from, b.from) })
	var merged []span
	for _, s := range spans {
		last := len(merged) - 1
		switch {
		case last < 0 || !merged[last].open && bytes.Compare(merged[last].to, s.from) < 0:
			merged = append(merged, s)
		case !merged[last].open && (s.open || bytes.Compare(merged[last].to, s.to) < 0):
			merged[last].to, merged[last].open = s.to, s.open
		}
	}
	return merged
}

// covers reports whether all of s is allowed.
func (r *permissions) covers(right Right, s span) bool {
	spans := r[right]
	i, _ := slices.BinarySearchFunc(spans, s.from, func(x span, from []byte) int {
		if bytes.Compare(x.from, from) <= 0 {
			return -1
		}
		return 1
	})
	if i == 0 {
		return false
	}
	x := spans[i-1] // the last that begins at s.from or before
	return x.open || !s.open && bytes.Compare(s.to, x.to) <= 0 && bytes.Compare(s.from, x.to) < 0
}
