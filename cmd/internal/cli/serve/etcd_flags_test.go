package serve

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/process"
	"althing/server/discovery"
	"althing/server/etcd/token"
	"althing/server/telemetry"
)

// What a flag of etcd does here.
const (
	nothing = "nothing" // there is no other value
	works   = "works"   // the member starts with something else
	logged  = "logged"  // nothing changes, and the log says so
	refused = "stops"   // the member does not start, and the message says why
)

// etcdsFlags has every flag that the help of etcd lists in 3.4 to 3.7 and in the development version after
// it, but for --config-file and --version: its name, a value, what it does, and a flag that it needs.
const etcdsFlags = `
name x works
data-dir x works
wal-dir x works
snapshot-count 7 works
heartbeat-interval 50 works
election-timeout 2000 works
initial-election-tick-advance false logged
listen-peer-urls https://localhost:1 works
listen-client-urls https://localhost:1 works
listen-client-http-urls http://localhost:1 works
max-wals 7 logged
max-snapshots 7 logged
memory-mlock true logged
quota-backend-bytes 4294967296 works
backend-bbolt-freelist-type array logged
backend-batch-interval 1s logged
backend-batch-limit 7 logged
max-txn-ops 7 works
max-request-bytes 10000 works
max-concurrent-streams 7 works
grpc-keepalive-min-time 1s works
grpc-keepalive-interval 1s works
grpc-keepalive-timeout 1s works
socket-reuse-port true works
socket-reuse-address true works
enable-grpc-gateway false works
raft-read-timeout 1s logged
raft-write-timeout 1s logged
feature-gates InitialCorruptCheck=true works

initial-advertise-peer-urls http://localhost:1 works
initial-cluster default=https://localhost:2380,b=https://localhost:1 works
initial-cluster-state existing works
initial-cluster-token x works
advertise-client-urls http://localhost:1 works
discovery https://x.example/1 stops
discovery-proxy http://x.example:1 stops
discovery-fallback proxy logged
discovery-token x works --discovery-endpoints=localhost:1
discovery-endpoints localhost:1 works --discovery-token=x
discovery-dial-timeout 1s works
discovery-request-timeout 1s works
discovery-keepalive-time 1s works
discovery-keepalive-timeout 1s works
discovery-insecure-transport false works
discovery-insecure-skip-tls-verify true works
discovery-cert x works
discovery-key x works
discovery-cacert x works
discovery-user x works
discovery-password x works
discovery-srv x.example works
discovery-srv-name x works
strict-reconfig-check false works
pre-vote false logged
auto-compaction-retention 7 works
auto-compaction-mode revision works --auto-compaction-retention=7

cert-file x works
key-file x works
client-cert-auth true works
client-cert-file x works
client-key-file x works
client-crl-file x works
client-cert-allowed-hostname x works
trusted-ca-file x works
auto-tls true works
peer-cert-file x works
peer-key-file x works
peer-client-cert-auth true works
peer-client-cert-file x works
peer-client-key-file x works
peer-trusted-ca-file x works
peer-cert-allowed-cn x works
peer-cert-allowed-hostname x works
peer-auto-tls true works
self-signed-cert-validity 7 works
peer-crl-file x works
peer-skip-client-san-verification true works
cipher-suites TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 works
cors https://x.example works
host-whitelist x works
tls-min-version TLS1.3 works
tls-max-version TLS1.2 works

auth-token jwt,sign-method=HS256,priv-key=serve.go,ttl=2h works
bcrypt-cost 5 works
auth-token-ttl 7200 works

enable-pprof true works
metrics extensive logged
listen-metrics-urls http://localhost:1 works
logger zap nothing
log-outputs stdout works
log-level debug works
log-format console works
enable-log-rotation true logged
log-rotation-config-json {"maxsize":7} logged
warning-unary-request-duration 1s works
enable-distributed-tracing true logged
distributed-tracing-address localhost:1 logged
distributed-tracing-service-name x logged
distributed-tracing-instance-id x logged
distributed-tracing-sampling-rate 7 logged

corrupt-check-time 1h works
compact-hash-check-time 2h works --feature-gates=CompactHashCheck=true
compaction-batch-limit 7 logged
compaction-sleep-interval 1s logged
watch-progress-notify-interval 5s works
warning-apply-duration 1s logged
bootstrap-defrag-threshold-megabytes 7 logged
max-learners 7 works
downgrade-check-time 1s logged
snapshot-catchup-entries 7 logged
force-new-cluster true works
unsafe-no-fsync true logged
v2-deprecation gone logged

experimental-initial-corrupt-check true works
experimental-corrupt-check-time 1h works
experimental-compact-hash-check-enabled true works
experimental-compact-hash-check-time 2h works --feature-gates=AllAlpha=true
experimental-enable-lease-checkpoint true logged
experimental-enable-lease-checkpoint-persist true logged
experimental-compaction-batch-limit 7 logged
experimental-compaction-sleep-interval 1s logged
experimental-peer-skip-client-san-verification true works
experimental-watch-progress-notify-interval 5s works
experimental-warning-apply-duration 1s logged
experimental-warning-unary-request-duration 1s works
experimental-txn-mode-write-with-shared-buffer false logged
experimental-bootstrap-defrag-threshold-megabytes 7 logged
experimental-stop-grpc-service-on-defrag true logged
experimental-memory-mlock true logged
experimental-max-learners 7 works
experimental-snapshot-catchup-entries 7 logged
experimental-snapshot-catch-up-entries 7 logged
experimental-wait-cluster-ready-timeout 1s logged
experimental-enable-distributed-tracing true logged
experimental-distributed-tracing-address localhost:1 logged
experimental-distributed-tracing-service-name x logged
experimental-distributed-tracing-instance-id x logged
experimental-distributed-tracing-sampling-rate 7 logged
experimental-downgrade-check-time 1s logged
experimental-set-member-localaddr true logged
experimental-backend-bbolt-freelist-type map logged
experimental-enable-v2v3 x logged

enable-v2 true logged
proxy on stops
proxy-failure-wait 7 logged
proxy-refresh-interval 7 logged
proxy-dial-timeout 7 logged
proxy-write-timeout 7 logged
proxy-read-timeout 7 logged
next-cluster-version-compatible true logged
debug true logged
log-package-levels x=DEBUG logged
`

