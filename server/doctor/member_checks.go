package doctor

import (
	"cmp"
	"fmt"
	"time"
)

// finds returns what is wrong with a member.
func (m *Member) finds(how Severity, check, fix, text string, args ...any) Finding {
	return Finding{how, check, m.Name, fmt.Sprintf(text, args...), fix}
}

func checkAlarms(c *Cluster, m *Member) (all []Finding) {
	m.each("etcd_debugging_server_alarms", func(labels map[string]string, v float64) {
		if v == 0 || labels["server_id"] != m.ID {
			return
		}
		disarm := "run `etcdctl alarm disarm --endpoints=" + m.URL + "`."
		fix := "All requests are refused. Stop the member whose data differ, and " + c.lostData(m) + ". " +
			"If the alarm remains, run `etcdctl alarm disarm --endpoints=" + cmp.Or(c.target(m).Endpoint, m.URL) + "`."
		if labels["alarm_type"] == "NOSPACE" {
			fix = "Puts are refused. If a disk is full, free space on it. If the quota is reached, delete keys and " +
				"compact, or raise --quota-backend-bytes; then " + disarm
		}
		all = append(all, m.finds(Critical, "alarm", fix, "%s has raised the alarm %s", m.Name, labels["alarm_type"]))
	})
	return all
}

func checkDamage(c *Cluster, m *Member) []Finding {
	all := checkRepairs(m)
	if m.value("althing_disk_damaged") > 0 {
		fix := "Stop it, and " + c.lostData(m) + "."
		all = append(all, m.finds(Critical, "damage", fix, "files of the store of %s are damaged", m.Name))
	}
	if n := m.value("althing_proven_liars"); n > 0 {
		all = append(all, m.finds(Critical, "liar",
			"Run althing evidence with its data directory to identify them, and inspect their machines.",
			"%s has equivocation evidence against %.0f Byzantine members", m.Name, n))
	}
	undone := make(map[string]float64)
	m.each("althing_entries_undone_total", func(labels map[string]string, v float64) {
		undone[labels["certainty"]] += v
	})
	if n := undone["certain"]; n > 0 {
		all = append(all, m.finds(Critical, "undone",
			"Its log names the keys. The protocol allows that when members fail: see its notes.",
			"%.0f acknowledged writes were rolled back at %s", n, m.Name))
	}
	if undone["unlisted"] > 0 {
		all = append(all, m.finds(Critical, "undone",
			"Their keys are unknown. Find the partition in its log, and have clients check what they wrote during it.",
			"pruned blocks were rolled back at %s, with all writes in them", m.Name))
	}
	return all
}

func checkRanges(c *Cluster, m *Member) []Finding {
	n := m.value("althing_ranges_without_leader")
	if n == 0 || m.Leader != m.Name { // all members would say the same
		return nil
	}
	return []Finding{m.finds(Critical, "ranges",
		"`althing ranges --endpoints="+m.URL+"` shows which: start their members. If most of these are lost, "+
			c.mode().LostAll()+".",
		"%.0f ranges have no leader that %s hears of, so their keys are not served", n, m.Name)}
}

// manyRevisions is the number of old revisions above which compaction is recommended.
const manyRevisions = 5_000_000

func checkSpace(_ *Cluster, m *Member) (all []Finding) {
	const fix = "Free some space, or give the member a larger disk."
	free, reserve := m.value("althing_disk_free_bytes"), m.value("althing_disk_reserve_bytes")
	switch {
	case free < reserve:
		all = append(all, m.finds(Critical, "disk-full", fix,
			"the disk of %s has only %s free: it does not lead, and if most are like it, writes are refused",
			m.Name, bytes(free)))
	case free < 3*reserve:
		all = append(all, m.finds(Warning, "disk-full", fix,
			"the disk of %s has only %s free; below %s writes may be refused", m.Name, bytes(free), bytes(reserve)))
	}
	used, quota := m.value("etcd_mvcc_db_total_size_in_use_in_bytes"), m.value("etcd_server_quota_backend_bytes")
	if quota > 0 && used > 0.8*quota {
		all = append(all, m.finds(Warning, "quota",
			"Delete keys and run etcdctl compact, or raise --quota-backend-bytes.",
			"keys and values at %s take %s of a quota of %s", m.Name, bytes(used), bytes(quota)))
	}
	old := m.value("etcd_debugging_mvcc_current_revision") - m.value("etcd_debugging_mvcc_compact_revision")
	if old > manyRevisions && m.Leader == m.Name && m.value("althing_ranges") == 0 { // theirs have gaps
		all = append(all, m.finds(Advice, "revisions",
			"Enable automatic compaction: --auto-compaction-mode=periodic --auto-compaction-retention=8h",
			"%.0f old revisions are kept", old))
	}
	return all
}

