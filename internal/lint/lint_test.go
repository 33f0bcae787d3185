// Package lint tests the rules of this code base: which packages may import which, what a protocol
// may use, how large files and functions may grow, and what needs a comment. Each failure names the
// rule and its reason.
package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// impure is what a process must not import: it would no longer be a function
// of its inputs.
var impure = []string{"os", "net", "sync", "sync/atomic", "context", "log", "log/slog", "math/rand",
	"math/rand/v2", "crypto/rand", "runtime", "unsafe", "reflect"}

// drawers are names that say nothing of what is inside.
var drawers = []string{"util", "utils", "common", "helper", "helpers", "misc", "base", "types", "pkg", "lib"}

const (
	maxFunc    = 70  // lines: a function fits a screen
	maxFile    = 500 // lines: beyond it, find the seam
	maxColumns = 120 // hard; 100 is the aim
)

// A source is one Go file of the module.
type source struct {
	dir  string // its directory, slashes, relative to the root
	path string
	text []byte
	file *ast.File
	fset *token.FileSet
	test bool
}

func sources(t *testing.T) []source {
	t.Helper()
	var all []source
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() {
			nested := path != root && exists(filepath.Join(path, "go.mod"))
			if nested || name == "testdata" || len(name) > 2 && name[0] == '.' {
				return filepath.SkipDir
			}
			return nil
		}
		if filepath.Ext(name) != ".go" || strings.HasSuffix(name, ".pb.go") || strings.HasSuffix(name, ".pb.gw.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		s, err := parse(filepath.ToSlash(rel), text)
		all = append(all, s)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// parse returns the source of a file, whose path is relative to the root.
func parse(name string, text []byte) (s source, err error) {
	s = source{dir: path.Dir(name), path: name, text: text, fset: token.NewFileSet()}
	s.test = strings.HasSuffix(name, "_test.go")
	s.file, err = parser.ParseFile(s.fset, name, text, parser.ParseComments)
	return s, err
}

func exists(path string) bool { _, err := os.Stat(path); return err == nil }

// imports returns the imported paths; those of the module without its name.
func (s *source) imports() (packages, others []string) {
	for _, i := range s.file.Imports {
		path := strings.Trim(i.Path.Value, `"`)
		if dir, ok := strings.CutPrefix(path, "althing/"); ok {
			packages = append(packages, dir)
		} else if path == "althing" {
			packages = append(packages, ".")
		} else {
			others = append(others, path)
		}
	}
	return packages, others
}

// level returns where a package stands, by the longest name that fits it.
func level(dir string) (int, bool) {
	if f, ok := levels[dir]; ok {
		return f, true
	}
	for dir = filepath.Dir(dir); dir != "."; dir = filepath.Dir(dir) {
		if f, ok := levels[dir+"/*"]; ok {
			return f, true
		}
		if f, ok := levels[dir]; ok {
			return f, true // a package inside a package
		}
	}
	return 0, false
}

func within(dir, other string) bool { return strings.HasPrefix(dir, other+"/") }

// A complaint is called for each violation of a rule.
type complaint func(format string, args ...any)

var rules = map[string]func([]source, complaint){
	"levels": checkLevels, "hosts": checkHosts, "purity": checkPurity, "send-now": checkSendNow,
	"names": checkNames, "sizes": checkSizes, "docs": checkDocs, "tiers": checkTiers,
	"independence": checkIndependence,
}

func TestRules(t *testing.T) {
	all := sources(t)
	for name, check := range rules {
		t.Run(name, func(t *testing.T) { check(all, t.Errorf) })
	}
}

// TestRulesBite adds one violation to the code and requires that its rule complains, about that.
func TestRulesBite(t *testing.T) {
	all := sources(t)
	tried := map[string]bool{}
	for _, v := range []struct{ rule, path, text string }{
		{"levels", "clock/planted.go", `import _ "althing/crdt"`},
		{"levels", "server/kv/planted.go", `import _ "althing/server/etcd"`},
		{"levels", "server/grpcserver/planted.go", `import _ "althing/server/telemetry"`},
		{"levels", "protocol/internal/reads/planted.go", `import _ "althing/protocol/raft"`},
		{"levels", "nowhere/planted.go", ""},
		{"tiers", "internal/load/planted.go", `import _ "althing/server/kv"`},
		{"tiers", "clock/planted.go", `import _ "althing/trace"`},
		{"independence", "server/etcd/planted.go", `import _ "althing/protocol/raft"`},
		{"independence", "server/node/planted.go", `import _ "google.golang.org/grpc/codes"`},
		{"independence", "server/rsm/planted.go", `import _ "github.com/cockroachdb/pebble/v2/vfs"`},
		{"tiers", "server/rsm/planted.go", `import _ "althing"`},
		{"hosts", "server/node/planted.go", `import _ "althing/protocol/raft"`},
		{"hosts", "server/node/transport/planted.go", `import _ "althing/protocol/raft"`},
		{"hosts", "cmd/internal/maelstrom/planted.go", `import _ "althing/protocol"`},
		{"hosts", "world/planted.go", `import _ "althing/protocol/vr"`},
		{"hosts", "protocol/raft/planted.go", `import _ "althing/protocol/vr"`},
		{"purity", "protocol/raft/planted.go", `import _ "os"`},
		{"purity", "protocol/internal/reads/planted.go", `import _ "example.com/rand"`},
		{"purity", "process/planted.go", "func planted() { go planted() }"},
		{"purity", "protocol/vr/planted.go", "var planted = time.Now()"},
		{"send-now", "protocol/raft/planted.go", "func planted(o *process.Output) {\n\to.SendNow(1, nil)\n}"},
		{"names", "internal/planted/planted.go", ""},
		{"sizes", "clock/planted.go", strings.Repeat("\n", maxFile)},
		{"sizes", "clock/planted.go", "func planted() {" + strings.Repeat("\n", maxFunc) + "}"},
		{"sizes", "server/etcd/planted_test.go", "//" + strings.Repeat(" x", maxColumns/2)},
		{"docs", "clock/planted.go", "func Planted() {}"},
		{"docs", "server/kv/planted.go", "type Planted struct{}"},
		{"docs", "server/kv/planted.go", "// A T is documented.\ntype T struct{}\n\nfunc (T) Planted() {}"},
		{"docs", "internal/planted/planted.go", ""},
	} {
		name := "planted"
		if v.rule == "names" {
			name = "util"
		}
		s, err := parse(v.path, []byte("package "+name+"\n\n"+v.text+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		tried[v.rule] = true
		said := 0
		rules[v.rule](append(slices.Clip(all), s), func(format string, args ...any) {
			if strings.Contains(fmt.Sprintf(format, args...), "planted") {
				said++
			}
		})
		if said == 0 {
			t.Errorf("%s says nothing about %s with %.40q", v.rule, v.path, v.text)
		}
	}
	for name := range rules {
		if !tried[name] {
			t.Errorf("no violation of %s was tried", name)
		}
	}
}
