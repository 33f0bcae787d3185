package dashboard

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"althing/server/telemetry"
)

// TestPartitions has members that all answer the page, but not all each other.
func TestPartitions(t *testing.T) {
	for _, c := range []struct {
		protocol string
		members  string // of n1, n2, …: the leader that each names, and how many members it does not reach
		level    string
		want     string
	}{
		{"raft", "n1:0 n1:0 n1:0", "good", "All 3 members answer"},
		{"raft", "n1:1 n1:1 :2", "warn", "n3 is partitioned from the majority. n1 leads a quorum."},
		{"raft", "n1:2 n2:1 n2:1", "warn", "n1 is partitioned from the majority. n2 leads a quorum."},
		{"raft", "n1:2 n1:2 n1:2 :3 :3", "warn", "n4 and n5 are partitioned"},
		{"raft", "n1:0 n1:1 n1:1", "warn", "n2 and n3 have no connection to a member that is up"},
		{"raft", "n1:0 n1:0 :0", "warn", "n3 does not follow the leader"}, // its packets are dropped silently
		{"pbft", "n1:1 n1:1 n1:1 n1:3", "warn", "n4 is partitioned"},
		{"pbft", "n1:2 n1:2 n1:2 n1:2", "bad", "No leader has a quorum (3 of 4 members)"},
		{"pbft", "n1:2 n1:2 n1:2 n1:2 n1:4 n1:4", "warn", "n5 and n6 are partitioned"},
		{"hotstuff", "n1:0 n2:0 n2:0 n3:0", "good", "All 4 members answer"},
		{"hotstuff", "n1:1 n2:1 n2:1 n4:3", "warn", "n4 is partitioned"},
		{"dynamo", "n1:1 n1:1 :2", "warn", "n3 is partitioned"},
		{"nakamoto", "n1:2 n1:2 n1:2 n4:3 n4:3", "warn", "n4 and n5 are partitioned"},
	} {
		var all []Answer
		for i, m := range strings.Fields(c.members) {
			leader, unreached, _ := strings.Cut(m, ":")
			r := &Report{Protocol: c.protocol, Leader: leader}
			r.Unreached, _ = strconv.Atoi(unreached)
			all = append(all, Answer{Name: fmt.Sprint("n", i+1), Report: r})
		}
		s := New(Options{Survives: majority, Stores: c.protocol == "dynamo"}).state(all)
		if s.Level != c.level || !strings.Contains(s.Summary, c.want) {
			t.Errorf("%s %s: %s: %q, want %s: %q", c.protocol, c.members, s.Level, s.Summary, c.level, c.want)
		}
		if name, _, one := strings.Cut(c.want, " is partitioned"); one {
			for _, m := range s.Members {
				if m.Partitioned != (m.Name == name) || s.Leader == name {
					t.Errorf("%s %s: %s is partitioned: %v; %s leads", c.protocol, c.members, m.Name,
						m.Partitioned, s.Leader)
				}
			}
		}
	}
}

// TestLagAndAlarms checks that neither leaves the page green.
func TestLagAndAlarms(t *testing.T) {
	all := answers("n1", "n1", "n2", "n3")
	all[0].Behind = map[string]telemetry.Lag{"n2": {Entries: 900, Seconds: 30}, "n3": {Entries: 2, Seconds: 0.1}}
	all[2].Alarms = []string{"NOSPACE"}
	level, text := New(Options{Survives: majority}).summary(all)
	if level != "warn" || !strings.HasPrefix(text, "n2 is more than 10 s behind the leader. n3 has an alarm.") {
		t.Errorf("%s: %s", level, text)
	}
}
