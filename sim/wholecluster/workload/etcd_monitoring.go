package workload

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/dashboard"
	"althing/server/doctor"
	"althing/server/etcd"
	"althing/server/member"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Monitoring polls the members as Prometheus, a load balancer, the dashboard and althing doctor do. Their answers
// must be consistent, must never report the alarm CORRUPT, and must report no failure after the faults.
type Monitoring struct {
	cluster *rig.Cluster
	period  time.Duration
}

// NewMonitoring returns the workload. It sends about one query in three periods.
func NewMonitoring(c *rig.Cluster, period time.Duration) *Monitoring { return &Monitoring{c, period} }

// queries return nil if a machine, and the cluster as that sees it, are healthy.
func (w *Monitoring) queries() []func(context.Context, *rig.Machine) error {
	return []func(context.Context, *rig.Machine) error{w.health, w.why, w.status, w.dashboard, w.doctor}
}

// Run implements rig.Workload.
func (w *Monitoring) Run(ctx context.Context) {
	clients(ctx, w.cluster, "monitoring", 1, 3*w.period, func(ctx context.Context, _ int, r *rng.Source) {
		m := w.cluster.Pick(r)
		if err := rng.Pick(r, w.queries())(ctx, m); errors.Is(err, errWrongAnswer) {
			w.cluster.Failf("monitoring of %s: %v", m, err)
		}
	})
}

// Check implements rig.Workload.
func (w *Monitoring) Check(ctx context.Context) error {
	r := w.cluster.Random("last monitoring")
	for _, query := range w.queries() {
		m := w.cluster.Pick(r)
		if err := w.cluster.Retry(ctx, func(ctx context.Context) error {
			err := query(ctx, m)
			if errors.Is(err, errWrongAnswer) {
				w.cluster.Failf("monitoring of %s: %v", m, err)
			}
			return err
		}); err != nil {
			return fmt.Errorf("%s still reports a failure: %w", m, err)
		}
	}
	return nil
}

func (w *Monitoring) health(ctx context.Context, m *rig.Machine) error {
	for _, route := range [][2]string{
		{"/livez?verbose", "[+]serializable_read ok"}, {"/version", `"etcdserver":"3.`}, {"/debug/vars", `"memstats"`},
		{dashboard.Path + "about", m.Name}, {"/readyz/data_corruption", "ok"}, {"/health", `"health":"true"`},
	} {
		body, err := w.cluster.Get(ctx, m.MetricsURL()+route[0])
		if strings.Contains(string(body), "CORRUPT") || err == nil && !strings.Contains(string(body), route[1]) {
			return wrongAnswer("%s answers %q, expected %s", route[0], body, route[1])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *Monitoring) why(ctx context.Context, m *rig.Machine) error {
	said, err := member.AskWhy(ctx, w.cluster.HTTP(), m.ClientURL())
	if err != nil {
		return err
	}
	if said.Member != m.Name || said.Protocol != w.cluster.Protocol.Name || said.Waits && said.Text == "" {
		return wrongAnswer("%s answers %+v", member.WhyPath, said)
	}
	return nil
}

// status also checks that a member which has served a revision reports no earlier one.
func (w *Monitoring) status(ctx context.Context, m *rig.Machine) error {
	client, err := w.cluster.EtcdAt(m.ClientURL())
	if err != nil {
		return err
	}
	running := m.Member()
	read, err := client.Get(ctx, "health")
	if err != nil {
		return err
	}
	status, err := client.Status(ctx, m.ClientURL())
	if err != nil {
		return err
	}
	// A member that finds its store damaged restarts within its process, and says so while it has an empty store.
	restarted := running != m.Member() ||
		slices.ContainsFunc(status.Errors, func(e string) bool { return strings.HasPrefix(e, etcd.RepairPrefix) })
	if status.Header.MemberId != read.Header.MemberId || status.DbSizeInUse > status.DbSizeQuota ||
		status.Header.Revision < read.Header.Revision && !restarted {
		return wrongAnswer("the status is %v after a read with %v", status, read.Header)
	}
	alarms, err := client.AlarmList(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(alarms.Alarms, func(a *pb.AlarmMember) bool { return a.Alarm == pb.AlarmType_CORRUPT }) {
		return wrongAnswer("the alarms are %v", alarms.Alarms)
	}
	if len(alarms.Alarms) > 0 {
		return fmt.Errorf("the alarms are %v", alarms.Alarms)
	}
	return nil
}

// dashboard follows the events of the dashboard, until they have the doctor's findings.
func (w *Monitoring) dashboard(ctx context.Context, m *rig.Machine) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.ClientURL()+dashboard.Path+"events", nil)
	if err != nil {
		return err
	}
	response, err := w.cluster.HTTP().Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	lines := bufio.NewReader(response.Body)
	for previous := ""; ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return fmt.Errorf("read the dashboard (%s): %w", response.Status, err)
		}
		var state dashboard.State
		if previous == "event: state\n" {
			if json.Unmarshal([]byte(strings.TrimPrefix(line, "data: ")), &state) != nil || state.Summary == "" {
				return wrongAnswer("the dashboard sends %q", line)
			}
		}
		if previous = line; state.Findings == nil {
			continue
		}
		if state.Level == "bad" {
			return fmt.Errorf("the dashboard says: %s", state.Summary)
		}
		return judgeFindings(state.Findings)
	}
}

// doctor also parses the metrics of all members.
func (w *Monitoring) doctor(ctx context.Context, m *rig.Machine) error {
	members := doctor.Ask(ctx, w.cluster.HTTP(), []string{m.ClientURL()})
	for _, said := range members {
		if strings.HasPrefix(said.Error, "read its metrics") {
			return wrongAnswer("%s: %s", said.Name, said.Error)
		}
	}
	findings := doctor.Examine(&doctor.Cluster{Members: members,
		Survives: func(_ string, n int) int { return dashboard.Survives(w.cluster.Protocol.Facts, n) }})
	err := judgeFindings(findings)
	if err != nil {
		w.cluster.Reach("doctor: failure diagnosed")
	}
	return err
}

// presentFaults are the doctor's checks that find nothing in a cluster that has recovered.
var presentFaults = []string{"alarm", "damage", "majority-lost", "member-down", "no-leader", "no-link"}

// judgeFindings returns an error for a finding that only a present fault explains.
func judgeFindings(findings []doctor.Finding) (err error) {
	for _, f := range findings {
		switch {
		case f.Text == "" || f.Fix == "":
			return wrongAnswer("the doctor finds %+v", f)
		case slices.Contains(presentFaults, f.Check):
			err = fmt.Errorf("the doctor finds %+v", f)
		}
	}
	return err
}