// Certificates with which every flag of TLS has a meaning. Nobody reads them here.
const certificates = "--listen-client-urls=https://localhost:2379 --cert-file=c --key-file=k --trusted-ca-file=a " +
	"--listen-peer-urls=https://localhost:2380 --peer-cert-file=c --peer-key-file=k --peer-trusted-ca-file=a " +
	"--client-cert-file=c --client-key-file=k --peer-client-cert-file=c --peer-client-key-file=k"

// TestEveryFlagOfEtcd: each flag works, is accepted with a line in the log, or stops the start with a reason.
func TestEveryFlagOfEtcd(t *testing.T) {
	for line := range strings.Lines(etcdsFlags) {
		row := strings.Fields(line)
		if len(row) == 0 {
			continue
		}
		flag, value, want := "--"+row[0], row[1], row[2]
		beside := strings.Fields(certificates)
		if beside = append(beside, row[3:]...); strings.HasSuffix(flag, "auto-tls") {
			beside = []string{"--listen-client-urls=https://localhost:2379",
				"--listen-peer-urls=https://localhost:2380", "--auto-tls", "--peer-auto-tls", flag + "=false"}
		}
		without, _ := startOf(t, beside...)
		with, err := startOf(t, append(beside, flag+"="+value)...)
		said := strings.Join(with.Warnings, "\n")
		with.Warnings = without.Warnings
		got := logged
		switch {
		case err != nil:
			if got = refused; !strings.Contains(err.Error(), flag) {
				t.Errorf("%s is not in the message: %v", flag, err)
			}
		case !reflect.DeepEqual(with, without):
			got = works
		case !strings.Contains(said, strings.TrimPrefix(flag, "--experimental-")):
			got = nothing
		}
		if got != want {
			t.Errorf("%s=%s %s, want %s: %v", flag, value, got, want, err)
		}
	}
}

// A start is what a command line comes to.
type start struct {
	instance.Config
	outlets  []telemetry.Outlet
	registry *clientv3.ConfigSpec
	srv      discovery.SRV
	tokens   time.Duration // that one is valid
	finds    bool          // the founding members
}

// startOf returns the start of a member under the name of etcd, without what cannot be compared.
func startOf(t *testing.T, args ...string) (start, error) {
	t.Helper()
	parse := newParser(t, true)
	s, err := parse(args...)
	if err != nil {
		return start{}, err
	}
	p, err := s.Config()
	if err != nil {
		return start{}, err
	}
	c := &p.Member
	text, err := c.Tokens.Issue([]byte("secret"), token.Claims{User: "x"})
	if err != nil {
		t.Fatal(err)
	}
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(text, &claims); err != nil {
		t.Fatal(err)
	}
	// With go test -json, os.Stdout and os.Stderr are one file.
	streams := terminal.Output{Out: bytes.NewBufferString("out"), Err: bytes.NewBufferString("err")}
	outlets := s.outlets(&streams, p.LogLevel)
	one := start{*p, outlets, s.registryClient(), s.srv(),
		time.Until(claims.ExpiresAt.Time).Round(time.Hour), c.Discover != nil}
	one.Member.Discover, one.Member.Protocol, one.Member.Tokens = nil, process.Protocol{}, nil
	return one, nil
}
