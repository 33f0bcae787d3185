package telemetry

// addStalls defines the metrics of hung and slow disks.
func addStalls(add func(name, help string, of func(*Sample) float64)) {
	add("althing_disk_pending_seconds", "Age of the oldest disk write or batch of entries that is in progress.",
		func(s *Sample) float64 { return s.DiskPending.Seconds() })
	add("althing_disk_stalled", "1 while a disk write or a batch of entries is pending for four election timeouts.",
		func(s *Sample) float64 { return one(s.DiskStalled) })
	add("althing_disk_degraded", "1 while the disk is much slower than those of a majority of the members.",
		func(s *Sample) float64 { return one(s.DiskDegraded) })
}
