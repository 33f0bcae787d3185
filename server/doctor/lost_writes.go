package doctor

// checkLostWrites reports a member of a Dynamo-style store that could not rebuild all writes after disk damage.
func checkLostWrites(_ *Cluster, m *Member) []Finding {
	if m.value("althing_objects_writes_lost") == 0 {
		return nil
	}
	return []Finding{m.finds(Critical, "writes-lost",
		"Read data.lost/report.txt in its data directory, write the missing keys again, and then delete data.lost. "+
			"Use n_val and w of at least 2 for data that must survive a damaged disk.",
		"disk damage at %s may have lost writes that no other member had", m.Name)}
}
