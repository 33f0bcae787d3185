package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"althing/internal/freeport"
)

func TestClientCommands(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--data", dir, fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 30)))
	up.await(t, `Ready after`, 1)
	cluster := []string{"--endpoints=" + strings.Join(endpoints(t, dir), ","), "--timeout=1m"}
	expect := func(code int, want string, args ...string) string {
		t.Helper()
		got, out, errText := command(append(args, cluster...)...)
		if got != code || !strings.Contains(out+errText, want) {
			t.Errorf("%q: exit %d, %q, %q; want exit %d and %q", args, got, out, errText, code, want)
		}
		return out
	}
	expect(exitOK, "OK, revision 2\n", "put", "a/1", "one")
	expect(exitOK, `"revision": 3`, "put", "a/2", "", "-o", "json")
	pipe := exec.Command(os.Args[0], append([]string{"put", "a/3"}, cluster...)...)
	pipe.Env, pipe.Stdin = append(os.Environ(), asCommand+"=1"), strings.NewReader("\xff\n")
	noError(t, pipe.Run())

	expect(exitOK, "\xff\n\n", "get", "a/3")
	expect(exitOK, "a/1\tone\na/2\t\na/3\t\"\\xff\\n\"\n", "get", "a/", "--prefix")
	expect(exitOK, "a/1\tone\n1 of 3 keys\n", "get", "a/", "--prefix", "--limit=1")
	expect(exitOK, `"valueBase64": "/wo="`, "get", "a/3", "-o", "json")
	expect(exitOK, `"value": ""`, "get", "a/2", "-o", "json")
	expect(exitUsage, "not empty", "del", "", "--prefix")
	expect(exitOK, "3 deleted, revision 5\n", "del", "a/", "--prefix")
	expect(exitBad, `there is no key "a/1"`, "get", "a/1")
	expect(exitOK, "one\n", "get", "a/1", "--rev=4")
	expect(exitOK, "PUT\t2\ta/1\tone\nDELETE\t5\ta/1\n", "watch", "a/1", "--rev=1", "--count=2")
	expect(exitOK, `{"type":"DELETE","key":"a/1",`, "watch", "a/", "--prefix", "--rev=5", "--count=1", "-o", "json")
	expect(exitOK, "OK", "put", "id\x80", "\x81")
	expect(exitBad, "there is no key", "get", "id\x81")
	expect(exitOK, "\x81\n", "get", "id\x80")
	_, err := dial(t, endpoints(t, dir)...).Compact(t.Context(), 5)
	noError(t, err)
	eventually(t, "the compaction at each member", func() bool {
		_, _, errText := command(append([]string{"watch", "a/1", "--rev=1", "--count=1"}, cluster...)...)
		return strings.Contains(errText, "--rev=5")
	})

	if list := expect(exitOK, "voter", "member", "list"); strings.Count(list, "\n") != 4 {
		t.Errorf("the list of three members:\n%s", list)
	}
	eventually(t, "one leader and two followers", func() bool {
		code, out, _ := command(append([]string{"status", "-o", "json"}, cluster...)...)
		return code == exitOK && json.Valid([]byte(out)) && strings.Count(out, `"state": "leader"`) == 1 &&
			strings.Count(out, `"state": "follower"`) == 2
	})
}

func TestStatusOfAMemberThatHasNotStarted(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--nodes=1", "--data", dir, fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 30)))
	up.await(t, `Ready after`, 1)
	at := endpoints(t, dir)
	c, peer := dial(t, at...), fmt.Sprintf("http://127.0.0.1:%d", freeport.Block(t, 1))
	eventually(t, "the addition", func() bool {
		_, err := c.MemberAddAsLearner(t.Context(), []string{peer})
		return err == nil
	})
	code, out, errText := command("status", "--endpoints="+at[0])
	if code != exitBad || !strings.Contains(out, "not started") || !strings.Contains(errText, "1 of 2 members") {
		t.Errorf("exit %d: %s%s", code, out, errText)
	}
	// The endpoint may be a proxy, which doctor cannot ask.
	if advice := "althing doctor --endpoints=http://" + at[0] + "`"; !strings.Contains(errText, advice) {
		t.Errorf("the advice does not name the member's own URL: %s", errText)
	}
}

// The watch starts at the only member that responds, which then hangs.
func TestWatchLeavesAMemberThatHangs(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--processes", "--data", dir, fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 30)))
	up.await(t, `Ready after`, 1)
	at := endpoints(t, dir)
	put(t, dial(t, at...), "k", "before")
	pids := map[string]int{}
	for _, m := range up.await(t, `(n\d)\b.*process (\d+)`, 3) {
		pids[m[1]], _ = strconv.Atoi(m[2])
		defer func() { _ = syscall.Kill(pids[m[1]], syscall.SIGCONT) }()
	}
	noError(t, syscall.Kill(pids["n2"], syscall.SIGSTOP))
	watch := launch(t, "watch", "k", "--rev=1", "--timeout=1m", "--endpoints="+at[0]+","+at[1])
	watch.await(t, `before`, 1)
	noError(t, errors.Join(syscall.Kill(pids["n1"], syscall.SIGSTOP), syscall.Kill(pids["n2"], syscall.SIGCONT)))
	put(t, dial(t, at[1:]...), "k", "after")
	watch.await(t, `after`, 1)
	if got := watch.text(); strings.Count(got, "before") != 1 {
		t.Errorf("the watch has repeated a change:\n%s", got)
	}
}
