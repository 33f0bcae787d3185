package lab

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A voter votes once. Unless it is careful, it forgets that in a crash.
type voter struct {
	careful  bool
	patience time.Duration
	voted    bool
	stored   bool `lab:"durable"`
}

type vote struct{}

func (v *voter) Handle(c *Context, event any) {
	if event == (Start{}) {
		c.SetTimer(vote{}, time.Millisecond+v.patience)
	} else if !v.voted && !v.stored {
		v.voted, v.stored = true, v.careful
		c.Send(2, vote{})
	}
}

type tally struct{ votes int }

func (t *tally) Handle(_ *Context, event any) {
	if event == (vote{}) {
		t.votes++
	}
}

func election(name string, careful bool) System {
	return System{Name: name, Nodes: []Node{&voter{careful: careful}, &tally{}}, Without: Duplicate,
		Invariants: Invariants{"OneVote": func(s State) error {
			for _, t := range Nodes[*tally](s) {
				if t.votes > 1 {
					return errors.New("the voter voted twice")
				}
			}
			return nil
		}}}
}

var elections = []System{election("flawed", false), election("fixed", true)}

// invoke runs a command line, checks its exit code and a part of its output, and returns all of that.
func invoke(t *testing.T, line string, code int, want string) string {
	t.Helper()
	var out strings.Builder
	if got := run(t.Context(), strings.Fields(line), &out, &out, elections); got != code ||
		!strings.Contains(out.String(), want) {
		t.Errorf("%s: exit code %d, want %d and %q in\n%s", line, got, code, want, &out)
	}
	return out.String()
}

func TestExitCodes(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"sim -system fixed -runs 20", 0, "PASSED"},
		{"sim -faults loss,pause -runs 20", 0, "faults: loss,pause"},
		{"explore -system fixed", 0, "crashes=1 duplicates=0"},
		{"explore -crashes 0", 0, "PASSED"},
		{"explore -faults loss", 0, "drops=1, FIFO links"},
		{"explore -system fixed -duplicates 1 -trace=", 1, "duplicate 1→2 vote{}"},
		{"explore -max-states 2", 3, "the limit on states"},
		{"sim -system fixed -runs 1000000000 -timeout 1ms", 3, "interrupted"},
		{"help", 0, "replay FILE"},
		{"sim -h", 0, "-seed"},
		{"", 2, "Subcommands"},
		{"check", 2, "unknown subcommand"},
		{"sim fixed", 2, "unexpected argument"},
		{"sim -system other", 2, "[flawed, fixed]"},
		{"sim -runs 0", 2, "positive"},
		{"sim -runs -1", 2, "positive"},
		{"sim -faults corrupt", 2, "expected none, all, or some of"},
		{"explore -timeouts 256", 2, "from 0 to 255"},
		{"explore -drops 1", 2, "FIFO"},
		{"explore -trace missing/x", 2, "write the trace"},
		{"replay", 2, "replay FILE"},
		{"replay missing", 2, "missing"},
		{"view -o page.html", 2, "needs a trace"},
	} {
		invoke(t, c.line, c.code, c.want)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("files were written: %v, %v", files, err)
	}
}

func TestPrintedCommandsWork(t *testing.T) {
	t.Chdir(t.TempDir())
	out := invoke(t, "sim -faults loss,delay,pause,crash", 1, "To repeat it: ")
	repeat := regexp.MustCompile(`To repeat it: (.*)`).FindStringSubmatch(out)[1]
	invoke(t, repeat, 1, out[strings.Index(out, "VIOLATED"):])
	for _, search := range []string{"sim", "explore"} {
		invoke(t, search, 1, "view flawed.trace.jsonl, or replay flawed.trace.jsonl")
		invoke(t, "replay flawed.trace.jsonl", 1, "2: tally{votes=2}")
		invoke(t, "replay -system fixed flawed.trace.jsonl", 3, "not possible with the current code")
		invoke(t, "view -o page.html flawed.trace.jsonl", 0, "")
		if page, err := os.ReadFile("page.html"); err != nil || !strings.Contains(string(page), "voted twice") {
			t.Errorf("%s: the page does not show the violation: %v", search, err)
		}
	}
	invoke(t, "sim -system fixed -runs 1 -trace good.jsonl", 0, "replay good.jsonl")
	invoke(t, "replay good.jsonl", 0, "PASSED")
}

// A replay that fired a timer at its old time would blame a design that was fixed by a longer one.
func TestReplayFiresNoTimerEarly(t *testing.T) {
	t.Chdir(t.TempDir())
	invoke(t, "sim -trace run", 1, "VIOLATED")
	s := election("flawed", false)
	s.Nodes[0] = &voter{patience: time.Hour}
	var out strings.Builder
	if code := run(t.Context(), []string{"replay", "run"}, &out, &out, []System{s}); code != exitInconclusive {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}

func TestForeignTracesAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	const header = `{"althing":2,"protocol":"flawed","world":"replicas=2"}` + "\n"
	for text, want := range map[string]string{
		"plain text": "not a trace",
		strings.Replace(header, "flawed", "raft", 1): `no system "raft"`,
		strings.Replace(header, "=2", "=3", 1):       "has 3 nodes",
		header + `{"seq":1,"kind":"join"}`:           `"join"`,
	} {
		if err := os.WriteFile("trace", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		invoke(t, "replay trace", 2, want)
	}
}

func TestViewServesTheSystem(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	out, printed := io.Pipe()
	code := make(chan int, 1)
	go func() { code <- run(ctx, []string{"view"}, printed, printed, elections) }()
	line, _ := bufio.NewReader(out).ReadString('\n')
	url := regexp.MustCompile(`http://\S+`).FindString(line)
	for _, c := range []struct{ method, path, body, want string }{
		{"GET", "catalog", "", `"replicas":2`},
		{"POST", "play", `{"protocol":"flawed","replicas":2,"run":2}`, "tally{votes=1}"},
		{"POST", "play", `{"protocol":"flawed","replicas":3}`, "expected 2"},
	} {
		request, err := http.NewRequest(c.method, url+c.path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatalf("%v, after %q", err, line)
		}
		body, err := io.ReadAll(response.Body)
		if errors.Join(err, response.Body.Close()) != nil || !strings.Contains(string(body), c.want) {
			t.Errorf("%s %s: got %s, want %s", c.path, c.body, body, c.want)
		}
	}
	if stop(); <-code != 0 {
		t.Error("the viewer did not exit with 0")
	}
}
