package member

import (
	"fmt"
	"strings"

	"althing/process"
)

// peerHints names each member whose peer URL seems to lead to an HTTP proxy, as clauses that each begin with "; ".
func (m *Member) peerHints(titles map[process.ID]string) string {
	var b strings.Builder
	for _, p := range m.node.Peers() {
		if name := titles[p.ID]; name != "" && p.Hint != "" {
			fmt.Fprintf(&b, "; cannot reach %s at %s: %s", name, p.Addr, p.Hint)
		}
	}
	return b.String()
}
