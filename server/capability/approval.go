package capability

import (
	"cmp"
	"fmt"
)

// Approval says how the members' operators approve a procedure. It is empty unless the cell is Approved.
func (m Mode) Approval(p Procedure, t Target) string {
	if m.Cells[p] != Approved {
		return ""
	}
	first, urls := "", ""
	if p != Remove {
		urls = " --peer-urls=" + cmp.Or(t.PeerURL, "SCHEME://KEY@HOST:PORT")
		if t.PeerURL == "" {
			first = newKey + "and "
		}
	}
	return first + fmt.Sprintf("have a quorum of the organisations run `althing tx change %s %s%s "+
		"--signing-key=OPERATOR_KEY --url=OWN_MEMBER`, each with its own member and that member's signing key or "+
		"operator key", p, t.name(), urls)
}
