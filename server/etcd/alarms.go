package etcd

import (
	"fmt"
	"slices"

	"althing/server/kv"
)

// Space reports the disk space of the members. A shortage is not an alarm in the store: it ends by itself when there is
// space again, without a log entry.
type Space struct {
	// Refuses says that too few members have space, so requests that need any are rejected.
	Refuses bool
	// Low has the IDs of the members whose disks are nearly full.
	Low []uint64
	// Here describes this member's shortage. It is empty if there is none.
	Here string
}

func (r *replica) space() Space {
	if r.Space == nil {
		return Space{}
	}
	return r.Space()
}

// alarms returns the store's alarms, plus one for each full disk while writes are rejected.
func (r *replica) alarms() []kv.Alarm {
	all := r.Store.Alarms()
	space := r.space()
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

// alarmReason names an active alarm, or returns "". A nearly full disk makes only its own member unhealthy.
func (r *replica) alarmReason(exclude []string) (reason string) {
	for _, a := range pbAlarms(r.alarms()) {
		if !slices.Contains(exclude, a.Alarm.String()) {
			reason = "ALARM " + a.Alarm.String()
		}
	}
	if here := r.space().Here; here != "" && !slices.Contains(exclude, "NOSPACE") {
		reason = fmt.Sprintf("ALARM NOSPACE: %s", here)
	}
	return reason
}
