// Package capability is the capability matrix: which operational procedure works in which deployment mode.
//
// Members, the doctor and the commands take their refusals and their advice from it, so that they recommend only what
// works in the current mode. docs/reference/capabilities.md is generated from it, and TestMatrix in internal/e2e
// checks every cell on real clusters.
package capability

import "slices"

// A Procedure is something that an operator does to a cluster.
type Procedure int

// The procedures, in the order of the matrix's columns.
const (
	Add Procedure = iota
	Remove
	Replace
	Move
	RollingRestart
	Backup
	Restore
	ForceNewCluster
	FullDisk
	StoreRepair
	ZoneLoss
	PointInTime
	Procedures // the number of procedures
)

var procedureNames = [Procedures]string{"add", "remove", "replace", "move", "rolling restart", "backup", "restore",
	"force-new-cluster", "full disk", "store repair", "zone loss", "point-in-time restore"}

// String returns the name of the procedure.
func (p Procedure) String() string { return procedureNames[p] }

// Support is a cell of the matrix.
type Support int

const (
	No          Support = iota // refused, with a message that names the alternative
	Yes                        // works as docs/operating/operations.md describes
	Signed                     // works through a proxy that has an operator's key
	Partial                    // keeps only the store's keys that the remaining member holds
	Vouched                    // takes a snapshot only if enough members vouch for it
	Ranged                     // keeps the remaining member's ranges, and gives up others only with consent
	FourZones                  // works if the zone has at most a third of the members: four zones, or three equal ones
	FullBackups                // restores only the points of full backups
	Unasked                    // needs no approval, and does not change the member list
	IntoClosed                 // gives a cluster with fixed members
	Replayed                   // computes the state again from all blocks
	Approved                   // works once a quorum of the members' operators has approved it
)

// A Mode is a deployment mode, and a row of the matrix.
type Mode struct {
	Name     string
	Protocol string   // the value of --protocol
	Flags    []string // further flags of althing serve that select the mode
	Cells    [Procedures]Support
}

// Modes is the matrix. It has a row for each protocol that can be served.
var Modes = []Mode{
	// add, remove, replace, move, rolling restart, backup, restore, force-new-cluster, full disk, store repair
	row("raft", Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes),
	sharded("ranges", "--ranges=4"),
	sharded("ranges-clock", "--ranges=4", "--range-order=clock"),
	row("multipaxos", Yes, Yes, Yes, Yes, Yes, Yes, Yes, No, Yes, Yes),
	row("vr", Yes, Yes, Yes, Yes, Yes, Yes, Yes, No, Yes, Yes),
	row("vr-diskless", Yes, Yes, Yes, Yes, Yes, Yes, Yes, No, Yes, Yes),
	row("vsync", Yes, Yes, Yes, Yes, Yes, Yes, Yes, No, Yes, Yes),
	row("chain", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("chain-craq", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("fastpaxos", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("fastpaxos-uncoordinated", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("primarybackup", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("primarybackup-semisync", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("primarybackup-async", No, No, No, No, Yes, Yes, Yes, No, Yes, Yes),
	row("pbft", Signed, Signed, Signed, Signed, Yes, Yes, Yes, No, Yes, Vouched),
	row("hotstuff", Signed, Signed, Signed, Signed, Yes, Yes, Yes, No, Yes, Vouched),
	row("tendermint", Signed, Signed, Signed, Signed, Yes, Yes, Yes, No, Yes, Vouched),
	row("pnyx", Approved, Approved, Approved, Signed, Yes, Yes, Yes, No, Yes, Vouched),
	row("nakamoto", No, No, No, No, Yes, Yes, Yes, No, Yes, Vouched),
	OpenNetwork(),
	row("dynamo", Yes, Yes, Yes, Yes, Yes, Yes, Yes, Partial, Yes, Yes),
	row("multileader", Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes),
	row("multileader-lww", Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes, Yes),
}

// byzantineQuorums are the protocols that need about two thirds of the members.
var byzantineQuorums = []string{"pbft", "hotstuff", "tendermint", "pnyx"}

// withoutFinalLog are the protocols that may roll back applied writes, or keep their data outside the log.
var withoutFinalLog = []string{"primarybackup-semisync", "primarybackup-async", "pnyx", "nakamoto", "dynamo",
	"multileader", "multileader-lww"}

// row adds the cells for the loss of a zone and for point-in-time restore, which follow from the protocol.
func row(protocol string, cells ...Support) Mode {
	zoneLoss, pointInTime := Yes, Yes
	if slices.Contains(withoutFinalLog, protocol) {
		pointInTime = FullBackups
	}
	if slices.Contains(byzantineQuorums, protocol) {
		zoneLoss = FourZones
	}
	return Mode{Name: protocol, Protocol: protocol, Cells: [Procedures]Support(append(cells, zoneLoss, pointInTime))}
}

func sharded(name string, flags ...string) Mode {
	m := row("raft", Yes, Yes, Yes, Yes, Yes, Yes, Yes, Ranged, Yes, Yes)
	m.Name, m.Flags = name, flags
	return m
}

// Of returns the mode of a cluster; see also OpenNetwork. For an unknown protocol, all cells are No.
func Of(protocol string, sharded bool) Mode {
	for _, m := range Modes {
		if m.Protocol == protocol && sharded == (len(m.Flags) > 0) {
			return m
		}
	}
	return Mode{Name: protocol, Protocol: protocol}
}

// TransfersLeadership reports whether a leader can hand over to a chosen member, which leader priorities need. In the
// other modes leaders rotate, are replaced only by a view change, or do not exist.
func (m Mode) TransfersLeadership() bool {
	return !m.HasByzantineQuorums() &&
		!slices.Contains([]string{"fastpaxos", "fastpaxos-uncoordinated", "nakamoto"}, m.Protocol)
}

// HasByzantineQuorums reports whether any two quorums of the protocol share an honest member.
func (m Mode) HasByzantineQuorums() bool { return slices.Contains(byzantineQuorums, m.Protocol) }

// Supports reports whether a procedure works in this mode, in any form.
func (m Mode) Supports(p Procedure) bool { return m.Cells[p] != No }

// ArchivesChanges reports whether a continuous backup has every change, and not only full backups.
func (m Mode) ArchivesChanges() bool { return m.Cells[PointInTime] == Yes }

// Leaderless reports whether the data are in a store that accepts writes without a quorum of the members.
func (m Mode) Leaderless() bool {
	return m.Protocol == "dynamo" || m.Protocol == "multileader" || m.Protocol == "multileader-lww"
}
