package signed

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
)

// Images remembers when each replica was last sent the application's state, which may be large.
type Images []stateSent

type stateSent struct {
	to process.ID
	at time.Duration
}

// Due reports whether a replica may be sent the state now: not again while it may still be on its way.
// If so, it counts as sent.
func (s *Images) Due(to process.ID, now, pause time.Duration) bool {
	i := slices.IndexFunc(*s, func(x stateSent) bool { return x.to == to })
	switch {
	case i < 0:
		*s = append(*s, stateSent{to, now})
	case now-(*s)[i].at < pause:
		return false
	default:
		(*s)[i].at = now
	}
	return true
}

// AppendState appends all of it in one canonical form.
func (s Images) AppendState(b []byte) []byte {
	for _, x := range s {
		b = wire.AppendUints(b, uint64(x.to), uint64(x.at))
	}
	return b
}
