package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// TestOracleRotation replaces the Byzantine operator. A reader that has only the first file follows.
func TestOracleRotation(t *testing.T) {
	t.Parallel()
	n := newOracleNet(t)
	n.progress(1)
	first, err := os.ReadFile(filepath.Join(n.dir, "feeds.yaml"))
	for _, dir := range []string{"next", "other", "reader"} {
		if err == nil {
			err = os.Mkdir(filepath.Join(n.dir, dir), 0o700)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	reader := "--config=" + n.write("reader/feeds.yaml", string(first))
	_, old, _ := command("oracle", "get", "A/B", "-ojson", reader)
	_, key, _ := command("keys", "new", filepath.Join(n.dir, "5", "signing.key"))
	text := regexp.MustCompile(`o4, key: "\S+"`).ReplaceAllLiteralString(string(first),
		fmt.Sprintf("o5, key: %q", strings.TrimSpace(key)))
	rotate := func(code int, says, file string, operator int) {
		t.Helper()
		args := []string{"rotate", file, n.config, "--data-dir", filepath.Join(n.dir, fmt.Sprint(operator))}
		_, shown, _ := command(append([]string{"oracle"}, args...)...)
		_, digest, _ := strings.Cut(shown, "--digest ")
		n.expect(code, says, append(args, "--digest="+strings.TrimSpace(digest))...)
	}
	rotate(exitUsage, `"epoch: 2"`, n.write("next/feeds.yaml", text), 1)
	next := n.write("next/feeds.yaml", "epoch: 2\n"+text)
	rotate(exitUsage, "not that of an operator of epoch 1", next, 5)
	n.expect(exitUsage, "has another one", "rotate", next, n.config, "--digest=00")
	rotate(exitOK, "1 of the 3", next, 1)
	rotate(exitBad, "has signed another rotation", n.write("other/feeds.yaml", "epoch: 2\n"+string(first)), 1)
	rotate(exitOK, "2 of the 3", next, 2)
	rotate(exitOK, "It is complete", next, 3)

	for _, p := range n.operators[1:] {
		p.stop(t, syscall.SIGINT)
	}
	for _, i := range []int{1, 2, 5} { // A quorum needs the new one.
		launch(t, "oracle", "serve", "--config", next, "--data-dir", filepath.Join(n.dir, fmt.Sprint(i)))
	}
	eventually(t, "a report of the new operators", func() bool {
		_, out, _ := command("oracle", "get", "A/B", reader)
		return strings.Contains(out, "o1, o2, o5")
	})
	_, recent, _ := command("oracle", "get", "A/B", "-ojson", reader)
	n.expect(exitOK, "o5", "verify", reader, "--max-age=1h", n.write("recent.json", recent))
	n.expect(exitOK, "have since handed over", "verify", reader, n.write("old.json", old))
	n.expect(exitBad, "cannot vouch", "verify", reader, "--max-age=1h", n.write("old.json", old))
}
