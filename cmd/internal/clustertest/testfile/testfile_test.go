package testfile

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestExamplesAreValid(t *testing.T) {
	for _, name := range Examples() {
		text := strings.ReplaceAll(string(Example(name)), "user: postgres", "user: root") // It may not exist here.
		if _, err := Parse([]byte(text), Overrides{}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	page, err := os.ReadFile("../../../../docs/testing/test-file.md")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Parse([]byte(strings.TrimPrefix(strings.Split(string(page), "```")[1], "yaml")),
		Overrides{}); err != nil {
		t.Errorf("the example of the manual: %v", err)
	}
}

const valid = `vars: {level: serializable}
nodes:
  - name: dcs
    auxiliary: true
    run: serve
  - &db
    name: db
    count: 3
    run: |
      first {{.Name}} {{.Dir}}
      second {{peers "{name}@{address}"}} {{list "dcs" "{index}" ";"}} {{address "dcs1"}}
client:
  type: postgres
  isolation: "{{.Vars.level}}"
workload:
  type: bank
duration: 30s
faults:
  - type: kill
    target: primary
`

func TestTemplatesAndDefaults(t *testing.T) {
	test, err := Parse([]byte(valid), Overrides{Vars: map[string]string{"level": "Read Committed"}})
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := test.Nodes(Paths{Data: "/d"})
	want := "first db2 /d/db2\nsecond db1@10.77.0.12,db2@10.77.0.13,db3@10.77.0.14 1 10.77.0.11\n"
	if err != nil || nodes[2].Run[0] != want {
		t.Errorf("got %q, %v", nodes[2].Run, err)
	}
	c := test.Client
	if c.Isolation != "read-committed" || c.Group != "db" || c.Port != 5432 || *c.Count != 6 || !*c.Pin {
		t.Errorf("the client is %+v", c)
	}
	if got := test.Workload.Guarantees(); !slices.Equal(got, []string{"durable", "no-overdraft"}) {
		t.Errorf("the guarantees are %q", got)
	}
}

func TestMergeKeys(t *testing.T) {
	text := strings.Replace(valid, "client:\n", "  - {name: spare, <<: *db}\nclient:\n  nodes: db\n", 1)
	test, err := Parse([]byte(text), Overrides{})
	if err != nil || len(test.Hosts()) != 7 || test.Hosts()[6].Name != "spare3" {
		t.Fatalf("got %+v, %v", test, err)
	}
}

func TestMistakesNameTheirLine(t *testing.T) {
	for _, c := range [][3]string{
		{"count: 3", "cuont: 3", `line 8: nodes has no key "cuont", did you mean count?`},
		{"count: 3", "count: 0", "line 8: count is 0"},
		{"count: 3", "count: three", `line 8: count: "three": expected a whole number`},
		{"count: 3", "count: 64", "line 8: there are 65 nodes"},
		{"count: 3", "count: 3\n    count: 4", "line 9: "},
		{"name: db", "name: dcs", "line 7: two groups"},
		{"name: db", "name: ../x", "line 7: the name"},
		{"    run: serve\n", "", `line 3: the nodes "dcs" need a command`},
		{"run: serve", "run: {{.Name}} x", "line 5: "},
		{"run: serve", "run: serve\n    files: {../x: y}", "line 6: the file"},
		{"run: serve", "run: serve\n    ready: 80", "line 6: ready: expected a mapping"},
		{"{{.Dir}}", "{{.Directory}}", "line 10: template: "},
		{`"dcs1"`, `"dcs2"`, "line 11: template: "},
		{"{{peers", "{{pears", `line 11: template: function "pears" not defined`},
		{".Vars.level", ".Vars.levle", "line 14: template: "},
		{"type: postgres", "type: redis", "line 14: isolation applies to the type postgres"},
		{"type: postgres", "type: mysql", `line 13: unknown type "mysql"`},
		{"type: bank", "type: bank\n  consistency: causal", "line 17: unknown consistency"},
		{"workload:\n  type: bank\n", "", "line 1: workload.type is missing"},
		{"30s", "30", "line 17: duration: \"30\": expected a time"},
		{"30s", "12s", "line 17: the duration is 12s, but the faults"},
		{"30s", "30h", "line 17: 30h0m0s at 200"},
		{"target: primary", "target: dcs1", "line 20: dcs1 is auxiliary"},
		{"target: primary", "target: db4", "line 20: unknown target"},
		{"target: primary", "nodes: dcs", "line 20: the fault has no target"},
		{"target: primary", "shape: bridge", "line 20: shape applies to the type partition"},
		{"type: kill", "type: wipe\n    files: ../*", "line 20: files is"},
		{"type: kill", "type: wipe\n    files: /var/*", "line 20: files is"},
		{"type: kill", "type: command", "line 19: a fault of the type command needs run"},
		{"type: postgres\n  isolation: \"{{.Vars.level}}\"", "type: adapter\n  command: x", "line 20: the primary"},
		{"duration: 30s", "interval: 1ns", "line 17: the interval"},
		{"run: serve", `run: "{{range 99999999999}}x{{end}}"`, "line 5: template: "},
		{valid, "# nothing", "line 1: the file has 0 YAML documents"},
		{valid, "nodes: &a [*a]", "line 1: "},
	} {
		_, err := Parse([]byte(strings.Replace(valid, c[0], c[1], 1)), Overrides{})
		if err == nil || !strings.HasPrefix(err.Error(), c[2]) {
			t.Errorf("%q: got %v, want %s", c[1], err, c[2])
		}
	}
}

func TestMistakesNameTheirFlag(t *testing.T) {
	for flag, o := range map[string]Overrides{"--set": {Vars: map[string]string{"x": "1"}},
		"--workload": {Workload: "x"}, "--duration": {Duration: time.Second}, "--clients": {Clients: 9999},
		"--consistency": {Consistency: "x"}} {
		if _, err := Parse([]byte(valid), o); err == nil || !strings.HasPrefix(err.Error(), flag+": ") {
			t.Errorf("%s: got %v", flag, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(valid))
	f.Add(Example("patroni"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if test, err := Parse(text, Overrides{}); err == nil {
			if _, err := test.Nodes(Paths{}); err != nil {
				t.Errorf("a valid file cannot be expanded: %v", err)
			}
		}
	})
}
