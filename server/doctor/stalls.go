package doctor

import "time"

// checkStalls reports a disk that hangs now, or is much slower than those of the other members.
func checkStalls(_ *Cluster, m *Member) []Finding {
	const fix = "Check the device and what else uses it; the member's log names the operation. " +
		"The member recovers by itself when the disk does. Otherwise replace the disk."
	switch {
	case m.value("althing_disk_stalled") > 0:
		pending := time.Duration(m.value("althing_disk_pending_seconds") * float64(time.Second)).Round(time.Second)
		return []Finding{m.finds(Critical, "disk-stalled", fix,
			"the disk of %s has been stalled for %v, so the member counts as failed", m.Name, pending)}
	case m.value("althing_disk_degraded") > 0:
		return []Finding{m.finds(Warning, "disk-degraded", fix,
			"the disk of %s is much slower than those of the other members", m.Name)}
	}
	return nil
}
