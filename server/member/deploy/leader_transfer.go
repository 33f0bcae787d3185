package member

import (
	"context"
	"encoding/binary"
	"fmt"

	"althing/process"
)

// HandOver has the member that has the most of the log lead in place of this
// one, if this one leads: then a stop is no outage. It does nothing if there
// is nobody else.
func (m *Member) HandOver(ctx context.Context) error {
	m.ranges.HandOver(ctx)
	return m.handOver(ctx, func(process.ID) bool { return true })
}

// handOver is HandOver to one of the members that fit.
func (m *Member) handOver(ctx context.Context, fits func(process.ID) bool) error {
	st, _ := m.group.Status()
	if st.Leader != m.id.Replica {
		return nil
	}
	up := make(map[process.ID]bool)
	for _, p := range m.node.Peers() {
		up[p.ID] = p.Connected
	}
	var to process.Progress
	for _, p := range m.group.Progress() {
		if !p.Learner && up[p.ID] && fits(p.ID) && (to.ID == 0 || p.Match > to.Match) {
			to = p
		}
	}
	if to.ID == 0 {
		return nil
	}
	m.server.BeforeHandOver(ctx)
	_, err := m.group.Do(ctx, process.Transfer, binary.AppendUvarint(nil, uint64(to.ID)))
	for err == nil {
		st, changed := m.group.Status()
		if st.Leader != m.id.Replica {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("hand over to replica %d: %w", to.ID, err)
	}
	return nil
}
