package etcd

import (
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/server/kv"
)

// Space is what the disks of the members have room for. It is no alarm in the store: it
// ends by itself when there is room again, and needs no log for that.
type Space struct {
	// Refuses says that too few members have room for more: what needs any is refused.
	Refuses bool
	// Low are the members whose disks are nearly full, as clients know them.
	Low []uint64
	// Here says how little room this member has; empty if it has enough.
	Here string
}

func (s *Server) space() Space {
	if s.Space == nil {
		return Space{}
	}
	return s.Space()
}

// room refuses a command of so many bytes if it needs more space than there is.
func (s *Server) room(ctx context.Context, c kv.Command, bytes int) error {
	if !needsSpace(c) {
		return nil
	}
	if s.space().Refuses {
		return rpctypes.ErrGRPCNoSpace
	}
	return s.enforce(ctx, int64(bytes))
}

// needsSpace reports whether a command may need more space than there was.
func needsSpace(c kv.Command) bool {
	switch c := c.(type) {
	case *kv.Put, *kv.LeaseGrant:
		return true
	case *kv.Txn:
		return c.Puts()
	}
	return false
}

// alarms returns the alarms of the store, and one for each disk for which writes are refused.
func (s *Server) alarms() []kv.Alarm {
	all := s.Store.Alarms()
	space := s.space()
	if !space.Refuses {
		return all
	}
	for _, m := range space.Low {
		if a := (kv.Alarm{Member: m, Kind: kv.NoSpace}); !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return all
}

// unhealthy says which alarm there is, "" if there is none. This member alone is unwell if
// only its own disk is nearly full.
func (s *Server) unhealthy(exclude []string) (reason string) {
	for _, a := range pbAlarms(s.alarms()) {
		if !slices.Contains(exclude, a.Alarm.String()) {
			reason = "ALARM " + a.Alarm.String()
		}
	}
	if here := s.space().Here; here != "" && !slices.Contains(exclude, "NOSPACE") {
		reason = fmt.Sprintf("ALARM NOSPACE: %s", here)
	}
	return reason
}
