package browser

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// view starts the command of that name, and returns the address that it prints.
func view(t *testing.T, args ...string) string {
	t.Helper()
	return serve(t, exec.Command(binary, append([]string{"view"}, args...)...))
}

func serve(t *testing.T, run *exec.Cmd) string {
	t.Helper()
	needBrowser(t)
	run.Stderr = os.Stderr
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = run.Process.Signal(syscall.SIGTERM)
		end := time.AfterFunc(patience, func() { _ = run.Process.Kill() })
		defer end.Stop()
		if err := run.Wait(); err != nil {
			t.Errorf("althing view: %v", err)
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	_, link, ok := strings.Cut(strings.TrimSpace(line), "Look at it: ")
	if err != nil || !ok {
		t.Fatalf("%q, %v", line, err)
	}
	return link
}

// number returns what an expression of JavaScript comes to.
func (p *page) number(expression string) (n int) {
	p.t.Helper()
	n, err := chromedp.Run(p.ctx, chromedp.Evaluate[int](expression))
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return n
}

// act pushes a button, and waits until so many more things were done.
func (p *page) act(name string, more int) {
	p.t.Helper()
	before := p.number("Number(document.querySelector('#now').textContent.match(/, (\\d+) step/)[1])")
	p.push(name)
	p.until(fmt.Sprintf("document.querySelector('#now').textContent.includes(', %d step')", before+more))
}

// row is the text of a replica's row.
func row(id int) string {
	return fmt.Sprintf("document.querySelector('#group tbody tr:nth-child(%d)').innerText", id)
}

// TestPlay does with a protocol what the page offers, and looks at what comes of it.
func TestPlay(t *testing.T) {
	p := open(t, view(t))
	p.says("How raft works")
	p.push("Step")
	p.says(", 1 step,")
	for p.number("document.querySelectorAll('#group tbody tr').length") != 3 {
		t.Fatal("there are not three replicas")
	}
	leader := 0
	for range 8 {
		p.act("Run 25 steps", 25)
		leader = p.number("[...document.querySelectorAll('#group tbody tr')].findIndex((r) => /leader/.test(r.cells[1].innerText)) + 1")
		if leader > 0 {
			break
		}
	}
	if leader == 0 {
		t.Fatal("no leader was elected")
	}
	other := leader%3 + 1

	p.act(fmt.Sprintf("Submit to replica %d", leader), 1)
	p.says("AppendEntries – from, to: leader, follower")
	p.says("In the protocol: Step 3 Step 4")
	p.shoot("view")
	flights := p.number("document.querySelectorAll('#flights tbody tr').length")
	p.push("Drop")
	p.until(fmt.Sprintf("document.querySelectorAll('#flights tbody tr').length === %d", flights-1))
	p.push("Duplicate")
	p.until(fmt.Sprintf("document.querySelectorAll('#flights tbody tr').length === %d", flights))
	p.act("Deliver", 1)
	p.act("Run 25 steps", 25)
	p.says(fmt.Sprintf("put k v at %d", leader))

	p.push(fmt.Sprintf("Cut the link from %d to %d", leader, other))
	p.until("document.querySelector('[aria-pressed=true]') !== null")
	p.push("Heal all links")
	p.until("document.querySelector('[aria-pressed=true]') === null")
	p.push(fmt.Sprintf("Pause replica %d", other))
	p.until(row(other) + ".includes('paused')")
	p.push(fmt.Sprintf("Resume replica %d", other))
	p.until("!" + row(other) + ".includes('paused')")
	p.push(fmt.Sprintf("Crash replica %d", leader))
	p.until(row(leader) + ".includes('down')")
	p.push("Back")
	p.until("!" + row(leader) + ".includes('down')")
	p.push(fmt.Sprintf("Fire timer 1 of replica %d", other))
	p.until("document.querySelector('#event').innerText.includes('timeout')")

	// A link has all that was done.
	done := p.number("JSON.parse(decodeURIComponent(location.hash.slice(1))).actions.length")
	again := p.beside(linkOf(p))
	again.says(fmt.Sprintf(", %d steps,", done))
}

func linkOf(p *page) string {
	p.t.Helper()
	link, err := chromedp.Run(p.ctx, chromedp.Evaluate[string]("location.href"))
	if err != nil {
		p.t.Fatal(err)
	}
	return link
}

// TestRecordedRun shows a run of many events, from a server and as a file, and what led to one of them.
func TestRecordedRun(t *testing.T) {
	dir := t.TempDir()
	run := filepath.Join(dir, "run.jsonl")
	althing(t, 0, "sim", "raft", "--seed=7", "--nodes=5", "--duration=110s", "--faults=none", "--rate=400",
		"--clients=8", "--trace="+run)
	file := filepath.Join(dir, "run.html")
	althing(t, 0, "view", run, "-o", file)
	for _, from := range []string{view(t, run), "file://" + file} {
		began := time.Now()
		p := open(t, from)
		p.says("run.jsonl: raft, seed 7")
		p.until("parseInt(document.querySelector('#now').textContent) > 100000")
		t.Logf("%s: shown after %v", from, time.Since(began))
		p.pan()
		p.says("How raft works")
		p.press("application", "Events, one below the other. Up and Down select one, and it is read.", kb.Home)
		p.until("document.querySelector('#event').innerText.startsWith('start 1')")
		p.press("application", "Events, one below the other. Up and Down select one, and it is read.", kb.ArrowDown)
		p.until("document.querySelector('#event').innerText.startsWith('start 2')")
		p.press("application", "Events, one below the other. Up and Down select one, and it is read.", kb.End)
		p.until("document.querySelector('#lanes').scrollTop > 10000")
		p.shoot("run")
	}
}

// pan scrolls through a whole run in 120 frames. Each may draw what is visible, and no more. The times are logged.
func (p *page) pan() {
	p.t.Helper()
	p.until(`(async () => {
		const lanes = document.querySelector('#lanes'), c = lanes.firstChild.getContext('2d'), times = []
		let drawn = 0, most = 0
		c.beginPath = () => { drawn++; CanvasRenderingContext2D.prototype.beginPath.call(c) }
		for (let i = 0, last = await new Promise(requestAnimationFrame); i < 120; i++, drawn = 0) {
			lanes.scrollTop = lanes.scrollHeight * i / 120
			const now = await new Promise(requestAnimationFrame)
			times.push(Math.round(now - last))
			last = now
			most = Math.max(most, drawn)
		}
		window.panned = { most, times: times.sort((a, b) => a - b) }
	})()`)
	p.until("window.panned")
	if most := p.number("panned.most"); most < 10 || most > 2000 {
		p.t.Errorf("a frame drew %d shapes", most)
	}
	p.t.Logf("between frames: p50 %d ms, p95 %d ms", p.number("panned.times[60]"), p.number("panned.times[114]"))
}

// TestCounterexample marks the violation with the events that it takes, and leads from it to the protocol's steps.
func TestCounterexample(t *testing.T) {
	run := filepath.Join(t.TempDir(), "run.jsonl")
	althing(t, 1, "explore", "pbft", "--elections=0", "--requests=2", "--liar=2", "--trace="+run)
	p := open(t, view(t, run))
	p.says("The protocol violated a guarantee: ")
	const events = "parseInt(document.querySelector('#now').textContent)"
	whole := p.number(events)
	p.press("checkbox", "Only the minimized trace", " ")
	p.until(fmt.Sprintf("%s < %d", events, whole))
	p.shoot("violation")
	p.push("Go to its cause")
	p.says("without it: no promise is broken")
	p.says("In the protocol: Step")
	step := p.number("Number(document.querySelector('#event a').hash.slice(6))")
	p.press("link", fmt.Sprint("Step ", step), enter)
	p.until("document.activeElement.matches('#about li.now')")
}

// TestOwnProtocol steps a protocol of twenty lines that the page has never heard of.
func TestOwnProtocol(t *testing.T) {
	echo := filepath.Join(t.TempDir(), "echo")
	build := exec.Command("go", "build", "-buildvcs=false", "-o", echo, "./lab/playground/testdata/echo")
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := open(t, serve(t, exec.Command(echo)))
	p.says(", 0 steps,")
	p.act("Submit to replica 1", 1)
	p.act("Step", 1)
	p.says("2→1 Said")
}

// TestChoice begins a play of another protocol.
func TestChoice(t *testing.T) {
	p := open(t, view(t))
	p.says(", 0 steps,")
	p.press("combobox", "Protocol", "nn") // The first n after raft is nakamoto-open.
	p.push("Start")
	p.says("How nakamoto works")
	p.act("Have replica 2 find a block", 1)
	p.until("document.querySelector('#flights').innerText.includes('Headers')")
}
