package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

var noon = time.Unix(1_800_000_000, 0)

// well is what a member of three says that has run for a day and has nothing to complain of.
const well = `etcd_server_id{server_id="%d"} 1
process_start_time_seconds 1799913600
etcd_server_has_leader 1
etcd_server_version{server_version="v1.0.0"} 1
etcd_server_leader_changes_seen_total 1
etcd_network_active_peers{Local="%[1]d",Remote="1"} 1
etcd_network_active_peers{Local="%[1]d",Remote="2"} 1
etcd_network_active_peers{Local="%[1]d",Remote="3"} 1
althing_backup_last_success_timestamp_seconds 1799999000
althing_disk_free_bytes 1e12
althing_disk_reserve_bytes 5e8
`

// of returns members that say this beside well: number 1, and so on.
func of(t *testing.T, beside ...string) *Cluster {
	t.Helper()
	c := &Cluster{Survives: func(_ string, n int) int { return (n - 1) / 2 }}
	for i, text := range beside {
		m := &Member{Name: fmt.Sprint("n", i+1), URL: "http://n", Protocol: "raft", Leader: "n1"}
		if text == "down" {
			m.Error = "connection refused"
		} else if err := m.learn(replaced(fmt.Sprintf(well, i+1), text), noon); err != nil {
			t.Fatal(err)
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// replaced puts lines into a text, in the place of those of the same metric.
func replaced(text, by string) string {
	for line := range strings.Lines(by) {
		name := line[:strings.LastIndex(strings.TrimSpace(line), " ")]
		for old := range strings.Lines(text) {
			if strings.HasPrefix(old, name+" ") {
				text = strings.Replace(text, old, "", 1)
			}
		}
	}
	return text + by
}

// TestExamine provokes each finding, and nothing else with it.
func TestExamine(t *testing.T) {
	slow := "# TYPE etcd_disk_wal_fsync_duration_seconds histogram\n"
	for _, b := range []string{`bucket{le="0.016"} 90`, `bucket{le="0.512"} 200`, `bucket{le="+Inf"} 200`,
		"count 200", "sum 30"} {
		slow += "etcd_disk_wal_fsync_duration_seconds_" + b + "\n"
	}
	const certificate = "althing_certificate_%s_timestamp_seconds{file=\"server.crt\"} %d\n"
	for _, c := range []struct {
		name   string
		beside []string
		want   string // severity, check, and a part of the text, with commas between findings
	}{
		{"a healthy group", []string{"", "", ""}, ""},
		{"one down of three", []string{"", "", "down"}, "critical no-spare-member if one more fails," +
			"warning member-down connection refused"},
		{"two down of three", []string{"", "down", "down"}, "critical majority-lost nothing can be written," +
			"warning member-down n2,warning member-down n3"},
		{"one member", []string{""}, "advice size only copy"},
		{"an even number", []string{"", "", "", ""}, "advice size 3 would tolerate as many"},
		{"no leader", []string{"", "", "etcd_server_has_leader 0\n"}, "critical no-leader n3 knows no leader"},
		{"a link cut one way", []string{"", "", `etcd_network_active_peers{Local="3",Remote="1"} 0` + "\n"},
			"warning one-way-link n3 does not reach n1, though n1 reaches n3"},
		{"the other way", []string{`etcd_network_active_peers{Local="1",Remote="3"} 0` + "\n", "", ""},
			"warning one-way-link n1 does not reach n3"},
		{"a link cut", []string{`etcd_network_active_peers{Local="1",Remote="3"} 0` + "\n", "",
			`etcd_network_active_peers{Local="3",Remote="1"} 0` + "\n"}, "warning no-link n1 and n3"},
		{"many elections", []string{"process_start_time_seconds 1799999400\netcd_server_leader_changes_seen_total 9\n" +
			"etcd_server_heartbeat_send_failures_total 7\n", "", ""},
			"warning elections 9 times in 10m0s; n1 sent 7 heartbeats late"},
		{"as many in a day", []string{"etcd_server_leader_changes_seen_total 9\n", "", ""}, ""},
		{"two versions", []string{"", "", "etcd_server_version{server_version=\"v1.0.0\"} 0\n" +
			"etcd_server_version{server_version=\"v1.1.0\"} 1\n"}, "advice versions v1.0.0 at n1, n2; v1.1.0 at n3"},
		{"old backups", []string{"althing_backup_last_success_timestamp_seconds 1799800000\n",
			"althing_backup_last_success_timestamp_seconds 0\n", "althing_backup_last_success_timestamp_seconds 0\n"},
			"warning backups 55h33m0s old"},
		{"backups that fail", []string{"", "", "althing_backups_total{result=\"failure\"} 2\n" +
			"althing_backup_last_success_timestamp_seconds 0\n"}, "warning backups n3 cannot write"},
		{"locks", []string{`grpc_server_handled_total{grpc_code="OK",grpc_method="Lock",grpc_service="v3lockpb.Lock"} 5
`, "", ""}, "advice locks 5 locks"},
		{"an alarm", []string{"", `etcd_debugging_server_alarms{server_id="2",alarm_type="NOSPACE"} 1` + "\n", ""},
			"critical alarm n2 has raised the alarm NOSPACE"},
		{"damage", []string{"althing_disk_damaged 1\n", "", ""}, "critical damage n1"},
		{"a range", []string{"althing_ranges_without_leader 2\n", "", ""}, "critical ranges 2 ranges have no leader"},
		{"a liar", []string{"althing_proven_liars 1\n", "", ""}, "critical liar n1 has equivocation evidence"},
		{"writes undone", []string{`althing_entries_undone_total{certainty="certain"} 3` + "\n", "", ""},
			"critical undone 3 acknowledged writes"},
		{"pruned blocks undone", []string{`althing_entries_undone_total{certainty="unlisted"} 1` + "\n", "", ""},
			"critical undone pruned blocks were rolled back at n1"},
		{"a full disk", []string{"althing_disk_free_bytes 1e8\n", "", ""}, "critical disk-full 95.4 MiB free"},
		{"a nearly full disk", []string{"althing_disk_free_bytes 1e9\n", "", ""}, "warning disk-full 954 MiB free"},
		{"the quota", []string{
			"etcd_mvcc_db_total_size_in_use_in_bytes 9\netcd_server_quota_backend_bytes 10\n", "", ""},
			"warning quota 9 bytes of a quota of 10 bytes"},
		{"old revisions", []string{"etcd_debugging_mvcc_current_revision 6e6\n", "", ""}, "advice revisions 6000000"},
		{"a slow disk", []string{"", slow, ""}, "warning disk-slow n2 is 512ms"},
		{"a follower behind", []string{`replication_lag_seconds{follower_id="n3"} 40` + "\n", "", ""},
			"warning lag n3 is 40s behind the leader"},
		{"too little CPU", []string{"etcd_server_heartbeat_send_failures_total 9999\n", "", ""}, "warning overload n1"},
		{"many files", []string{"os_fd_used 900\nos_fd_limit 1000\n", "", ""}, "warning files 900"},
		{"a certificate that expires", []string{fmt.Sprintf(certificate, "renewal", noon.Unix()-9) +
			fmt.Sprintf(certificate, "expiry", noon.Unix()+9999), "", ""}, "warning certificate at n1 expires on"},
		{"a certificate that expired", []string{fmt.Sprintf(certificate, "renewal", noon.Unix()-99) +
			fmt.Sprintf(certificate, "expiry", noon.Unix()-9), "", ""}, "critical certificate expired on 2027-01-15"},
		{"hints", []string{"althing_objects_hints 20000\n", "", ""}, "advice hints n1 holds 20000 hints"},
	} {
		all := Examine(of(t, c.beside...))
		var want []string
		if c.want != "" {
			want = strings.Split(c.want, ",")
		}
		if strings.Contains(c.want, ", ") { // a comma of the text
			want = []string{c.want}
		}
		ok := len(all) == len(want)
		for i := 0; ok && i < len(all); i++ {
			words := strings.SplitN(want[i], " ", 3)
			f := all[i]
			ok = string(f.Severity) == words[0] && f.Check == words[1] && strings.Contains(f.Text, words[2]) &&
				f.Fix != ""
		}
		if !ok {
			t.Errorf("%s: %+v, want %q", c.name, all, c.want)
		}
	}
}

// TestClocks: they are compared with one another, and not with the clock of whoever asks.
func TestClocks(t *testing.T) {
	c := of(t, "", "", "")
	for _, m := range c.Members {
		m.Ahead, m.Doubt = time.Hour, 10*time.Millisecond
	}
	if all := Examine(c); len(all) > 0 {
		t.Errorf("clocks that agree: %+v", all)
	}
	c.Members[1].Ahead -= 515 * time.Millisecond
	if all := Examine(c); len(all) > 0 {
		t.Errorf("clocks that may agree: %+v", all)
	}
	c.Members[1].Ahead -= time.Second
	if all := Examine(c); len(all) != 1 || all[0].Check != "clocks" {
		t.Errorf("clocks that differ: %+v", all)
	}
}

// TestAsk asks members of this release and an earlier one, another program, one that is down and one that never was up.
func TestAsk(t *testing.T) {
	serve := func(why, metrics string) string {
		mux := http.NewServeMux()
		answer := func(text string) http.HandlerFunc {
			return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) }
		}
		mux.HandleFunc(whyPath, answer(why))
		mux.HandleFunc(metricsPath, answer(metrics))
		s := httptest.NewServer(mux)
		t.Cleanup(s.Close)
		return s.URL
	}
	gone := httptest.NewServer(nil)
	gone.Close()
	other := serve("<html>", "")
	n2 := serve(`{"member":"n2","protocol":"raft","applied":7}`, fmt.Sprintf(well, 2))
	n1 := serve(fmt.Sprintf(`{"member":"n1","time":%q,"members":[{"member":"n1","clientURLs":["http://10.0.0.1"]},
		{"member":"n2","clientURLs":[%q]},{"member":"n3","clientURLs":[%q]},{"member":"n4"}]}`,
		time.Now().Add(time.Hour).Format(time.RFC3339Nano), n2, gone.URL), fmt.Sprintf(well, 1))
	all := Ask(t.Context(), http.DefaultClient, []string{n1, n1, gone.URL, other})
	var got []string
	for _, m := range all {
		got = append(got, m.Name+" "+m.ID)
	}
	if want := []string{other + " ", "n1 1", "n2 2", "n3 ", "n4 "}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%q, want %q", got, want)
	}
	if a := all[1].Ahead.Round(time.Minute); a != time.Hour {
		t.Errorf("the clock of n1 is %v ahead", a)
	}
	if a := all[2]; a.Ahead.Abs() > a.Doubt+time.Second || a.Doubt < time.Second/2 || a.Applied != 7 {
		t.Errorf("n2: %+v", a)
	}
	for i, want := range map[int]string{0: "not an Althing member", 3: "refused", 4: "never started"} {
		if !strings.Contains(all[i].Error, want) {
			t.Errorf("%s: %q, want %q", all[i].Name, all[i].Error, want)
		}
	}
}

