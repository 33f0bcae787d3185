package capability

import (
	"cmp"
	"fmt"
)

// Advice is a sentence without its capital and its period. Each command in it stands between backquotes, and the
// capitalized words in a command are placeholders. The end-to-end test runs these commands as they are printed.

// A Target is what advice is about. Placeholders stand for the fields that are empty.
type Target struct {
	Member   string // name of the member concerned
	PeerURL  string // of a member to add; in a Byzantine cluster, with its public key
	Endpoint string // client URL of a running member
}

func (t Target) name() string     { return cmp.Or(t.Member, "NAME") }
func (t Target) endpoint() string { return cmp.Or(t.Endpoint, "URL") }

// throughProxy precedes the commands that need an operator's signature.
const throughProxy = "start `althing proxy --operator-key=OPERATOR_KEY --endpoints=ALL_MEMBERS`, and run "

// newKey precedes the commands that add a member to a Byzantine cluster.
const newKey = "create the new member's signing key with `althing keys new DIR/signing.key`, which prints KEY, "

// Grow says how a cluster gets another member.
func (m Mode) Grow(t Target) string {
	switch m.Cells[Add] {
	case No:
		return m.Refusal(Add, t)
	case Unasked:
		return "run " + joinCommand(t)
	case Approved:
		return m.Approval(Add, t)
	case Signed:
		add := throughProxy + fmt.Sprintf("`etcdctl member add %s --peer-urls=%s --endpoints=http://PROXY`", t.name(),
			cmp.Or(t.PeerURL, "SCHEME://KEY@HOST:PORT"))
		if t.PeerURL == "" {
			return newKey + add
		}
		return add
	}
	return fmt.Sprintf("run `etcdctl member add %s --peer-urls=%s --endpoints=%s`", t.name(),
		cmp.Or(t.PeerURL, "PEER_URL"), t.endpoint())
}

// LostData says what to do about a member whose data are lost, while the others have a quorum.
func (m Mode) LostData(t Target) string {
	const start = ", then start the new member with the command that it prints"
	switch m.Cells[Replace] {
	case No:
		return m.Refusal(Replace, t)
	case Unasked:
		return rejoin(t)
	case Approved:
		return "replace the member: " + m.Approval(Replace, t) + start
	case Signed:
		return "replace the member: " + newKey + throughProxy + fmt.Sprintf("`althing member replace %s "+
			"--peer-urls=SCHEME://KEY@HOST:PORT --endpoints=http://PROXY`", t.name()) + start
	}
	return fmt.Sprintf("replace the member: run `althing member replace %s --endpoints=%s`", t.name(), t.endpoint()) +
		start
}

// NoSnapshot says what to do about a member that has lost its store, and gets no snapshot from the others.
func (m Mode) NoSnapshot(t Target) string {
	return "Start the other members, with this release; the repair then continues by itself. If it does not, but " +
		"the others accept writes, stop this member and " + m.LostData(t) + ". If too many have lost their data, " +
		m.LostAll()
}

// LostQuorum says what to do when too many members are lost permanently.
func (m Mode) LostQuorum(t Target) string {
	switch {
	case m.IsOpen():
		return "start another miner, since two are enough: " + m.Grow(t) + ". If no miner has the chain, " + m.LostAll()
	case m.Cells[ForceNewCluster] == Partial:
		return "restart one remaining member with --force-new-cluster, which keeps only the keys that it has a " +
			"replica of"
	case m.Cells[ForceNewCluster] == Ranged:
		return "restart one remaining member with --force-new-cluster. If it lacks a replica of some ranges, it " +
			"changes nothing, and prints their keys and the flag that continues without them. To keep those keys, " +
			"try another member, or " + m.LostAll()
	case m.Supports(ForceNewCluster):
		return "restart one remaining member with --force-new-cluster"
	case m.Protocol == "pnyx": // A member without a quorum may refuse a backup, but it always exports its data.
		return "create a new cluster from the latest backup and a remaining member's data: run `althing tx export " +
			"--url=" + t.endpoint() + " > EXPORT`, then " + restoreEach + ", and start it with --initial-data=EXPORT"
	}
	return m.LostAll()
}

// LostAll says what to do when no member has the data any more.
func (m Mode) LostAll() string { return "restore the latest backup to a new cluster: " + restoreEach }

const restoreEach = "for each member run `althing restore BACKUP --name=NAME --data-dir=DIR " +
	"--initial-cluster=NEW_MEMBERS`"

// newCluster says how the data of a running cluster get into a new one.
func (m Mode) newCluster(t Target) string {
	return "create a new cluster: stop the clients, run `etcdctl snapshot save BACKUP --endpoints=" + t.endpoint() +
		"`, then " + restoreEach
}

// Refusal says that a procedure does not work in this mode, and what does. It is empty if the procedure works.
func (m Mode) Refusal(p Procedure, t Target) string {
	switch {
	case m.Supports(p):
		return ""
	case p == ForceNewCluster:
		return fmt.Sprintf("with %s, one member cannot continue alone; %s", m.Name, m.LostQuorum(t))
	case p == Move:
		return fmt.Sprintf("with %s, the members' addresses are fixed; %s", m.Name, m.newCluster(t))
	}
	return fmt.Sprintf("with %s, the members are fixed; %s", m.Name, m.newCluster(t))
}
