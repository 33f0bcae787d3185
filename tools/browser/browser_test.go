// Package browser tests the web pages of the built command in a real browser, as users see them: by their text, and
// by their controls as the accessibility tree names them.
package browser

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const enter = kb.Enter

// patience is when a test gives up. A busy machine needs it.
const patience = time.Minute

var (
	binary  string          // the built command
	chrome  context.Context // the one browser of all tests
	missing string          // why there is no browser
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "browser")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if binary = os.Getenv("TEST_BINARY"); binary == "" { // The Makefile builds one for all tests.
		binary = filepath.Join(dir, "althing")
		build := exec.Command("go", "build", "-buildvcs=false", "-o", binary, "./cmd/althing")
		build.Dir = "../.."
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "go build: %v\n%s", err, out)
			return 1
		}
	}
	path := found()
	if path == "" {
		missing = "there is no Chromium: make chromium installs it"
		return m.Run()
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.UserDataDir(dir+"/user"),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.StartTimeout(patience))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // it does not start as root otherwise
	}
	starts, stop := chromedp.NewExecAllocator(context.Background(), options...)
	defer stop()
	var end context.CancelFunc
	chrome, end = chromedp.NewContext(starts)
	defer end()
	if err := chromedp.Do(chrome); err != nil {
		fmt.Fprintf(os.Stderr, "start %s: %v\n", path, err)
		return 1
	}
	return m.Run()
}

// found returns the path of the browser; CHROMIUM may name it.
func found() string {
	for _, name := range []string{os.Getenv("CHROMIUM"), "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); name != "" && err == nil {
			return path
		}
	}
	return ""
}

// needBrowser skips the test where there is no browser, but not in CI.
func needBrowser(t *testing.T) {
	t.Helper()
	switch {
	case missing == "":
	case os.Getenv("CI") != "":
		t.Fatal(missing)
	default:
		t.Skip(missing)
	}
}

// A page is one tab. Its test fails if the console has an error that was not expected.
type page struct {
	t   *testing.T
	ctx context.Context

	mu       sync.Mutex
	errors   []string
	expected []string
}

// open opens an address in a new tab, which shares nothing with those of other tests.
func open(t *testing.T, url string) *page {
	t.Helper()
	needBrowser(t)
	return tab(t, chrome, url, chromedp.WithNewBrowserContext())
}

// beside opens another tab of the same visitor.
func (p *page) beside(url string) *page {
	p.t.Helper()
	return tab(p.t, p.ctx, url)
}

func tab(t *testing.T, from context.Context, url string, options ...chromedp.ContextOption) *page {
	t.Helper()
	ctx, end := chromedp.NewContext(from, options...)
	p := &page{t: t, ctx: ctx}
	t.Cleanup(func() {
		defer end()
		if t.Failed() {
			text, _ := chromedp.Run(ctx, chromedp.Evaluate[string](`document.body.innerText`))
			t.Logf("the page says:\n%s", text)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, e := range p.errors {
			t.Errorf("the console has an error: %s", e)
		}
	})
	if err := chromedp.Listen(ctx, p.heard); err != nil {
		t.Fatal(err)
	}
	p.visit(url)
	return p
}

func (p *page) visit(url string) { p.t.Helper(); p.do("open "+url, chromedp.Navigate(url)) }

// expect allows errors in the console with these words: a refused login is one for the browser.
func (p *page) expect(words string) {
	p.mu.Lock()
	p.expected = append(p.expected, words)
	p.mu.Unlock()
}

func (p *page) heard(event any) {
	text := ""
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		if text = e.ExceptionDetails.Text; e.ExceptionDetails.Exception != nil {
			text += " " + e.ExceptionDetails.Exception.Description
		}
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError || e.Type == runtime.ConsoleAPICalledTypeWarning || e.Type == runtime.ConsoleAPICalledTypeAssert {
			for _, a := range e.Args {
				text += string(a.Value) + a.Description + " "
			}
		}
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError || e.Entry.Level == log.EntryLevelWarning {
			text = e.Entry.Text + " " + e.Entry.URL
		}
	}
	if text == "" {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, words := range p.expected {
		if strings.Contains(text, words) {
			return
		}
	}
	p.errors = append(p.errors, text)
}

func (p *page) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%s: %v", what, err)
	}
}