// What is the rule with a protocol is no finding, and no fix is one that the protocol refuses.
func TestHabits(t *testing.T) {
	const changes = "etcd_server_leader_changes_seen_total 9000\n"
	for _, c := range []struct {
		protocol    string
		beside      []string
		want, never string
	}{
		{"raft", []string{changes, "", ""}, "elections", "new cluster"},
		{"tendermint", []string{changes, "", ""}, "[]", "elections"},
		{"pnyx", []string{changes, "", "down"}, "tx change replace", "member replace"},
		{"nakamoto", []string{"", "", "down", "down", "down"}, "no-spare-member", "majority-lost"},
		{"nakamoto", []string{""}, "althing restore", "member add"},
		{"chain", []string{"", "", "down"}, "etcdctl snapshot save", "member replace"},
		{"pbft", []string{"", "", "", "down"}, "--operator-key", "new cluster"},
		{"vr", []string{"", "down", "down"}, "althing restore", "--force-new-cluster"},
		{"raft", []string{"", "down", "down"}, "--force-new-cluster", "member replace"},
		{"raft", []string{"althing_ranges 4\n", "down", "down"}, "lacks a replica of some", "member replace"},
		{"dynamo", []string{"", "", "etcd_server_has_leader 0\n"}, "only replicas", "accepts no writes"},
		{"dynamo", slices.Repeat([]string{"althing_backup_last_success_timestamp_seconds 0\n"}, 3), "--backup-dir",
			"none of the store's data"},
	} {
		cluster := of(t, c.beside...)
		cluster.Members[0].Protocol = c.protocol
		if got := fmt.Sprint(Examine(cluster)); !strings.Contains(got, c.want) || strings.Contains(got, c.never) {
			t.Errorf("%s: %s", c.protocol, got)
		}
	}
}

// TestRunningMemberIsNotReplaced: an error that only a running member can cause gets no advice for a lost one.
func TestRunningMemberIsNotReplaced(t *testing.T) {
	for cause, want := range map[string]string{"remote error: tls: certificate required": "--cert",
		"read: connection reset by peer": "file descriptors"} {
		c := of(t, "", "", "down")
		c.Members[2].Error = cause
		if got := fmt.Sprint(Examine(c)); !strings.Contains(got, want) || strings.Contains(got, "member replace") {
			t.Errorf("%s: %s", cause, got)
		}
	}
}
