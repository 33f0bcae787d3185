package serve

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"althing/cmd/internal/etcdcompat"
)

func TestConfigFile(t *testing.T) {
	flags := serveFlags(t)
	for name, c := range map[string]struct{ text, want string }{
		"unknown key": {"name: a\nnmae: b\n", `2:1: there is no flag "nmae"`},
		"unknown keys": {"nmae: b\nname: a\npeer-transport-security:\n  cert: x\n",
			`1:1: there is no flag "nmae", did you mean name?; 4:3: there is no flag "cert"`},
		"no section":    {"client-transport-security: x\n", "1:28: client-transport-security: expected lines"},
		"twice":         {"name: a\nname: b\n", "2:1"},
		"twice, quoted": {"name: a\n\"name\": b\n", "2:1"},
		"wrong type":    {"name: a\n\nheartbeat-interval: soon\n", "3:21: heartbeat-interval: expected"},
		"a fraction":    {"max-txn-ops: 1.5\n", "1:14: max-txn-ops"},
		"not a boolean": {"client-cert-auth: 3\n", "1:19: client-cert-auth"},
		"octal":         {"max-txn-ops: 010\n", "1:14: expected a number without a leading zero"},
		"a mapping":     {"join:\n  a: b\n", "2:"},
		"list in list":  {"join: [[a]]\n", "1:8: expected a value, not a list in a list"},
		"an anchor":     {"name: &x a\n", "expected a value"},
		"no mapping":    {"- name\n", "1:1: expected lines"},
		"two documents": {"name: a\n---\nname: b\n", "more than one YAML document"},
		"itself":        {"config-file: x\n", `there is no flag "config-file"`},
		"no YAML":       {"name: [a\n", "1:7"},
	} {
		v, err := etcdcompat.ParseConfig([]byte(c.text), flags)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, %v; want %q", name, v, err, c.want)
		}
	}
	const good = "\ufeff# mine\r\nname: 'no'\nelection-timeout: 500\njoin:\n- http://a:1\n- http://b:1\n"
	file := filepath.Join(t.TempDir(), "good.yaml")
	if err := os.WriteFile(file, []byte(good), 0o600); err != nil {
		t.Fatal(err)
	}
	v, err := etcdcompat.ReadConfig(file, flags)
	if err != nil || v["name"] != "no" || v["election-timeout"] != "500" || v["join"] != "http://a:1,http://b:1" {
		t.Errorf("%v: %v", v, err)
	}
	const nested = "discovery-config:\n  token: t\n  client:\n    endpoints: [a, b]\n    dial-timeout: 7\n" +
		"    secure:\n      cacert: c\n    auth: {username: u}\n"
	v, err = etcdcompat.ParseConfig([]byte(nested), flags)
	if want := map[string]string{"discovery-token": "t", "discovery-endpoints": "a,b", "discovery-dial-timeout": "7ns",
		"discovery-cacert": "c", "discovery-user": "u"}; err != nil || !maps.Equal(v, want) {
		t.Errorf("%v: %v", v, err)
	}
	for _, empty := range []string{"", "# nothing\n", "---\n", "name:\nmax-wals: ~\npeer-transport-security:\n"} {
		if v, err := etcdcompat.ParseConfig([]byte(empty), flags); err != nil || len(v) != 0 {
			t.Errorf("%q: %v: %v", empty, v, err)
		}
	}
	big := filepath.Join(t.TempDir(), "big.yaml")
	if err := os.WriteFile(big, bytes.Repeat([]byte("#"), etcdcompat.MaxConfigBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := etcdcompat.ReadConfig(big, flags); err == nil || !strings.Contains(err.Error(), "the limit is") {
		t.Errorf("a file without end: %v", err)
	}
}

func serveFlags(t testing.TB) []*kong.Flag {
	t.Helper()
	parser, err := kong.New(new(Command))
	if err != nil {
		t.Fatal(err)
	}
	return parser.Model.Flags
}

// The command line comes before the environment, and that before the file.
func TestPrecedence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "c.yaml")
	text := "name: of-file\ninitial-cluster-token: of-file\ndata-dir: of-file\nelection-timeout: 600\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("ALTHING_NAME", "of-env")
	t.Setenv("ALTHING_DATA_DIR", "of-env")
	t.Setenv("ETCD_NAME", "of-somebody-else")
	s, err := newParser(t, false)("--config-file", file, "--data-dir=of-line")
	if err != nil {
		t.Fatal(err)
	}
	if s.DataDir != "of-line" || s.Name != "of-env" || s.InitialClusterToken != "of-file" || s.ElectionTimeout != 600 ||
		s.HeartbeatInterval != 100 {
		t.Errorf("%+v", s)
	}
}

func FuzzParseConfig(f *testing.F) {
	flags := serveFlags(f)
	for _, s := range []string{
		"name: a\n", "join: [a, b]\n", "- a\n", "name: &x [*x]\n", "{name: 'a'}", "\x00", "a: !!binary x",
		"join:\n  - a\n  -\n", "name: |\n  a\n", "? a\n: b\n", "<<: {name: a}\n",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		values, err := etcdcompat.ParseConfig(b, flags)
		for k := range values {
			if err == nil && etcdcompat.ConfigFlag(flags, k) == nil {
				t.Errorf("%q is no flag", k)
			}
		}
	})
}