// until waits for an expression of JavaScript to be true, also if the page goes to another address meanwhile.
func (p *page) until(expression string) {
	p.t.Helper()
	p.await("wait for "+expression, func(ctx context.Context) error {
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("!!("+expression+")"))
		if err == nil && !ok {
			err = errNotYet
		}
		return err
	})
}

// await calls f until it returns no error.
func (p *page) await(what string, f func(context.Context) error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	for last := errNotYet; ; {
		err := f(ctx)
		if err == nil {
			return
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			p.t.Fatalf("%s: %v", what, last)
		}
	}
}

// says waits until the page shows a text.
func (p *page) says(text string) {
	p.t.Helper()
	p.until(fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

var errNotYet, errNone = errors.New("it is not so"), errors.New("there is no such control")

// control waits for a control with a role and a name, which are what a screen reader says.
func (p *page) control(role, name string) (node cdp.BackendNodeID) {
	p.t.Helper()
	p.await(fmt.Sprintf("find the %s %q", role, name), func(ctx context.Context) error {
		root, err := chromedp.Call(ctx, dom.GetDocument, dom.GetDocumentParams{})
		if err != nil {
			return err
		}
		all, err := chromedp.Call(ctx, accessibility.QueryAXTree, accessibility.QueryAXTreeParams{
			BackendNodeID: root.Root.BackendNodeID, Role: role, AccessibleName: name})
		if err != nil {
			return err
		}
		for _, n := range all.Nodes {
			if !n.Ignored {
				node = n.BackendDOMNodeID
				return nil
			}
		}
		return errNone
	})
	return node
}

// press focuses a control and presses keys, as somebody does who has no mouse.
func (p *page) press(role, name, keys string) {
	p.t.Helper()
	node := p.control(role, name)
	if _, err := chromedp.Call(p.ctx, dom.Focus, dom.FocusParams{BackendNodeID: node}); err != nil {
		p.t.Fatalf("focus the %s %q: %v", role, name, err)
	}
	p.do("press keys at "+name, chromedp.KeyEvent(keys))
}

// push presses a button.
func (p *page) push(name string) { p.t.Helper(); p.press("button", name, enter) }

// fill writes a text into an input, in place of what was there.
func (p *page) fill(name, text string) {
	p.t.Helper()
	p.control("textbox", name)
	p.press("textbox", name, "")
	p.until(`(document.activeElement.value = '') === ''`)
	p.press("textbox", name, text)
}

// enter writes a text into an input, and sends its form.
func (p *page) enter(name, text string) {
	p.t.Helper()
	p.fill(name, text)
	p.press("textbox", name, enter)
}

// shoot saves pictures of the page, wide and narrow, light and dark, in the folder that SHOTS names.
func (p *page) shoot(name string) {
	p.t.Helper()
	dir := os.Getenv("SHOTS")
	if dir == "" {
		return
	}
	for _, theme := range []string{"light", "dark"} {
		for _, width := range []int64{1280, 390} {
			_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}}})
			if err != nil {
				p.t.Fatal(err)
			}
			p.do("change the size", chromedp.EmulateViewport(width, 900))
			png, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
			if err != nil {
				p.t.Fatal(err)
			}
			file := filepath.Join(dir, fmt.Sprintf("%s-%s-%d.png", name, theme, width))
			if err := os.WriteFile(file, png, 0o600); err != nil {
				p.t.Fatal(err)
			}
		}
	}
	p.do("restore the size", chromedp.EmulateViewport(1280, 900))
}
