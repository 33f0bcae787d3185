package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// runJob runs the pods of a Job as processes, and returns the files with their logs.
func runJob(t *testing.T, parts int, work string) (logs []string) {
	t.Helper()
	_, manifest, complaint := command(strings.Fields(fmt.Sprintf("parts job --parts %d %s", parts, work))...)
	var job struct {
		Spec struct {
			Completions int
			Template    struct {
				Spec struct{ Containers []struct{ Command []string } }
			}
		}
	}
	if err := yaml.Unmarshal([]byte(manifest), &job); err != nil || job.Spec.Completions != parts {
		t.Fatal(manifest, complaint, err)
	}
	args := strings.Join(job.Spec.Template.Spec.Containers[0].Command[1:], " ")
	var pods []*program
	for index := range parts {
		pods = append(pods, launch(t, strings.Fields(strings.ReplaceAll(args, "$(INDEX)", fmt.Sprint(index)))...))
	}
	for _, pod := range pods {
		pod.await(t, "althing-part-1 ", 1)
		logs = append(logs, filepath.Join(t.TempDir(), "log"))
		if err := os.WriteFile(logs[len(logs)-1], []byte(pod.text()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return logs
}

func joinParts(logs []string) (code int, text string) {
	code, out, err := command(append([]string{"parts", "join"}, logs...)...)
	return code, out + err
}

// TestPartsAddUp: three parts count exactly what one does.
func TestPartsAddUp(t *testing.T) {
	for _, work := range []string{"sim raft --seed 5 --seeds 7 --duration 1s", "-- althing sim oracle --seeds 2",
		"explore raft --search walk --walks 50 --workers 1"} {
		logs := runJob(t, 3, work)
		_, want := joinParts(runJob(t, 1, work))
		code, got := joinParts(logs)
		if strings.HasPrefix(work, "explore") { // the order of a model's actions depends on what it has seen before
			_, want, _ = strings.Cut(want, "  walks ")
		}
		if code != exitOK || want == "" || !strings.HasSuffix(got, strings.Replace(want, "1 of 1", "3 of 3", 1)) {
			t.Errorf("exit %d:\n%s\nexpected:\n%s", code, got, want)
		}
		if code, got := joinParts(logs[:2]); code != 3 || !strings.Contains(got, "MISSING: parts [2]") {
			t.Errorf("exit %d:\n%s", code, got)
		}
	}
}

func TestPartsVerdicts(t *testing.T) {
	for work, want := range map[string]int{"sim oracle --seeds 9 --liars 2 --nodes 4": 1, "explore chain": exitOK,
		"explore raft --max-depth 3": 3} {
		if code, text := joinParts(runJob(t, 2, work)); code != want {
			t.Errorf("%s: exit %d:\n%s", work, code, text)
		}
	}
	for _, line := range []string{"parts job --parts 2 up", "parts job --parts 2 sim --sedes 9", "sim --part 3/2",
		"parts job --parts 2 sim --part 1/2", "sim --list --part 1/2", "parts join parts_test.go",
		"parts join main.go"} {
		if code, out, _ := command(strings.Fields(line)...); code != exitUsage {
			t.Errorf("%s: exit %d:\n%s", line, code, out)
		}
	}
}
