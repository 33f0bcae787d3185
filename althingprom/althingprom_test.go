package althingprom

import (
	"io"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/prometheus/common/expfmt"

	"althing"
	"althing/althingtest"
)

type echo struct{}

func (echo) Apply(cmd []byte) []byte  { return cmd }
func (echo) Snapshot(io.Writer) error { return nil }
func (echo) Restore(io.Reader) error  { return nil }

func TestCollector(t *testing.T) {
	metrics, registry := New(), prometheus.NewPedanticRegistry()
	registry.MustRegister(metrics)
	if families, err := registry.Gather(); err != nil || len(families) > 0 {
		t.Errorf("without a replica: %v, %v", families, err)
	}
	c := althingtest.StartCluster(t, althingtest.ClusterConfig[echo]{New: func() echo { return echo{} }, Members: 1,
		Configure: func(c *althing.Config) { c.Metrics = metrics }})
	r := c.Replica(c.Leader())
	for _, cmd := range []string{"first", "another"} {
		if _, err := r.Do(t.Context(), []byte(cmd), althing.WithKey("k")); (err == nil) != (cmd == "first") {
			t.Fatal(cmd, err)
		}
	}
	if err := r.Read(t.Context(), func() {}); err != nil { // The status follows each batch of commands.
		t.Fatal(err)
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		`request_duration_seconds_count{code="OK",op="do"} 1`, "is_leader 1", "members 1", "repairs_total 0",
		`request_duration_seconds_count{code="DUPLICATE_REQUEST",op="do"} 1`, "keys 1",
	} {
		if !strings.Contains(text.String(), prefix+want+"\n") {
			t.Errorf("the metrics lack %s:\n%s", want, &text)
		}
	}
	if problems, err := promlint.NewWithMetricFamilies(families).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("%v, %v", problems, err)
	}
}
