package capability

import "strings"

// OpenFlag founds a network that any miner may join. It also begins the process.Protocol.Variant of all its nodes.
const OpenFlag = "--open"

// OpenNetwork returns the row of a proof-of-work network that any miner may join.
func OpenNetwork() Mode {
	m := row("nakamoto", Unasked, Unasked, Unasked, Unasked, Yes, Yes, IntoClosed, No, Yes, Replayed)
	m.Name, m.Flags = "nakamoto-open", []string{OpenFlag}
	return m
}

// IsOpenVariant reports whether a protocol's variant is that of an open network.
func IsOpenVariant(variant string) bool { return strings.HasPrefix(variant, OpenFlag) }

// IsOpen reports whether nodes join and leave without a change of the member list.
func (m Mode) IsOpen() bool { return m.Cells[Add] == Unasked }

// joinCommand starts an unregistered miner.
func joinCommand(t Target) string {
	return "`althing serve --protocol=nakamoto --join=" + t.endpoint() + " --name=" + t.name() + " --data-dir=DIR`"
}

// rejoin says what to do about a node of an open network that has lost its data.
func rejoin(t Target) string {
	return "join again with an empty data directory: run " + joinCommand(t) + ". A founder that still has its " +
		"signing key stays one if it starts with its first flags instead"
}

// ChangeRefusal is Refusal for a request to change the member list, which is fixed in an open network.
func (m Mode) ChangeRefusal(p Procedure, t Target) string {
	if !m.IsOpen() || p > Move {
		return m.Refusal(p, t)
	}
	return "the member list of an open network has its founders, and never changes. A miner leaves by stopping, " +
		"moves by restarting with other URLs, and joins with " + joinCommand(t)
}
