package offered

import (
	"flag"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"
)

var renew = flag.Bool("record", false, "record what the module exports now: only at a release")

// TestOffered: programs written against the last release still build.
func TestOffered(t *testing.T) {
	const module = "../.."
	if *renew {
		if err := Record(module); err != nil {
			t.Fatal(err)
		}
		return
	}
	old, err := Released()
	if err != nil {
		t.Fatal(err)
	}
	now, _, err := Load(module)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range Breaks(old, now) {
		if !slices.Contains(harmless, b) {
			t.Error(b)
		}
	}
}

// harmless are changes that break no program. Empty it when you record a release.
var harmless []string

// TestBreaks: what breaks a program is noticed, and what adds to a package is none.
func TestBreaks(t *testing.T) {
	const released = "package p; type T struct{ A int }; func F(int) {}; type I interface{ M() }"
	for name, c := range map[string]struct {
		now    string
		breaks int
	}{
		"the same":               {released, 0},
		"an addition":            {released + "; func G() {}", 0},
		"a function is gone":     {"package p; type T struct{ A int }; type I interface{ M() }", 1},
		"another parameter":      {"package p; type T struct{ A int }; func F(string) {}; type I interface{ M() }", 1},
		"a field is gone":        {"package p; type T struct{ B int }; func F(int) {}; type I interface{ M() }", 1},
		"a method more to write": {"package p; type T struct{ A int }; func F(int) {}; type I interface{ M(); N() }", 1},
	} {
		if got := Breaks(check(t, released), check(t, c.now)); len(got) != c.breaks {
			t.Errorf("%s: %q", name, got)
		}
	}
	if got := Breaks(check(t, released), nil); len(got) != 1 {
		t.Errorf("without the package: %q", got)
	}
}

func check(t *testing.T, source string) []*types.Package {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	c := types.Config{Importer: importer.Default()}
	p, err := c.Check("p", fset, []*ast.File{f}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return []*types.Package{p}
}
