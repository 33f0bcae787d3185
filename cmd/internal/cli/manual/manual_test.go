package manual

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"althing/internal/terminal"
)

// commands has each kind of thing that can be completed.
type commands struct {
	Serve struct {
		Protocol string `help:"A protocol."`
		Data     string `help:"A directory."`
		Quick    bool
		Output   string `short:"o" enum:"text,json" default:"text"`
		Secret   string `hidden:""`
	} `cmd:"" help:"Serve: .dots and -dashes."`
	Sim struct {
		Run struct {
			Protocol string `arg:"" default:"raft"`
			Seed     int
		} `cmd:"" default:"withargs"`
		Compare struct {
			File string `arg:"" help:"'quoted' \\file."`
		} `cmd:""`
	} `cmd:""`
	Commands
}

// run runs a command line, and returns what it prints.
func run(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	type exit struct{}
	k, err := kong.New(new(commands), kong.Name("althing"), kong.Writers(&out, &out),
		kong.Exit(func(int) { panic(exit{}) }))
	if err != nil {
		t.Fatal(err)
	}
	func() {
		defer func() {
			if r := recover(); r != nil && r != (exit{}) {
				panic(r)
			}
		}()
		context, err := k.Parse(args)
		if err == nil {
			err = context.Run(&terminal.Output{Out: &out, Err: &out})
		}
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
	}()
	return out.String()
}

func TestComplete(t *testing.T) {
	for _, c := range []struct{ words, want string }{
		{"", "serve sim help man completion"},
		{"s", "serve sim"},
		{"serve|", ""},
		{"serve|--", "--protocol --data --quick --output --help"},
		{"serve|--protocol|v", "vr vr-diskless vsync"},
		{"serve|--protocol|beno", ""}, // it cannot serve
		{"serve|--protocol=v", "--protocol=vr --protocol=vr-diskless --protocol=vsync"},
		{"serve|--protocol|=", "*"},
		{"serve|--protocol|=|vr", "vr vr-diskless"}, // as bash takes it apart
		{"serve|--protocol|=|vr|--q", "--quick"},
		{"serve|--data|", ""},
		{"serve|--data|x|--q", "--quick"},
		{"serve|--quick|--d", "--data"},
		{"serve|-o|", "text json"},
		{"serve|--no-such-flag=", ""},
		{"sim|co", "compare"},
		{"sim|beno", "benor"},
		{"sim|run|beno", "benor"},
		{"sim|raft|", ""},
		{"sim|raft|--s", "--seed"},
		{"sim|--s", "--seed"},
		{"sim|compare|", ""},
		{"completion|", "bash zsh fish"},
		{"no|such|command", ""},
	} {
		var got []string
		for line := range strings.Lines(run(t, append([]string{"complete", "--"}, strings.Split(c.words, "|")...)...)) {
			text, _, ok := strings.Cut(line, "\t")
			if !ok {
				t.Errorf("%s: a line without a tab: %q", c.words, line)
			}
			got = append(got, text)
		}
		want := strings.Fields(c.want)
		slices.Sort(got)
		slices.Sort(want)
		if c.want == "*" && len(got) > 5 && slices.Contains(got, "raft") {
			continue
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", c.words, got, want)
		}
	}
}

// TestHelp: help prints what --help prints.
func TestHelp(t *testing.T) {
	for _, args := range [][]string{nil, {"serve"}, {"sim", "compare"}} {
		got, want := run(t, append([]string{"help"}, args...)...), run(t, append(args, "--help")...)
		if got != want || !strings.HasPrefix(got, "Usage: althing") {
			t.Errorf("%q: %s\nwant %s", args, got, want)
		}
	}
}

// TestPage: the page has each command and flag, and no text becomes a request of troff.
func TestPage(t *testing.T) {
	k, err := kong.New(new(commands), kong.Name("althing"))
	if err != nil {
		t.Fatal(err)
	}
	text := string(page(k.Model, "v1.2.3-4", kong.DefaultHelpValueFormatter))
	for _, want := range []string{"v1.2.3\\-4", "\n.SS \"althing serve [flags]\"\nServe: .dots and \\-dashes.\n",
		"\n.B \"\\-\\-data=STRING\"\nA directory.\n", "\n\\&'quoted' \\efile.\n", "althing sim compare"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in %s", want, text)
		}
	}
	if strings.Contains(text, "secret") || strings.Contains(text, "althing complete") {
		t.Errorf("it shows what is hidden: %s", text)
	}
}
