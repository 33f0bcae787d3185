// Package metricstest keeps docs/reference/metrics.md in step with the metrics that the code registers. Each package
// that defines metrics checks one section of the page.
package metricstest

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// The tests run in the directories of packages directly below server/.
const pageFile = "../../docs/reference/metrics.md"

// The packages rewrite one file, so -p 1 keeps their tests from running at the same time.
const updateCommand = "go test -p 1 ./server/telemetry ./server/objects ./server/oraclenode -run MetricsPage -update"

var update = flag.Bool("update", false, "rewrite the tables of docs/reference/metrics.md")

// A Registry is the part of a prometheus.Registry that the page is generated from.
type Registry interface {
	prometheus.Gatherer
	Describe(chan<- *prometheus.Desc)
}

// CheckSection fails the test unless the table in the page's section with that heading lists the metrics of r whose
// names satisfy include. With -update, it rewrites the table instead. Only a series reveals the type of a metric, so
// the caller must have created one for every metric.
func CheckSection(t *testing.T, heading string, r Registry, include func(name string) bool) {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, desc := range withoutSeries(r, families) {
		t.Errorf("create a series of this metric, so that the page can list it: %s", desc)
	}
	page, err := os.ReadFile(pageFile)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(page), "\n## "+heading+"\n")
	intro, rest, hasTable := strings.Cut(rest, tableHead)
	if !ok || !hasTable {
		t.Fatalf("%s has no section %q with a table", pageFile, heading)
	}
	for strings.HasPrefix(rest, "|") {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	want := before + "\n## " + heading + "\n" + intro + tableHead + rows(families, include) + rest
	switch {
	case want == string(page):
	case !*update:
		t.Errorf("section %q of %s is outdated: run %s", heading, pageFile, updateCommand)
	default:
		if err := os.WriteFile(pageFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

const tableHead = "| metric | type | labels | description |\n|---|---|---|---|\n"

func rows(families []*dto.MetricFamily, include func(string) bool) string {
	var b strings.Builder
	for _, f := range families {
		if !include(f.GetName()) || standard(f.GetName()) {
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, "`"+l.GetName()+"`")
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.GetName(), strings.ToLower(f.GetType().String()),
			strings.Join(labels, ", "), f.GetHelp())
	}
	return b.String()
}

// standard reports whether a metric describes the runtime or the process. The set of those depends on the Go release
// and the operating system, so the page only names their prefixes.
func standard(name string) bool {
	prefix, _, _ := strings.Cut(name, "_")
	return prefix == "go" || prefix == "process" || prefix == "promhttp" || prefix == "os"
}

// withoutSeries returns the descriptors of the registered metrics that are missing from families.
func withoutSeries(r Registry, families []*dto.MetricFamily) (missing []*prometheus.Desc) {
	gathered := make(map[string]bool)
	for _, f := range families {
		gathered[f.GetName()] = true
	}
	descs := make(chan *prometheus.Desc)
	go func() {
		r.Describe(descs)
		close(descs)
	}()
	for d := range descs {
		// A Desc reveals its name only as the first quoted part of its string.
		_, quoted, _ := strings.Cut(d.String(), `"`)
		if name, _, _ := strings.Cut(quoted, `"`); !gathered[name] && !standard(name) {
			missing = append(missing, d)
		}
	}
	return missing
}
