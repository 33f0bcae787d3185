package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// althing runs the command, which has to end with a code.
func althing(t *testing.T, code int, args ...string) {
	t.Helper()
	run := exec.Command(binary, args...)
	if out, err := run.CombinedOutput(); run.ProcessState.ExitCode() != code {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// TestReports opens the files that commands write. They have the colours of the served pages, load nothing, and fit a
// phone.
func TestReports(t *testing.T) {
	const ground = "getComputedStyle(document.body).backgroundColor"
	want, err := chromedp.Run(open(t, view(t)).ctx, chromedp.Evaluate[string](ground))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	history := filepath.Join(dir, "history.jsonl")
	if err := os.WriteFile(history, fmt.Appendf(nil, `{"process":0,"type":"invoke","f":"write","key":"x","value":1}
{"process":0,"type":"ok","f":"write","key":"x","value":1}
{"process":1,"type":"invoke","f":"read","key":"x"}
{"process":1,"type":"ok","f":"read","key":"x","value":%q}`, hostile), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, line   string
		code         int
		region, says string
	}{
		{"check", "check --model=kv " + history, 1, "Operations over time", "violated"},
		{"compare", "sim compare --protocols=raft,vr,chain --duration=3s", 0, "leader-crash", "p99 during"},
		{"wide", "sim compare --wide --nodes=4", 0, "What an attacker can do", "than tendermint"},
		{"plan", "plan --problem=consensus --nodes=5 --consistency=linearizable --regions=VA,OR,IR", 0, "Evidence",
			"3 of 5 nodes"},
	} {
		file := filepath.Join(dir, c.name+".html")
		althing(t, c.code, append(strings.Fields(c.line), "--page="+file)...)
		p := open(t, "file://"+file)
		p.says(c.says)
		p.press("region", c.region, "") // the keyboard can scroll it
		p.until(fmt.Sprintf("%s === %q", ground, want))
		p.until("performance.getEntriesByType('resource').length === 0 && !document.querySelector('img')")
		if c.name == "check" {
			p.press("DisclosureTriangle", "The operations as a list", enter)
			p.says("(cannot be explained)")
		}
		p.shoot(c.name)
		p.do("change the size", chromedp.EmulateViewport(390, 900))
		p.until("document.documentElement.scrollWidth <= 390")
	}
}
