package e2e

import (
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

var exampleRuns = flag.Int("examples", 0, "run every example of \"althing test\" so many times")

func example(name string) string {
	return string(sure(exec.Command(sure(binary()), "test", "--example", name).Output()))
}

// examples has the table of docs/testing/cluster-tests.md. The first two are short, and run in CI.
var examples = []struct {
	name, set string
	code      int
	summary   string
}{
	{"postgres", "", 1, "is not serializable"},
	{"redis-sentinel", "", 1, "acknowledged writes were lost"},
	{"postgres", "isolation=serializable", 0, "is serializable"},
	{"patroni", "", 1, "acknowledged writes were lost"},
	{"patroni", "synchronous=true", 0, "None of"},
	{"etcd", "", 0, "is linearizable"},
	{"etcd", "reads=serializable", 1, "reads were stale"},
	{"zookeeper", "", 1, "reads were stale"},
	{"althing", "", 0, "is linearizable"},
	{"althing-ranges", "", 0, "is strict-serializable"},
	{"althing-bft", "", 0, "is linearizable"},
	{"althing-dynamo", "", 0, "None of"},
}

func TestProgramExamples(t *testing.T) {
	needs(t, "redis-server", "psql")
	t.Parallel()
	for i, e := range examples {
		for run := range max(*exampleRuns, 1) {
			if *exampleRuns == 0 && i >= 2 {
				return
			}
			t.Run(fmt.Sprint(e.name, ",", e.set, ",", run+1), func(t *testing.T) {
				t.Parallel()
				var flags []string
				if e.set != "" {
					flags = []string{"--set", e.set}
				}
				got := newTestRun(t, example(e.name), false, flags...).expect(e.code)
				if t.Log(got.Summary); !strings.Contains(got.Summary, e.summary) || len(got.Faults) == 0 {
					t.Errorf("got %+v, want %q", got, e.summary)
				}
			})
		}
	}
}

// calm returns an example that is short, and has no faults.
func calm(name string) string {
	file, _, _ := strings.Cut(example(name), "\nduration:")
	return file + "\nduration: 1s\nsettle: 1ms\n"
}

// TestProgramClients runs each workload with each built-in client.
func TestProgramClients(t *testing.T) {
	needs(t, "redis-server", "psql")
	t.Parallel()
	for name, file := range map[string]string{
		"etcd":     strings.Replace(calm("althing"), "count: 3", "count: 1", 1),
		"postgres": strings.Replace(calm("postgres"), "isolation: read-committed", "isolation: serializable", 1),
		"redis": `{nodes: {run: "redis-server --protected-mode no", ready: {port: 6379}}, client: {type: redis},
			duration: 1s, settle: 1ms}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, workload := range []string{"register", "set", "counter", "list-append", "bank", "lock"} {
				// On a busy machine, one second may bring too few operations for a verdict.
				for seconds := 1; ; seconds *= 4 {
					r := newTestRun(t, file, false, "--workload", workload, "--rate=500", fmt.Sprintf("--duration=%ds",
						seconds))
					if _ = r.cmd.Wait(); r.cmd.ProcessState.ExitCode() != 3 || seconds > 4 {
						r.expect(0)
						break
					}
				}
			}
		})
	}
}

// PostgreSQL reports a commit as successful if its wait for a synchronous standby is cancelled. Here there is no
// standby, and every wait is cancelled.
func TestProgramCancelledCommitIsUnknown(t *testing.T) {
	needs(t, "psql")
	t.Parallel()
	const cancel = `-c synchronous_standby_names=absent &
      export PGHOST=localhost PGUSER=postgres PGOPTIONS='-c synchronous_commit=local'
      until psql -c "CREATE TABLE althing_test (key text PRIMARY KEY, value text)"; do sleep 0.1; done
      while sleep 0.05; do
        echo "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep';"
      done | psql > /dev/null`
	file := strings.NewReplacer("-c deadlock_timeout=50ms", cancel, "type: postgres", "type: postgres\n  timeout: 1m",
		"{port: 5432}", `{command: "psql -h localhost -U postgres -c 'TABLE althing_test'"}`,
	).Replace(calm("postgres"))
	r := newTestRun(t, file, false, "--workload=set")
	if got := r.expect(3); got.Operations.Writes > 0 || got.Operations.Unknown == 0 ||
		!strings.Contains(r.out.String(), "canceling wait for synchronous replication") {
		t.Errorf("got %s", &r.out)
	}
}
