package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// finds returns what is wrong with the cluster as a whole.
func finds(how Severity, check, fix, text string, args ...any) Finding {
	return Finding{how, check, "", fmt.Sprintf(text, args...), fix}
}

// checkSize finds members that do not answer, and groups that would be better with one more.
func checkSize(c *Cluster) (all []Finding) {
	if c.isOpen() {
		return checkFounders(c)
	}
	voters := c.voters()
	n, down := len(voters), 0
	for _, m := range voters {
		if m.Error != "" {
			down++
		}
	}
	spare := c.spare(n)
	mayStop := n - Needed(c.protocol(), n, spare)
	lost := down > mayStop || c.mode().Leaderless() && 2*down >= n // Beside the store, Raft agrees on the members.
	for _, m := range c.Members {
		if m.Error == "" {
			continue
		}
		fix := "Start it again."
		switch {
		case strings.Contains(m.Error, "tls:"), strings.Contains(m.Error, "TLS"), strings.Contains(m.Error, "HTTPS"):
			fix = "It runs, but the TLS settings differ: check the URL's scheme, --cacert, --cert and --key."
		case strings.Contains(m.Error, "connection reset"), strings.Contains(m.Error, "broken pipe"):
			fix = "It runs, but closes connections. It may require --cert and --key, or have no file descriptors " +
				"left for clients: its log says which."
		case !lost && down < n: // Replacing a member needs a quorum.
			fix += " If its data are lost, " + c.lostData(m) + "."
		}
		all = append(all, m.finds(Warning, "member-down", fix, "%s does not answer: %s", m.Name, m.Error))
	}
	grow := "For another member: " + c.mode().Grow(c.target(nil)) + "."
	restart := "Start them again. If they are permanently lost, " + c.mode().LostQuorum(c.target(nil)) + "."
	switch {
	case down == n: // then nothing is known
	case lost && c.mode().Leaderless():
		all = append(all, finds(Critical, "majority-lost", restart, "%d of %d members do not answer: the store "+
			"accepts writes, but members, users and bucket properties cannot change", down, n))
	case lost:
		all = append(all, finds(Critical, "majority-lost", restart,
			"%d of %d members do not answer, and the group tolerates %d: nothing can be written", down, n, mayStop))
	case down > 0 && down == mayStop:
		all = append(all, finds(Critical, "no-spare-member", "Start the members that do not answer.",
			"%d of %d members do not answer: if one more fails, nothing can be written", down, n))
	case n == 1:
		all = append(all, finds(Advice, "size", grow,
			"there is one member: when it is down, so is the cluster, and its disk has the only copy of the data"))
	case spare == 0:
		all = append(all, finds(Advice, "size", grow, "%d members tolerate no failure", n))
	case spare == c.spare(n-1):
		all = append(all, finds(Advice, "size", "Each write waits for more members than it needs. "+grow,
			"%d members tolerate %d failures, and %d would tolerate as many", n, spare, n-1))
	}
	return all
}

func checkLeader(c *Cluster) (all []Finding) {
	if c.isOpen() {
		return checkPeers(c)
	}
	for _, m := range c.answering() {
		if m.metrics["etcd_server_has_leader"] != nil && m.value("etcd_server_has_leader") == 0 {
			fix := "A quorum of the voters must run and reach one another. `althing why " + m.URL +
				"` says what it waits for."
			text := "%s knows no leader and accepts no writes"
			if c.mode().Leaderless() {
				text = "%s knows no leader: its store still accepts writes, and may hold their only replicas"
			}
			all = append(all, m.finds(Critical, "no-leader", fix, text, m.Name))
		}
	}
	return all
}

// checkLinks finds members that answer here and do not reach one another, perhaps one way only.
func checkLinks(c *Cluster) (all []Finding) {
	const fix = "Check the network between their peer URLs, the firewalls, and their peer certificates."
	members := c.answering()
	for i, a := range members {
		for _, b := range members[i+1:] {
			switch there, back := a.reaches(b), b.reaches(a); {
			case there && back:
			case there:
				all = append(all, b.finds(Warning, "one-way-link", fix, "%s does not reach %s, though %s reaches %s",
					b.Name, a.Name, a.Name, b.Name))
			case back:
				all = append(all, a.finds(Warning, "one-way-link", fix, "%s does not reach %s, though %s reaches %s",
					a.Name, b.Name, b.Name, a.Name))
			default:
				all = append(all, a.finds(Warning, "no-link", fix, "%s and %s do not reach each other", a.Name, b.Name))
			}
		}
	}
	return all
}

// reaches reports whether a member is connected to another.
func (m *Member) reaches(o *Member) bool {
	up := true
	m.each("etcd_network_active_peers", func(labels map[string]string, v float64) {
		up = up && (labels["Remote"] != o.ID || v > 0)
	})
	return up
}

const (
	elections = "etcd_server_leader_changes_seen_total"
	// fewElections is how many changes of the leader nobody needs to look at. More than that in each electionsIn are
	// too many.
	fewElections = 4
	electionsIn  = 15 * time.Minute
)

