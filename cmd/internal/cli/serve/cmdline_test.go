package serve

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"althing/cmd/internal/etcdcompat"
	"althing/cmd/internal/instance"
)

// newParser returns a parser that is set up like that of the program, with serve as its only command.
func newParser(t *testing.T, etcd bool) func(args ...string) (*Command, error) {
	t.Helper()
	var c struct {
		Serve Command `cmd:""`
	}
	program := "althing"
	if etcd {
		program = etcdcompat.ProgramName
	}
	line := etcdcompat.NewCommandLine(program)
	parser, err := kong.New(&c, kong.PostBuild(line.Install))
	if err != nil {
		t.Fatal(err)
	}
	return func(args ...string) (*Command, error) {
		args, err := line.Rewrite(append([]string{"serve"}, args...))
		if err != nil {
			return nil, err
		}
		context, err := parser.Parse(args)
		if err != nil {
			return nil, err
		}
		c.Serve.SetOrigin(line.Origin(context))
		return &c.Serve, nil
	}
}

// configOf returns what a member would be started with.
func configOf(t *testing.T, etcd bool, args ...string) (*instance.Config, error) {
	t.Helper()
	parse := newParser(t, etcd)
	s, err := parse(args...)
	if err != nil {
		return nil, err
	}
	return s.Config()
}

// TestSpelling: a flag may be written in every way that package flag of Go reads.
func TestSpelling(t *testing.T) {
	parse := newParser(t, false)
	for _, line := range []string{
		"--name=x --enable-pprof --snapshot-count=7", "-name=x -enable-pprof=true -snapshot-count 7",
		"-name x --enable-pprof=T --snapshot-count 7", "--snapshot-count=7 -enable-pprof=1 --name x",
	} {
		s, err := parse(strings.Fields(line)...)
		if err != nil || s.Name != "x" || !s.EnablePprof || s.SnapshotCount != 7 {
			t.Errorf("%s: %+v: %v", line, s, err)
		}
	}
	s, err := parse("--initial-cluster-token", "-x", "-enable-pprof=f")
	if err != nil || s.InitialClusterToken != "-x" || s.EnablePprof {
		t.Errorf("a value that begins with a dash: %+v: %v", s, err)
	}
	for _, line := range []string{"--name", "name", "-nmae=x", "--enable-pprof false", "---name=x", "-=x"} {
		if s, err := parse(strings.Fields(line)...); err == nil {
			t.Errorf("%s: no error, but %+v", line, s)
		}
	}
}

// TestEtcdsEnvironment: an empty variable is not set, and a strange one is remarked on.
func TestEtcdsEnvironment(t *testing.T) {
	t.Setenv("ETCD_SNAPSHOT_COUNT", "7")
	t.Setenv("ETCD_HEARTBEAT_INTERVAL", "")
	t.Setenv("ETCD_VERSION", "v3.5.0")
	t.Setenv("ETCD_PRE_VOTE", "true")
	t.Setenv("ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL", "7s")
	parse := newParser(t, false)
	s, err := parse("--name=x")
	if err != nil {
		t.Fatal(err)
	}
	if s.SnapshotCount != 7 || s.HeartbeatInterval != 100 || s.Version ||
		s.WatchProgressNotifyInterval != 7*time.Second {
		t.Errorf("%+v", s)
	}
	all := strings.Join(s.origin.Warnings, "\n")
	if !strings.Contains(all, "ETCD_VERSION") || !strings.Contains(all, "--pre-vote") {
		t.Errorf("remarks: %q", all)
	}
}

// A configuration file with what the sample of etcd has.
const etcdsFile = `# a member
name: 'of-file'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
max-wals: 5
cors:
discovery:
discovery-fallback: 'proxy'
discovery-srv:
initial-cluster:
initial-cluster-state: 'new'
strict-reconfig-check: false
grpc-keepalive-interval: 7200000000000
client-transport-security:
  # a comment
  cert-file:
  client-cert-auth: false
  auto-tls: false
peer-transport-security:
  cert-file: of-file
  allowed-cn:
log-level: debug
logger: zap
log-outputs: [stderr]
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`

// TestEtcdsFile: under the name of etcd, a configuration file is all that counts.
func TestEtcdsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd.conf.yml")
	if err := os.WriteFile(file, []byte(etcdsFile), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, etcd := range []bool{false, true} {
		t.Setenv("ETCD_INITIAL_CLUSTER_TOKEN", "of-environment")
		parse := newParser(t, etcd)
		s, err := parse("-config-file", file, "-name", "of-line")
		if err != nil {
			t.Fatal(err)
		}
		want := []string{"of-line", "of-environment"}
		if etcd {
			want = []string{"of-file", "althing-cluster"}
		}
		if got := []string{s.Name, s.InitialClusterToken}; !slices.Equal(got, want) {
			t.Errorf("as etcd %v: %q, want %q", etcd, got, want)
		}
		if s.PeerCertFile != "of-file" || s.CertFile != "" || len(s.CipherSuites) != 2 || s.SnapshotCount != 10000 {
			t.Errorf("as etcd %v: %+v", etcd, s)
		}
		if ignored := strings.Contains(strings.Join(s.origin.Warnings, "\n"), "--name, "+
			"ETCD_INITIAL_CLUSTER_TOKEN"); ignored != etcd {
			t.Errorf("as etcd %v: remarks %q", etcd, s.origin.Warnings)
		}
	}
}

// TestUsualLines: command lines as people have them for containers, and what other members are told.
func TestUsualLines(t *testing.T) {
	for _, c := range []struct{ line, peers, founders string }{
		{"", "http://localhost:2380", "default"},
		{"--name=x --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://0.0.0.0:2379 " +
			"--listen-peer-urls=http://0.0.0.0:2380", "http://localhost:2380", "x"},
		{"--listen-client-urls=http://0.0.0.0:2379,http://0.0.0.0:4001 --advertise-client-urls=http://localhost:2379 " +
			"--listen-peer-urls=http://[::]:2380", "http://localhost:2380", "default"},
		{"--name=a --initial-advertise-peer-urls=http://127.0.0.1:2380 --initial-cluster-state=new " +
			"--initial-cluster=a=http://localhost:2380,b=http://b:2380", "http://localhost:2380", "a,b"},
		{"--data-dir=/etcd-data --listen-peer-urls=http://0.0.0.0:7001 --snapshot-count=0 --quota-backend-bytes=-1 " +
			"--listen-client-urls=http://0.0.0.0:1 --listen-client-urls=http://127.0.0.1:1", "http://localhost:7001",
			"default"},
	} {
		p, err := configOf(t, true, strings.Fields(c.line)...)
		if err != nil {
			t.Errorf("%s: %v", c.line, err)
			continue
		}
		m := &p.Member
		founders := strings.Join(slices.Sorted(maps.Keys(m.Founders)), ",")
		if peers := strings.Join(m.PeerURLs, ","); peers != c.peers || founders != c.founders {
			t.Errorf("%s: %s, found by %s", c.line, peers, founders)
		}
	}
}
