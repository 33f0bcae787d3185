package riak

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"althing/server/objects/objectstest"
)

// TestDocs types the commands of the manual into a shell, and compares what they print.
func TestDocs(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	page, err := os.ReadFile("../../../docs/operating/dynamo.md")
	if err != nil {
		t.Fatal(err)
	}
	s := serve(t, Options{Store: objectstest.New(3).Node(1), Node: "a"})
	type example struct{ command, want string }
	var all []example
	for i, block := range strings.Split(string(page), "```") {
		if i%2 == 0 || !strings.HasPrefix(block, "sh\n") {
			continue
		}
		for line := range strings.Lines(strings.TrimPrefix(block, "sh\n")) {
			last := len(all) - 1
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				all = append(all, example{command: command})
			} else if strings.HasSuffix(all[last].command, "\\\n") {
				all[last].command += line
			} else {
				all[last].want += line
			}
		}
	}
	const end = "\x1e"
	shell := exec.Command("sh")
	typed := ""
	for _, x := range all {
		typed += strings.Replace(x.command, "http://127.0.0.1:2379", s.url, 1) + "printf '" + end + "'\n"
	}
	shell.Stdin = strings.NewReader(typed)
	printed, err := shell.Output()
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range strings.SplitN(string(printed), end, len(all)) {
		got = strings.TrimSpace(strings.TrimSuffix(got, end))
		if want := strings.TrimSpace(all[i].want); got != want {
			t.Errorf("$ %s%s\nThe manual says:\n%s", all[i].command, got, want)
		}
	}
}
