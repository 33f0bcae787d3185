package doctor

import "time"

// checkTimestamps reports clocks and stored timestamps that are further off than the leaderless stores accept.
func checkTimestamps(_ *Cluster, m *Member) (all []Finding) {
	seconds := func(name string) time.Duration { return time.Duration(m.value(name)) * time.Second }
	if correction := seconds("althing_clock_correction_seconds"); correction != 0 {
		direction := "behind"
		if correction < 0 {
			direction = "ahead of"
		}
		all = append(all, m.finds(Warning, "clock-offset",
			"Set its clock, and synchronize it, with chrony for example. It needs no restart.",
			"the clock of %s is %v %s the cluster's, so it timestamps writes by the cluster's time instead",
			m.Name, correction.Abs(), direction))
	}
	if ahead := seconds("althing_objects_timestamp_ahead_seconds"); ahead > 0 {
		all = append(all, m.finds(Warning, "future-timestamps",
			"Correct any wrong clock, and upgrade all members. New writes win over these values, and writing a key "+
				"again corrects its timestamp. Writes that lost while the clock was wrong must be repeated.",
			"%s has recently seen a value whose timestamp is %v in the future", m.Name, ahead))
	}
	return all
}
