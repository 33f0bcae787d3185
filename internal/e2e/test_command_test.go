package e2e

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A testRun is one run of "althing test" on a file, with directories of its own.
type testRun struct {
	t           *testing.T
	cmd         *exec.Cmd
	dir         string // TMPDIR, and the working directory
	out, errors output
}

// A testResult has a part of the JSON output.
type testResult struct {
	Verdict, Summary string
	Notes            []string
	Faults           []struct{ Type, Description string }
	Operations       struct {
		Unknown int
		Writes  int `json:"acknowledged_writes"`
	}
}

// newTestRun prepares a run. With unprivileged, root runs it as nobody.
func newTestRun(t *testing.T, file string, unprivileged bool, flags ...string) *testRun {
	t.Helper()
	if exec.Command("unshare", "--map-current-user", "--pid", "--fork", "--mount-proc", "true").Run() != nil &&
		os.Getenv("CI") == "" {
		t.Skip("this machine allows no user namespaces")
	}
	dir, user := workstation(t)
	if err := os.Chmod(dir, 0o755); err != nil { // Nodes run as other users.
		t.Fatal(err)
	}
	r, path := &testRun{t: t, dir: dir}, sure(binary())
	if unprivileged { // Others may be unable to reach the checkout.
		copied := filepath.Join(dir, "althing")
		if out, err := exec.Command("cp", path, copied).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		path = copied
	}
	r.cmd = exec.Command(path, append([]string{"test", "-", "-o", "json", "--results=results"}, flags...)...)
	r.cmd.Dir, r.cmd.Env = dir, append(os.Environ(), "TMPDIR="+dir)
	r.cmd.Stdin, r.cmd.Stdout, r.cmd.Stderr = strings.NewReader(file), &r.out, &r.errors
	if unprivileged {
		r.cmd.SysProcAttr = user
	}
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.cmd.Process.Kill() }) // It has usually ended.
	return r
}

// expect waits for the end, and checks the exit code and that nothing is left.
func (r *testRun) expect(code int) (result testResult) {
	r.t.Helper()
	_ = r.cmd.Wait() // It also waits for every process that has the output open.
	if got := r.cmd.ProcessState.ExitCode(); got != code {
		r.t.Fatalf("exit %d, want %d:\n%s%s", got, code, &r.errors, &r.out)
	}
	if left, _ := filepath.Glob(filepath.Join(r.dir, "althing-test-*")); len(left) > 0 {
		r.t.Errorf("left behind: %v", left)
	}
	for deadline := time.Now().Add(time.Minute); len(r.processes()) > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("still running: %q", r.processes())
		}
	}
	_ = json.Unmarshal([]byte(r.out.String()), &result) // A run without a verdict prints nothing.
	return result
}

// processes returns the command lines of all that have inherited the run's environment.
func (r *testRun) processes() (commands []string) {
	for _, path := range sure(filepath.Glob("/proc/[0-9]*/environ")) {
		if env, _ := os.ReadFile(path); bytes.Contains(env, []byte("TMPDIR="+r.dir+"\x00")) {
			command, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "cmdline"))
			commands = append(commands, string(command))
		}
	}
	return commands
}

func (r *testRun) await(text string) {
	r.t.Helper()
	for deadline := time.Now().Add(time.Minute); !strings.Contains(r.errors.String(), text); {
		if time.Sleep(20 * time.Millisecond); time.Now().After(deadline) {
			r.t.Fatalf("no %q in:\n%s", text, &r.errors)
		}
	}
}

// fileStore is a system of shell scripts: a daemon that does nothing, and a set in a file of the first node.
const fileStore = `
nodes:
  - {count: 2, setup: "touch set", run: "setsid sleep 600 &"}
client:
  type: adapter
  timeout: 30s
  command: |
    set={{.Dir}}/../n1/set
    while read -r op; do
      case $op in
      *'"add"'*) op=${op##*:}; echo "${op%?}" >> $set && echo '{"type":"ok"}' ;;
      *'"read"'*) echo "{\"type\":\"ok\",\"value\":[$(paste -sd, $set)]}" ;;
      *) echo '{"type":"ok"}' ;;
      esac
    done
workload: {type: set}
settle: 1ms
`

func TestTestLeavesNothingBehind(t *testing.T) {
	for signal, code := range map[syscall.Signal]int{syscall.SIGINT: 3, syscall.SIGKILL: -1} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			r := newTestRun(t, fileStore+"interval: 100ms\nfaults: [{type: pause, duration: 50s}]",
				signal == syscall.SIGKILL)
			r.await("pause: n")
			if !slices.Contains(r.processes(), "sleep\x00600\x00") {
				t.Errorf("no daemon is among %q", r.processes())
			}
			if err := r.cmd.Process.Signal(signal); err != nil {
				t.Fatal(err)
			}
			r.expect(code)
		})
	}
}

func TestTestFindsAWipe(t *testing.T) {
	t.Parallel()
	r := newTestRun(t, fileStore+"duration: 3s\ninterval: 1s\nfaults: [{type: wipe, target: n1, duration: 1ms}]", true)
	if got := r.expect(1); !strings.Contains(got.Summary, "acknowledged writes were lost") {
		t.Errorf("got %+v", got)
	}
}

func TestTestShowsWhyNothingStarts(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{`run: "setsid sleep 600 &"`, `run: "echo bad flag; exit 7", ready: {port: 1}`,
			"status 7)\nthe end of results/logs/n"},
		{`"touch set"`, `"echo no disk >&2; false"`, "n1.log:\n  no disk"},
		{`&"}`, `&", ready: {command: "echo electing; false", timeout: 1ms}}`,
			"n1 is not ready after 1ms: exit status 1: electing"},
		{`*) echo '{"type":"ok"}'`, `*) echo hello`, `the adapter wrote "hello"`},
		{fileStore, "{nodes: {run: sleep 600}, client: {type: etcd}, workload: {type: set}, recovery: 2s, settle: 1s}",
			"is not served: connect: "},
		{"count: 2", "count: two", "-: line 3: count"},
	} {
		r := newTestRun(t, strings.Replace(fileStore, c[0], c[1], 1), false)
		if r.expect(2); !strings.Contains(r.errors.String(), c[2]) {
			t.Errorf("%s: no %q in:\n%s", c[1], c[2], &r.errors)
		}
	}
}

func TestTestOfARunningClusterKeepsToItsPrefix(t *testing.T) {
	c := newCluster(t, 1)
	cl := c.client()
	c.leader(cl)
	sure(cl.Put(t.Context(), "mine/precious", "x"))
	out, _ := exec.Command(sure(binary()), "test", "--endpoints", c.clients[0], "--prefix=mine/", "--workload=set",
		"--duration=1s", "--results", t.TempDir(), "-o", "json").Output()
	var got testResult
	if err := json.Unmarshal(out, &got); err != nil || got.Verdict == "violated" || got.Operations.Writes == 0 {
		t.Errorf("%v: %s", err, out)
	}
	if all := sure(cl.Get(t.Context(), "", clientv3.WithPrefix())); len(all.Kvs) != 1 || all.Header.Revision < 3 {
		t.Errorf("the cluster has %v at revision %d", all.Kvs, all.Header.Revision)
	}
}
