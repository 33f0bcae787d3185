package pbft

import (
	"slices"

	"althing/process"
)

// A replica that alone wants a new view votes no more until the others want one too, which may be never. It still
// executes what they decide, and they still order its requests. So its Status names their primary: a host takes a
// replica without a leader for one that cannot serve.

// A stay says that another replica goes on in an earlier view.
type stay struct {
	by    process.ID
	view  uint64
	ticks uint64 // of statusTimer, for which that still counts
}

// stayTicks lets several Status messages in a row be late.
const stayTicks = 10

func (r *PBFT) noteStay(m *Status) {
	r.stays = slices.DeleteFunc(slices.Clone(r.stays), func(s stay) bool { return s.by == m.By })
	if !r.active && m.Active && m.View < r.view {
		r.stays = append(r.stays, stay{m.By, m.View, stayTicks})
	}
}

func (r *PBFT) ageStays() {
	var fresh []stay
	for _, s := range r.stays {
		if s.ticks--; s.ticks > 0 {
			fresh = append(fresh, s)
		}
	}
	r.stays = fresh
}

// othersPrimary returns the primary of an earlier view in which it and a quorum go on; 0: there is none.
func (r *PBFT) othersPrimary() process.ID {
	for _, primary := range r.stays {
		n := 0
		for _, s := range r.stays {
			if s.view == primary.view {
				n++
			}
		}
		if n >= r.group.Quorum() && primary.by == r.group.Turn(primary.view) {
			return primary.by
		}
	}
	return 0
}
