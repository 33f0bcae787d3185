package clustertest

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/report"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/clustertest/workload"
	"althing/history"
	"althing/history/format"
	"althing/history/judge"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// simulate runs all phases of a test on a store with a bug, in virtual time.
func simulate(t *testing.T, workloadType, bug string) (run *report.Run) {
	test, err := testfile.Remote(testfile.Client{Type: testfile.Etcd}, 2,
		testfile.Overrides{Workload: workloadType, Duration: 30 * time.Second, Rate: 50, Seed: 1})
	must(t, err)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s, err := newSession(test, dir, io.Discard)
		must(t, err)
		var configs []*client.Config
		for i := range *test.Client.Count {
			nodes := []client.Node{{Name: "a"}, {Name: "b"}, {Name: "a"}}[i%2:][:2]
			configs = append(configs, &client.Config{Client: test.Client, Nodes: nodes})
		}
		s.clients = workload.New(test, configs, newStore(workloadType, bug).open, s.recorder)
		must(t, s.clients.Prepare(t.Context(), time.Minute, func() error { return nil }, s.printf))
		must(t, s.work(t.Context(), func(context.Context) []nemesis.Injection {
			return []nemesis.Injection{{Type: testfile.Partition, Start: 9900 * time.Millisecond,
				End: 20 * time.Second}}
		}))
		must(t, s.finish(t.Context(), func(int) bool { return false }))
		run, err = s.close()
		must(t, err)
	})
	return run
}

// Every workload passes a correct store whose replies get lost, and convicts one that rolls back. Both files of the
// history give the same verdict.
func TestWorkloads(t *testing.T) {
	for _, w := range testfile.Workloads {
		for bug, want := range map[string]string{"": report.Holds, "rollback": report.Violated} {
			if w == testfile.Bank && bug != "" { // Transfers of unknown outcome can explain any balances.
				continue
			}
			run := simulate(t, w, bug)
			r := report.Evaluate(run, time.Minute)
			if r.Verdict != want || r.Operations.Unknown == 0 {
				t.Errorf("%s with the bug %q: %s: %s %+v", w, bug, r.Verdict, r.Summary, r.Operations)
			}
			edn, err := os.Open(filepath.Join(run.Dir, workload.EDNFile))
			must(t, err)
			j := judge.New(r.Model)
			must(t, format.Read(edn, format.Auto, j.Add))
			edn.Close()
			v := j.Judge(r.Checks[0].Guarantee, time.Minute)
			if (v.Verdict == history.OK) != (r.Checks[0].Verdict == report.Holds) {
				t.Errorf("%s with the bug %q: EDN gives %v, and JSON %+v", w, bug, v.Verdict, r.Checks[0])
			}
			must(t, r.WritePage())
			if page, _ := os.ReadFile(r.Report); strings.Contains(string(page),
				"<iframe") != (want == report.Violated) {
				t.Errorf("%s with the bug %q: the page does not match the verdict", w, bug)
			}
		}
	}
}

func TestVerdictsInWords(t *testing.T) {
	for _, c := range [][3]string{
		{"set", "rollback",
			`^violated \d+ of 1,\d+ acknowledged writes were lost, all during the partition from 0:09 to 0:20\.$`},
		{"register", "stale", `^violated \d+ of \S+ reads were stale, all during the partition`},
		{"counter", "stale", `^violated \d+ of \S+ reads returned a value that .*, all during`},
		{"set", "", `^holds None of 1,\d+ acknowledged writes was lost, in 0:30 with 1 fault\.$`},
		{"set", "dies", `^inconclusive No client could read the end state \(a: unavailable; b: unavailable\)`},
		{"register", "dies", `^inconclusive No client could read`},
		{"lock", "dies", `^inconclusive No client could read`},
		{"register", "no cas", `^inconclusive Every cas ended in an error`},
		{"register", "read-only", `^inconclusive Only 0 writes were acknowledged`},
		{"set", "diverges", `^inconclusive The clients did not come to agree on the end state`},
		{"set", "one dies", `^inconclusive Not all clients could read the end state \(a: unavailable\)`},
	} {
		r := report.Evaluate(simulate(t, c[0], c[1]), time.Minute)
		if got := r.Verdict + " " + r.Summary; !regexp.MustCompile(c[2]).MatchString(got) {
			t.Errorf("%s with the bug %q: got %s", c[0], c[1], got)
		}
	}
}