const (
	flushes = "etcd_disk_wal_fsync_duration_seconds"
	// slowShare of the flushes take longer than slowFlush on a disk that is too slow. Before there are fewFlushes, one
	// that was slow says nothing.
	slowShare  = 0.99
	slowFlush  = 250 * time.Millisecond
	fewFlushes = 100
)

func checkDisk(_ *Cluster, m *Member) []Finding {
	slow, n := m.quantile(flushes, slowShare)
	if n < fewFlushes || slow <= slowFlush {
		return nil
	}
	return []Finding{m.finds(Warning, "disk-slow",
		"Put the data directory on a dedicated disk.",
		"the p99 WAL fsync latency of %s is %v, over %d fsyncs since startup", m.Name, slow, n)}
}

// maxLag is how old the oldest entry may be that a follower does not have.
const maxLag = 10 * time.Second

func checkLag(c *Cluster, m *Member) (all []Finding) {
	m.each("replication_lag_seconds", func(labels map[string]string, v float64) {
		behind := time.Duration(v * float64(time.Second)).Round(time.Second)
		for _, o := range c.answering() { // one that is down is behind, of course
			if o.Name == labels["follower_id"] && behind > maxLag {
				all = append(all, o.finds(Warning, "lag",
					"Its disk or its network is too slow. Until it catches up, the cluster has less redundancy.",
					"%s is %v behind the leader", o.Name, behind))
			}
		}
	})
	return all
}

// maxLate is how many heartbeats an hour a leader may send late.
const maxLate = 60

func checkLoad(_ *Cluster, m *Member) (all []Finding) {
	late := m.value("etcd_server_heartbeat_send_failures_total")
	if hours := max(m.Uptime.Hours(), 1); late/hours > maxLate {
		all = append(all, m.finds(Warning, "overload",
			"It has too little CPU time. If it gets worse, the others elect another leader.",
			"%s sent %.0f heartbeats late since it was started %v ago", m.Name, late, m.Uptime.Round(time.Second)))
	}
	// A member refuses new clients at 75 % of its limit, and earlier if the limit is low.
	if open, most := m.value("os_fd_used"), m.value("os_fd_limit"); most > 0 && open > 0.6*most {
		all = append(all, m.finds(Warning, "files",
			"Raise the limit (LimitNOFILE of the service), or find out which clients open so many connections.",
			"%s uses %.0f of %.0f file descriptors", m.Name, open, most))
	}
	return all
}

func checkCertificates(_ *Cluster, m *Member) (all []Finding) {
	const fix = "Replace the file: the member reads it again for each connection, but a trusted CA only at its start."
	now := m.now()
	due := make(map[string]bool)
	m.each("althing_certificate_renewal_timestamp_seconds", func(labels map[string]string, v float64) {
		due[labels["file"]] = v > 0 && now.After(moment(v))
	})
	m.each("althing_certificate_expiry_timestamp_seconds", func(labels map[string]string, v float64) {
		file, day := labels["file"], moment(v).UTC().Format(time.DateOnly)
		switch {
		case !now.Before(moment(v)):
			all = append(all, m.finds(Critical, "certificate", fix, "a certificate in %s at %s expired on %s", file,
				m.Name,
				day))
		case due[file]:
			all = append(all, m.finds(Warning, "certificate", fix, "a certificate in %s at %s expires on %s", file,
				m.Name,
				day))
		}
	})
	return all
}

// manyHints is how many keys a member may keep for others that have just come back.
const manyHints = 10_000

// checkStore reports a backlog of hinted handoff in a leaderless store.
func checkStore(c *Cluster, m *Member) []Finding {
	hints := m.value("althing_objects_hints")
	if len(c.answering()) < len(c.Members) || m.value("althing_objects_members_down") > 0 || hints <= manyHints {
		return nil
	}
	return []Finding{m.finds(Advice, "hints",
		"Hinted handoff is in progress. If the number does not fall, check the logs of the other members.",
		"%s holds %.0f hints for other members, although all of them are up", m.Name, hints)}
}

// bytes formats a size with a binary unit.
func bytes(n float64) string {
	for _, unit := range []string{"bytes", "KiB", "MiB", "GiB"} {
		if n < 1024 {
			return fmt.Sprintf("%.3g %s", n, unit)
		}
		n /= 1024
	}
	return fmt.Sprintf("%.3g TiB", n)
}
