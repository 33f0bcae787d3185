package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/freeport"
)

const monitoring = "../../monitoring" // what an operator gives to Prometheus and Grafana

// debianPrometheus returns a program of Debian's package prometheus, installed or unpacked by make.
func debianPrometheus(t *testing.T, program string) string {
	t.Helper()
	for _, dir := range []string{"", "../../bin/prometheus/usr/bin/"} {
		if path, err := exec.LookPath(dir + program); err == nil {
			path, err = filepath.Abs(path)
			if err != nil {
				t.Fatal(err)
			}
			return path
		}
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("this test needs %s: make prometheus", program)
	}
	t.Skipf("this test needs %s: make prometheus", program)
	return ""
}

// TestAlertRules runs the rules against series of hours, in the time of Prometheus' own tool.
func TestAlertRules(t *testing.T) {
	cmd := exec.Command(debianPrometheus(t, "promtool"), "test", "rules", "alerts_test.yml")
	cmd.Dir = monitoring
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// A scraper is a Prometheus that watches a cluster, with our rules. An alert does not wait there.
type scraper struct {
	t   *testing.T
	url string
}

func (c *cluster) scrape(rules string) *scraper {
	t := c.t
	t.Helper()
	path, dir := debianPrometheus(t, "prometheus"), t.TempDir()
	var targets []string
	for i := range c.members {
		targets = append(targets, strings.TrimPrefix(c.metrics(i), "http://"))
	}
	config := fmt.Sprintf(`
global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
rule_files: [rules.yml]
scrape_configs: [{job_name: althing, static_configs: [{targets: ["%s"]}]}]
`, strings.Join(targets, `", "`))
	impatient := regexp.MustCompile(`(?m)^( +)for: .*$`).ReplaceAllString(rules, "${1}for: 0s")
	for name, text := range map[string]string{"prometheus.yml": config, "rules.yml": impatient} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	address := fmt.Sprintf("127.0.0.1:%d", freeport.Block(t, 1))
	run(t, path, "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address)
	return &scraper{t, "http://" + address}
}

// finds reports whether an expression has a result now.
func (s *scraper) finds(expr string) bool {
	s.t.Helper()
	r, err := http.Get(s.url + "/api/v1/query?" + url.Values{"query": {expr}}.Encode())
	if err != nil {
		return false // it starts
	}
	defer r.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []any }
	}
	if err := json.NewDecoder(r.Body).Decode(&answer); r.StatusCode == http.StatusServiceUnavailable {
		return false // it starts
	} else if err != nil || answer.Error != "" {
		s.t.Fatalf("%s: %v, %s", expr, err, answer.Error)
	}
	return len(answer.Data.Result) > 0
}

// until waits until all expressions have a result, and calls busy meanwhile.
func (s *scraper) until(exprs []string, busy func()) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); len(exprs) > 0; time.Sleep(50 * time.Millisecond) {
		if busy(); s.finds(exprs[0]) {
			exprs = exprs[1:]
		} else if time.Now().After(deadline) {
			s.t.Fatalf("Prometheus finds nothing for %s", exprs[0])
		}
	}
}

// dashboard returns the expressions of all panels, as Grafana would ask.
func dashboard(t *testing.T) (exprs []string) {
	t.Helper()
	b, err := os.ReadFile(monitoring + "/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var d struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	asked := strings.NewReplacer("$cluster", "althing", "$__rate_interval", "15s")
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			exprs = append(exprs, asked.Replace(target.Expr))
		}
	}
	return exprs
}

// needCertificates are series of members that have certificates: server/member tests them.
const needCertificates = "althing_certificate_"

// TestMonitoring: a real Prometheus finds the series of each panel of the dashboard and of each alert rule, and an
// alert is there when a member stops, and gone when it is back.
func TestMonitoring(t *testing.T) {
	b, err := os.ReadFile(monitoring + "/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	rules := string(b)
	debianPrometheus(t, "prometheus")                                       // before anything is started
	c := newCluster(t, 3, "--protocol=dynamo", "--backup-url="+t.TempDir()) // It has all metrics.
	s, cl := c.scrape(rules), c.client()
	c.leader(cl)

	exprs := dashboard(t)
	for _, series := range regexp.MustCompile(`\w+\{job=[^}]*\}`).FindAllString(rules, -1) {
		if !strings.HasPrefix(series, needCertificates) {
			exprs = append(exprs, series)
		}
	}
	if len(exprs) < 50 {
		t.Fatalf("only %d expressions were found in the files", len(exprs))
	}
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: 1}
	if _, err := pb.NewMaintenanceClient(cl.ActiveConnection()).Alarm(t.Context(), alarm); err != nil {
		t.Fatal(err)
	}
	watched := cl.Watch(t.Context(), "k")
	s.until(append(exprs, `ALERTS{alertname="AlthingAlarmRaised",alertstate="firing"}`), func() {
		if _, err := cl.Get(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		if _, err := cl.Put(t.Context(), "k", "v"); err == nil {
			t.Fatal("a put succeeded in spite of the alarm")
		}
	})
	if _, err := cl.AlarmDisarm(t.Context(), new(clientv3.AlarmMember)); err != nil {
		t.Fatal(err)
	}
	if _, err := cl.Put(t.Context(), "k", "v"); err != nil {
		t.Fatal(err)
	}
	<-watched

	idle := func() {}
	down := fmt.Sprintf(`ALERTS{alertname="AlthingMemberDown",instance="%s",alertstate="firing"}`,
		strings.TrimPrefix(c.metrics(2), "http://"))
	spare := `ALERTS{alertname="AlthingNoSpareMember",alertstate="firing"}`
	s.until([]string{`absent(ALERTS{alertname="AlthingAlarmRaised"})`, "absent(" + down + ")"}, idle)
	c.members[2].kill()
	s.until([]string{down, spare}, idle)
	c.start(2)
	s.until([]string{"absent(" + down + ")", "absent(" + spare + ")"}, idle)
}
