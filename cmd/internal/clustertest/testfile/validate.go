package testfile

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"althing/internal/nearest"
)

const (
	// MaxBytes bounds a file.
	MaxBytes = 1 << 20
	// maxNodes bounds the nodes of all groups, which share one machine and one /24 network.
	maxNodes = 64
	// maxClients bounds the clients. Each adapter is a process.
	maxClients = 256
	// maxOperations bounds rate times duration, because the checkers hold the history in memory.
	maxOperations = 1_000_000
)

// Overrides are the flags that replace values of the file. Zero values replace nothing.
type Overrides struct {
	Vars                  map[string]string
	Workload, Consistency string
	Duration              time.Duration
	Seed                  uint64
	Clients, Rate         int
}

// Parse reads and validates a file. An error names its line, or the flag that is at fault.
func Parse(text []byte, o Overrides) (*Test, error) {
	t := new(Test)
	lines, err := decode(text, t)
	if err != nil {
		return nil, err
	}
	v := &validator{Test: t, lines: lines, flags: map[string]string{}}
	v.override(o)
	v.groups()
	v.load()
	v.placement()
	v.faults()
	if v.err == nil {
		v.render(Paths{})
	}
	if v.err != nil {
		return nil, v.err
	}
	return t, nil
}

// Remote returns the test for a cluster that is already running: it has no nodes and no faults.
func Remote(c Client, endpoints int, o Overrides) (*Test, error) {
	t := &Test{Name: c.Type, Client: c, Workload: Workload{Type: Register}}
	v := &validator{Test: t, flags: map[string]string{"client.reads": "--reads", "client.isolation": "--isolation",
		"duration": "--duration"}}
	t.Client.Count = new(max(6, clientsPerNode*endpoints))
	v.override(o)
	v.load()
	return t, v.err
}

// A validator checks a Test and fills in its defaults. It keeps the first error.
type validator struct {
	*Test
	lines map[string]int    // by path
	flags map[string]string // the flag that has set a path
	err   error
}

// expect notes an error unless ok. A missing value is reported at the line of its parent.
func (v *validator) expect(ok bool, path, format string, args ...any) bool {
	if ok || v.err != nil {
		return ok
	}
	message := fmt.Sprintf(format, args...)
	if flag, set := v.flags[path]; set {
		v.err = fmt.Errorf("%s: %s", flag, message)
		return false
	}
	for v.lines[path] == 0 && path != "" {
		path = path[:max(strings.LastIndexByte(path, '.'), 0)]
	}
	v.err = fmt.Errorf("line %d: %s", v.lines[path], message)
	return false
}

func lastKey(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }

// choice returns a value that is one of the choices. It may refer to variables.
func (v *validator) choice(value, path string, choices ...string) string {
	if value == "" {
		v.expect(false, path, "%s is missing: expected one of %s", path, strings.Join(choices, ", "))
		return ""
	}
	value = strings.ReplaceAll(strings.ToLower(v.expand(value, path, v.constants())), " ", "-")
	v.expect(slices.Contains(choices, value), path, "unknown %s %q%s Expected one of %s", lastKey(path), value,
		orPeriod(nearest.Question(value, choices)), strings.Join(choices, ", "))
	return value
}

func (v *validator) number(n *int, path string, otherwise, high int) *int {
	if n == nil {
		return &otherwise
	}
	if !v.expect(1 <= *n && *n <= high, path, "%s is %d: expected 1 to %d", lastKey(path), *n, high) {
		return &otherwise
	}
	return n
}

func (v *validator) port(port int, path string) {
	v.expect(0 <= port && port <= 65535, path, "port is %d: expected 1 to 65535", port)
}

// only rejects the keys that belong to another type.
func (v *validator) only(path, is string, owners map[string][]string) {
	for _, key := range slices.Sorted(maps.Keys(owners)) {
		v.expect(v.lines[join(path, key)] == 0 || slices.Contains(owners[key], is), join(path, key),
			"%s applies to the type %s, and not to %s", key, strings.Join(owners[key], " or "), is)
	}
}

func (d *Duration) or(otherwise time.Duration) { d.Duration = cmp.Or(d.Duration, otherwise) }

func (v *validator) override(o Overrides) {
	for _, name := range slices.Sorted(maps.Keys(o.Vars)) {
		v.flags["vars."+name] = "--set"
		_, declared := v.Vars[name]
		if v.expect(declared, "vars."+name, "the file has no variable %q: it has %q", name,
			slices.Sorted(maps.Keys(v.Vars))) {
			v.Vars[name] = Scalar(o.Vars[name])
		}
	}
	if o.Workload != "" && o.Workload != v.Workload.Type { // The other settings of the old workload do not apply.
		v.Workload, v.flags["workload.type"] = Workload{Type: o.Workload, Rate: v.Workload.Rate}, "--workload"
		delete(v.lines, "workload.cas")
	}
	if o.Consistency != "" {
		v.Workload.Consistency, v.flags["workload.consistency"] = o.Consistency, "--consistency"
	}
	if o.Duration != 0 {
		v.Duration.Duration, v.flags["duration"] = o.Duration, "--duration"
	}
	if o.Clients != 0 {
		v.Client.Count, v.flags["client.count"] = &o.Clients, "--clients"
	}
	if o.Rate != 0 {
		v.Workload.Rate, v.flags["workload.rate"] = &o.Rate, "--rate"
	}
	v.Seed = cmp.Or(o.Seed, v.Seed)
}

var groupName = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,30}[a-z-])?$`)

func (v *validator) groups() {
	v.expect(len(v.Groups) > 0, "nodes", "the file has no nodes")
	total := 0
	for i := range v.Groups {
		g, path := &v.Groups[i], fmt.Sprint("nodes.", i)
		g.Name = cmp.Or(g.Name, "n")
		v.expect(groupName.MatchString(g.Name) && g.Name != "client", path+".name", "the name %q cannot begin host "+
			"names: expected lower-case letters, digits and hyphens, with no digit first or last, and not \"client\"",
			g.Name)
		v.expect(v.group(g.Name) == g, path+".name", "two groups have the name %q", g.Name)
		g.Count = v.number(g.Count, path+".count", 1, maxNodes)
		total += *g.Count
		v.expect(total <= maxNodes, path+".count", "there are %d nodes: expected at most %d", total, maxNodes)
		v.expect(len(g.Run) > 0 && !slices.Contains(g.Run, ""), path+".run", "the nodes %q need a command: add run",
			g.Name)
		v.port(g.Ready.Port, path+".ready.port")
		g.Ready.Timeout.or(time.Minute)
		v.account(g.User, path+".user")
		v.localFiles(g.Files, path+".files")
	}
}

// account checks a user. Only root can switch users; other runs ignore the setting.
func (v *validator) account(name, path string) {
	if name != "" && os.Geteuid() == 0 {
		_, err := user.Lookup(name)
		v.expect(err == nil, path, "this machine has no user %q: create it, or name another one, such as nobody", name)
	}
}

func (v *validator) localFiles(files map[string]string, path string) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		v.expect(filepath.IsLocal(name) && !strings.Contains(name, "{{"), join(path, name),
			"the file %q: expected a relative path without .. and without a template", name)
	}
}

// group returns the group with a name, or nil.
func (t *Test) group(name string) *Group {
	if i := slices.IndexFunc(t.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return &t.Groups[i]
	}
	return nil
}

func (t *Test) groupNames() (names []string) {
	for _, g := range t.Groups {
		names = append(names, g.Name)
	}
	return names
}
