package core

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"althing/process"
	"althing/server/node"
)

// TransferTimeout is how long a leader with a slow or full disk looks for a successor.
const TransferTimeout = 5 * time.Second

// A Replica is the member's replica of the group that has the member list, on its open node.
type Replica struct {
	ID    process.ID
	Node  *node.Node
	Group *node.Group
}

// Leads reports whether the replica is the leader.
func (r Replica) Leads() bool {
	st, _ := r.Group.Status()
	return st.Leader == r.ID
}

// Successor returns the most up-to-date eligible voter that is connected. An unfit one is the last choice. It returns 0
// if there is none, or if the replica does not lead.
func (r Replica) Successor(eligible, unfit func(process.ID) bool) process.ID {
	if !r.Leads() {
		return 0
	}
	better := func(a, b process.Progress) bool {
		if worse := unfit(b.ID); worse != unfit(a.ID) {
			return worse
		}
		return a.Match > b.Match
	}
	var to process.Progress
	for _, p := range r.Group.Progress() {
		if !p.Learner && r.Node.Connected(p.ID) && eligible(p.ID) && (to.ID == 0 || better(p, to)) {
			to = p
		}
	}
	return to.ID
}

// TransferTo transfers the leadership, and waits until the replica no longer leads.
func (r Replica) TransferTo(ctx context.Context, to process.ID) error {
	_, err := r.Group.Do(ctx, process.Transfer, binary.AppendUvarint(nil, uint64(to)))
	for err == nil {
		st, changed := r.Group.Status()
		if st.Leader != r.ID {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return fmt.Errorf("transfer the leadership to replica %d: %w", to, err)
}
