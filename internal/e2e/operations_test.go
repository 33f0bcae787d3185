package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// manualPages are the pages of docs/operating whose commands are run. The first one sets the environment.
var manualPages = []string{"operations.md", "membership.md", "backup.md", "storage.md"}

// A manual runs the commands of manualPages as printed, except for the addresses.
type manual struct {
	t       *testing.T
	text    string
	dir     string // where all commands run
	env     []string
	members map[string]*program
}

func openManual(t *testing.T) *manual {
	t.Helper()
	var text strings.Builder
	for _, page := range manualPages {
		b, err := os.ReadFile(filepath.Join("../../docs/operating", page))
		if err != nil {
			t.Fatal(err)
		}
		text.Write(b)
	}
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	// Ports are as printed, so the addresses must be nobody else's.
	net := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250))
	m := &manual{t: t, text: strings.ReplaceAll(text.String(), "10.0.0.", net), dir: t.TempDir(),
		members: make(map[string]*program)}
	m.env = append(os.Environ(), "PATH="+filepath.Dir(path)+":"+os.Getenv("PATH"))
	m.env = append(m.env, strings.Fields(m.blocks("Conventions")[0])[1:]...) // export A=B C=D
	return m
}

// blocks returns the commands under a heading, block by block.
func (m *manual) blocks(heading string) (blocks []string) {
	m.t.Helper()
	_, section, _ := strings.Cut(m.text, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, b := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.ReplaceAll(b[1], "\\\n", ""))
	}
	if len(blocks) == 0 {
		m.t.Fatalf("there are no commands under %q", heading)
	}
	return blocks
}

// run runs the commands of a block, and returns what the last one printed. A
// member goes on running.
func (m *manual) run(block string) (printed string) {
	m.t.Helper()
	for line := range strings.Lines(block) {
		if name := regexp.MustCompile(`^althing serve .*--name=(\w+)`).FindStringSubmatch(line); name != nil {
			args := strings.Fields(line)[1:]
			m.members[name[1]] = start(m.t, append(args, "--data-dir="+filepath.Join(m.dir, name[1]))...)
			continue
		}
		if name := regexp.MustCompile(`^althing restore .*--name=(\w+)`).FindStringSubmatch(line); name != nil {
			line = strings.TrimSpace(line) + " --data-dir=" + filepath.Join(m.dir, name[1]) + "\n"
		}
		m.until(line, func() bool {
			cmd := exec.Command("bash", "-c", line)
			cmd.Env, cmd.Dir = m.env, m.dir
			out, err := cmd.Output()
			printed = string(out)
			return err == nil
		})
	}
	return printed
}

func (m *manual) until(what string, done func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(60 * time.Second); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.t.Fatalf("this does not succeed: %s", what)
		}
	}
}

// voters waits until there are so many members, and all vote.
func (m *manual) voters(n int) {
	m.t.Helper()
	m.until(fmt.Sprint(n, " members that vote"), func() bool {
		status := m.run("etcdctl endpoint status --cluster -w json")
		return strings.Count(status, `"Endpoint"`) == n && !strings.Contains(status, `"isLearner"`)
	})
}

// TestOperations does what the manual says, one section after the other.
func TestOperations(t *testing.T) {
	m := openManual(t)
	for _, b := range m.blocks("Add members") {
		m.run(b)
	}
	m.voters(3)
	for _, p := range m.members {
		p.kill()
	}
	for _, b := range m.blocks("Add members") { // they find one another again
		for line := range strings.Lines(b) {
			if strings.HasPrefix(line, "althing serve") {
				m.run(line)
			}
		}
	}
	m.run("etcdctl put k v")
	for _, b := range m.blocks("Full disk") {
		m.run(b)
	}

	m.members["c"].kill()
	if err := os.RemoveAll(filepath.Join(m.dir, "c")); err != nil {
		t.Fatal(err)
	}
	command := m.run(m.blocks("Replace a member")[0])
	m.run(strings.ReplaceAll(strings.TrimSpace(command), "\\\n", "") + " --listen-metrics-urls=http://127.0.0.1:0\n")
	m.voters(3)
	m.run("etcdctl put k w")

	move := m.blocks("Move a member")
	m.run(move[0])
	m.members["c"].stop()
	m.run(move[1])
	m.members["b"].stop() // so c is needed
	m.run("etcdctl put k x")

	for _, p := range m.members {
		p.kill()
	}
	m.run(m.blocks("Recover from quorum loss")[0])
	m.until("read what was put", func() bool { return m.run("etcdctl get k") == "k\nx\n" })
	m.voters(1)
}

// TestOperationsWithBackups does what the manual says of backups: each way to make one, and a
// cluster of three from the one that the first way made.
func TestOperationsWithBackups(t *testing.T) {
	m := openManual(t)
	backUp := m.blocks("Back up")
	m.run(m.blocks("Compaction")[0])
	m.run("etcdctl put k v")
	if said := m.run(backUp[0]); !strings.Contains(said, "keys        1\n") {
		t.Errorf("the backup holds\n%s", said)
	}
	m.members["a"].stop()
	dir := filepath.Join(m.dir, "backups")
	m.run(strings.ReplaceAll(backUp[1], "/var/backups/althing", dir))
	m.until("a backup that the member makes by itself", func() bool {
		files, err := filepath.Glob(filepath.Join(dir, "2*.db"))
		return err == nil && len(files) == 1
	})
	m.members["a"].kill()
	if err := os.RemoveAll(filepath.Join(m.dir, "a")); err != nil {
		t.Fatal(err)
	}
	for _, b := range m.blocks("Restore") {
		m.run(b)
	}
	m.voters(3)
	m.members["a"].kill()
	m.until("read what was put", func() bool { return m.run("etcdctl get k") == "k\nv\n" })
}
