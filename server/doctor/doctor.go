// Package doctor diagnoses present and imminent problems of a cluster from its members' status and metrics.
//
// Ask collects those over HTTP, and Examine runs the checks. Each finding has its evidence and a remedy. Where an
// alert rule in monitoring/ covers the same problem, the check uses the same threshold.
package doctor

import (
	"cmp"
	"slices"
)

// A Severity says how urgent a finding is.
type Severity string

const (
	Critical Severity = "critical" // clients notice already, or with the next failure
	Warning  Severity = "warning"  // soon they will
	Advice   Severity = "advice"   // nothing is wrong, and something could be better
)

// A Finding is one thing that is wrong.
type Finding struct {
	Severity Severity `json:"severity"`
	Check    string   `json:"check"`            // a stable identifier, for scripts
	Member   string   `json:"member,omitempty"` // that it is about; none: the cluster
	Text     string   `json:"text"`             // what was found, with its evidence
	Fix      string   `json:"fix"`              // what to do
}

// A Cluster holds the reports of all members.
type Cluster struct {
	Members []*Member
	// Survives returns how many failures a protocol tolerates with that many members.
	Survives func(protocol string, members int) int
}

// Examine returns what is wrong, the worst first.
func Examine(c *Cluster) (all []Finding) {
	for _, check := range []func(*Cluster) []Finding{
		checkSize, checkLeader, checkLinks, checkElections, checkClocks, checkVersions, checkBackups, checkLocks,
		checkClusterVersion, checkZones, checkContinuousBackup,
	} {
		all = append(all, check(c)...)
	}
	for _, m := range c.answering() {
		for _, check := range []func(*Cluster, *Member) []Finding{
			checkAlarms, checkDamage, checkSpace, checkDisk, checkLag, checkLoad, checkCertificates, checkStore,
			checkRanges, checkTimestamps, checkDrained, checkLostWrites, checkStalls, checkStranded,
		} {
			all = append(all, check(c, m)...)
		}
	}
	order := []Severity{Critical, Warning, Advice}
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	return all
}

func (c *Cluster) answering() (all []*Member) {
	for _, m := range c.Members {
		if m.Error == "" {
			all = append(all, m)
		}
	}
	return all
}

// voters returns the members that vote. One that does not answer is taken for a voter.
func (c *Cluster) voters() (all []*Member) {
	for _, m := range c.Members {
		if m.Error != "" || m.value("etcd_server_is_learner") == 0 {
			all = append(all, m)
		}
	}
	return all
}

// protocol returns that of the members.
func (c *Cluster) protocol() string {
	for _, m := range c.answering() {
		return m.Protocol
	}
	return ""
}
