package main

import (
	"bytes"
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"althing/cmd/internal/cli/manual"
	"althing/cmd/internal/etcdcompat"
	"althing/internal/terminal"
	"althing/internal/version"
)

var update = flag.Bool("update", false, "write docs/reference/cli.md")

func TestReference(t *testing.T) {
	const page = "../../docs/reference/cli.md"
	to := terminal.Output{Out: io.Discard, Err: io.Discard}
	parser, err := newParser(new(commands), etcdcompat.NewCommandLine("althing"), to)
	noError(t, err)
	want := manual.Reference(parser.Model, etcdcompat.FormatHelp)
	if *update {
		noError(t, os.WriteFile(page, want, 0o644))
	}
	if got, err := os.ReadFile(page); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is stale: run this test with -update", page)
	}
	for _, command := range parser.Model.Leaves(true) {
		for _, f := range command.Flags {
			if !bytes.Contains(want, []byte("--"+f.Name)) {
				t.Errorf("the reference lacks --%s of %s", f.Name, command.Path())
			}
		}
	}
}

func TestOverview(t *testing.T) {
	code, out, overview := command()
	if code != exitUsage || out != "" || strings.Count(overview, "\n") > 20 || strings.Contains(overview, "Other") {
		t.Errorf("exit %d, %q:\n%s", code, out, overview)
	}
	if !strings.Contains(overview, "get, put, del, watch") {
		t.Errorf("the overview lacks the commands for keys:\n%s", overview)
	}
}

func TestVersion(t *testing.T) {
	if _, out, _ := command("version"); !strings.HasPrefix(out, "althing "+version.Current+"\n") {
		t.Errorf("got %q", out)
	}
}
