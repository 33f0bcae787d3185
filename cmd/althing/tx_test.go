package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"althing/internal/freeport"
)

var (
	done       = regexp.MustCompile(`^transaction (\d+\.\d+) is done`)
	anyReplica = regexp.MustCompile(`replica \d`) // the first that refused
)

// TestConsortium types the example of the manual. The fourth member has a program that endorses whatever it likes.
func TestConsortium(t *testing.T) {
	page, err := os.ReadFile("../../docs/operating/consortium.md")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(liarName, "n4")
	dir, port := t.TempDir(), freeport.Block(t, 50)
	t.Chdir(dir)
	text := string(page)
	for i := range 4 {
		text = strings.ReplaceAll(text, fmt.Sprintf("localhost:%d", 2379+10*i), fmt.Sprintf("127.0.0.1:%d", port+10*i))
	}
	blocks := strings.Split(text, "```")
	asked, real := 0, strings.NewReplacer() // IDs, where a busy machine made members try a transaction again
	var ids []string
	for i := 1; i < len(blocks); i += 2 {
		kind, block, _ := strings.Cut(blocks[i], "\n")
		switch kind {
		case "yaml":
			if err := os.WriteFile("policies.yaml", []byte(block), 0o600); err != nil {
				t.Fatal(err)
			}
		case "sh":
			args := append(strings.Fields(block)[1:], "--processes", "--data="+filepath.Join(dir, "data"),
				fmt.Sprintf("--client=127.0.0.1:%d", port))
			launch(t, args...).await(t, `Ready after`, 1)
		case "console":
			for _, example := range strings.Split("\n"+strings.TrimSpace(block), "\n$ ")[1:] {
				line, want, _ := strings.Cut(example, "\n")
				got := typed(t, real.Replace(line), port)
				if says, is := done.FindStringSubmatch(want), done.FindStringSubmatch(got); says != nil && is != nil {
					ids = append(ids, says[1], is[1])
					real = strings.NewReplacer(ids...)
				}
				want = anyReplica.ReplaceAllString(real.Replace(want), "replica N")
				if !strings.HasPrefix(anyReplica.ReplaceAllString(got, "replica N"), want) {
					t.Errorf("$ %s\n%s\nThe manual says:\n%s", line, got, want)
				}
				asked++
			}
		}
	}
	if asked < 9 {
		t.Errorf("the manual has %d examples", asked)
	}
}

// typed returns what a command line prints. It may have one text in quotation marks, and write to a file.
func typed(t *testing.T, line string, port int) string {
	t.Helper()
	line, file, _ := strings.Cut(line, " > ")
	before, quoted, _ := strings.Cut(line, ` "`)
	args := strings.Fields(before)[1:]
	if quoted != "" {
		args = append(args, strings.TrimSuffix(quoted, `"`))
	}
	if !strings.Contains(line, "--url") {
		args = append(args, fmt.Sprintf("--url=127.0.0.1:%d", port))
	}
	_, out, said := command(args...)
	if file != "" {
		if err := os.WriteFile(file, []byte(out), 0o600); err != nil {
			t.Fatal(err)
		}
		out = ""
	}
	return strings.TrimSpace(out + said)
}

// What the commands refuse before they ask anybody, and receipts that prove nothing.
func TestTransactionsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "receipt.json")
	const text = `{"format":1,"members":[{"name":"n1","replica":1}],"proof":"AAAA"}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"submit", "put k v"}, exitUsage, `"put" is no operation`},
		{[]string{"submit", "set k v", "--url=ftp://x"}, exitUsage, "--url"},
		{[]string{"submit", "set k v", "--user=x"}, exitUsage, "NAME:PASSWORD"},
		{[]string{"get", "k", "--timeout=0s"}, exitUsage, "more than 0"},
		{[]string{"explain", "x", "--url=127.0.0.1:1"}, 1, "refused"},
		{[]string{"receipt", "nowhere.json"}, exitUsage, "no such file"},
		{[]string{"receipt", file}, 1, "is no ID of a cluster"},
		{[]string{"receipt", "tx_test.go"}, 1, "this is no receipt"},
	} {
		code, _, said := command(append([]string{"tx"}, c.args...)...)
		if code != c.code || !strings.Contains(said, c.want) {
			t.Errorf("tx %v: exit %d: %s", c.args, code, said)
		}
	}
}
