package process

import "encoding/binary"

// A Successor is a Process that runs one instance of its protocol for each configuration of its group.
type Successor interface {
	Process

	// Era returns the era in which the replica takes part, or the latest that it knows if it takes part in none. It may
	// be called before Start.
	Era() Era
}

// An Era is the period of one configuration of a group.
type Era struct {
	// Number counts from 1. In the first era, the replica takes its group from the State of Start.
	Number uint64
	// Voters are those of the latest era that the replica knows; nil if that is the first.
	Voters []ID
}

// Approval returns the Members request for a Store that is a Successor. No log orders the changes of its group, so each
// member is asked by itself, and replies once its approval is durable. The era begins when a quorum has approved the
// same voters and the same document, which has the protocol's settings. Without both, it withdraws the approval.
func Approval(era uint64, voters []ID, document []byte) Request {
	cmd := binary.AppendUvarint(AppendGroup(nil, Group{Voters: voters}), era)
	return Request{Kind: Members, Cmd: append(cmd, document...)}
}
