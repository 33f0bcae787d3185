package consortium

import (
	"errors"
	"maps"

	"althing/internal/signing"
	"althing/process"
	"althing/server/member/core"
)

var errUnnamed = errors.New("this member's operator has not named all founders, and the names that they give " +
	"themselves are not trusted: restart it once with --member-keys of all founders")

// trustedNames returns the names that this member's operator has given, now in --member-keys or earlier. Those in the
// member list are not among them, because a Byzantine member chooses its own.
func trustedNames(id *core.Identity, flagged map[string]signing.Public) map[process.ID]string {
	names := map[process.ID]string{id.Replica: id.Name}
	if id.Origin != nil {
		for i, name := range id.Origin.Founders {
			names[process.ID(i+1)] = name
		}
	}
	maps.Copy(names, id.Consortium.Names)
	for name, key := range flagged {
		for replica, k := range id.Keys {
			if k == key {
				names[replica] = name
			}
		}
	}
	return names
}

// keepNames sets m.names, and saves them for a start without --member-keys.
func (m *Mode) keepNames() {
	if err := m.Host.Self.Update(func(id *core.Identity) bool {
		saved := id.Consortium.Names
		m.names = trustedNames(id, m.signing.Members)
		id.Consortium.Names = m.names
		return !maps.Equal(saved, m.names)
	}); err != nil { // A full disk must not prevent the start.
		m.Host.Log.Warn("could not save the names of the members: keep --member-keys", "error", err)
	}
}