// checkElections finds leaders that change, and the reason if a member knows one.
func checkElections(c *Cluster) []Finding {
	members := c.answering()
	if h := HabitsOf(c.protocol()); len(members) == 0 || h.Rotates || h.Mines {
		return nil
	}
	most := slices.MaxFunc(members, func(a, b *Member) int {
		return cmp.Compare(a.value(elections),
			b.value(elections))
	})
	changes := most.value(elections)
	if changes <= fewElections || changes*float64(electionsIn) < fewElections*float64(most.Uptime) {
		return nil
	}
	var why []string
	for _, m := range members {
		if late := m.value("etcd_server_heartbeat_send_failures_total"); late > 0 {
			why = append(why, fmt.Sprintf("%s sent %.0f heartbeats late, for lack of CPU time", m.Name, late))
		}
		if lost := m.value("etcd_network_disconnected_peers_total"); lost > changes {
			why = append(why, fmt.Sprintf("%s lost %.0f connections to others", m.Name, lost))
		}
		if len(checkDisk(c, m)) > 0 {
			why = append(why, fmt.Sprintf("the disk of %s is slow", m.Name))
		}
	}
	if len(why) == 0 {
		why = []string{"the metrics show no cause: check the logs for restarts"}
	}
	return []Finding{finds(Warning, "elections", "Each leader change pauses writes briefly. With slow links, raise "+
		"--heartbeat-interval and --election-timeout.", "the leader changed %.0f times in %v; %s", changes,
		most.Uptime.Round(time.Second), strings.Join(why, "; "))}
}

// maxSkew is how far clocks may differ: leases and last-write-wins depend on them.
const maxSkew = 500 * time.Millisecond

func checkClocks(c *Cluster) []Finding {
	members := c.answering()
	if len(members) < 2 {
		return nil
	}
	byClock := func(a, b *Member) int { return cmp.Compare(a.Ahead, b.Ahead) }
	first, last := slices.MaxFunc(members, byClock), slices.MinFunc(members, byClock)
	differ := first.Ahead - last.Ahead
	if differ-first.Doubt-last.Doubt <= maxSkew {
		return nil
	}
	return []Finding{first.finds(Warning, "clocks", "Synchronize the clocks, with chrony for example.",
		"the clock of %s is %v ahead of that of %s", first.Name, differ.Round(time.Millisecond), last.Name)}
}

func checkVersions(c *Cluster) []Finding {
	versions := make(map[string][]string)
	for _, m := range c.answering() {
		m.each("etcd_server_version", func(labels map[string]string, is float64) {
			if v := labels["server_version"]; is > 0 {
				versions[v] = append(versions[v], m.Name)
			}
		})
	}
	if len(versions) < 2 {
		return nil
	}
	var parts []string
	for v, names := range versions {
		parts = append(parts, v+" at "+strings.Join(names, ", "))
	}
	slices.Sort(parts)
	return []Finding{finds(Advice, "versions",
		"Finish the upgrade: new features are enabled only once all members support them.",
		"members run different versions: %s", strings.Join(parts, "; "))}
}

// maxBackupAge is how old the last backup may be.
const maxBackupAge = 25 * time.Hour

func checkBackups(c *Cluster) []Finding {
	const (
		last = "althing_backup_last_success_timestamp_seconds"
		fix  = "Give all members --backup-url=URL, or schedule backups on one: --backup-dir=DIR --backup-interval=1h"
	)
	members := c.answering()
	var newest, now time.Time
	for _, m := range members {
		if m.value("althing_backups_total") > 0 && m.value(last) == 0 {
			return []Finding{m.finds(Warning, "backups", "Its log says why.", "%s cannot write its backups", m.Name)}
		}
		if m.backsUpContinuously() {
			return nil
		}
		if at := m.value(last); at > 0 && moment(at).After(newest) {
			newest, now = moment(at), m.now()
		}
	}
	switch age := now.Sub(newest).Round(time.Minute); {
	case len(members) == 0:
		return nil
	case newest.IsZero():
		return []Finding{finds(Advice, "backups", fix, "no member has written a backup since it was started")}
	case age > maxBackupAge:
		return []Finding{finds(Warning, "backups", fix, "the last backup is %v old", age)}
	}
	return nil
}

// checkLocks recommends fencing if clients use locks: a lock alone does not stop a client that was paused while its
// lease expired.
func checkLocks(c *Cluster) []Finding {
	taken := 0.0
	for _, m := range c.answering() {
		m.each("grpc_server_handled_total", func(labels map[string]string, v float64) {
			if labels["grpc_service"] == "v3lockpb.Lock" && labels["grpc_method"] == "Lock" &&
				labels["grpc_code"] == "OK" {
				taken += v
			}
		})
	}
	if taken == 0 {
		return nil
	}
	const fix = "Use the lock as a fencing token: write in transactions that compare the create revision of its key."
	return []Finding{finds(Advice, "locks", fix, "clients have taken %.0f locks. A client that is paused until its "+
		"lease expires does not notice the loss of its lock, and keeps writing", taken)}
}
