package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"althing/cmd/internal/cli/manual"
	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/etcdcompat"
	"althing/internal/terminal"
)

// How commands end.
const (
	exitOK, exitBad        = terminal.ExitOK, terminal.ExitBad
	exitUsage, exitUnknown = terminal.ExitUsage, terminal.ExitUnknown
)

// command runs a command line as main does.
func command(args ...string) (code int, out, err string) {
	var o, e bytes.Buffer
	code = run(args, terminal.Output{Out: &o, Err: &e})
	return code, o.String(), e.String()
}

func TestServeFlags(t *testing.T) {
	for _, c := range []struct {
		args string
		want string // each word of it is in the message
	}{
		{"--name=", "--name= expected"},
		{"--name=a=b", "--name=a=b"},
		{"--protocol=paxos99", "--protocol=paxos99 expected raft"},
		{"--protocol=causal", "--protocol=causal one order"},
		{"--log-level=loud", "--log-level=loud debug warn"},
		{"--log-format=xml", "--log-format xml"},
		{"--listen-client-urls=127.0.0.1:2379", "--listen-client-urls=127.0.0.1:2379 http://"},
		{"--listen-client-urls=http://127.0.0.1", "--listen-client-urls=http://127.0.0.1 port"},
		{"--listen-client-urls=http://:2379", "--listen-client-urls=http://:2379 host"},
		{"--listen-client-urls=http://h:99999", "--listen-client-urls=http://h:99999 65535"},
		{"--listen-client-urls=http://h:02379", "plain number"},
		{"--listen-client-urls=http://h:1/x", "--listen-client-urls=http://h:1/x"},
		{"--listen-client-urls=http://u@h:1", "--listen-client-urls"},
		{"--listen-client-urls=ftp://h:1", "--listen-client-urls=ftp://h:1"},
		{"--listen-client-urls=http://h:1,http://h:1", "twice"},
		{"--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls 0.0.0.0"},
		{"--listen-peer-urls=http://[::]:2380", "--initial-advertise-peer-urls [::]"},
		{"--listen-peer-urls=", "--listen-peer-urls one URL"},
		{"--cors=x", "--cors=x https://example.com"},
		{"--feature-gates=NoSuch=true", "--feature-gates=NoSuch=true InitialCorruptCheck"},
		{"--corrupt-check-time=1ms", "--corrupt-check-time=1ms at least 1s"},
		{"--disk-check-time=1ms", "--disk-check-time=1ms at least 1s"},
		{"--proxy=on", "--proxy=on members"},
		{"--discovery=https://discovery.example/1", "--discovery-srv"},
		{"--discovery-token=t", "--discovery-token=t --discovery-endpoints"},
		{"--auth-token=jwt", "--auth-token=jwt"},
		{"--bcrypt-cost=3", "--bcrypt-cost=3"},
		{"--tls-min-version=TLS1.1", "--tls-min-version TLS1.2"},
		{"--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "--tls-max-version=TLS1.2 --tls-min-version=TLS1.3"},
		{"--cipher-suites=ROT13", "--cipher-suites=ROT13 TLS_ECDHE"},
		{"--client-crl-file=x", "--client-crl-file=x --trusted-ca-file"},
		{"--peer-cert-allowed-cn=x", "--peer-cert-allowed-cn=x --peer-trusted-ca-file"},
		{"--peer-client-cert-file=x", "--peer-client-cert-file=x --peer-client-key-file"},
		{"--peer-auto-tls", "--listen-peer-urls=http://localhost:2380 https"},
		{"--self-signed-cert-validity=0", "--self-signed-cert-validity=0 years"},
		{"--listen-metrics-urls=x", "--listen-metrics-urls=x"},
		{"--initial-cluster=default", "--initial-cluster=default NAME=URL"},
		{"--initial-cluster=a=http://localhost:2380", "--initial-cluster=a=http://localhost:2380 --name=default"},
		{"--initial-cluster=default=http://h:1", "--initial-cluster http://h:1 --initial-advertise-peer-urls"},
		{"--initial-cluster=default=h", "--initial-cluster=h"},
		{"--initial-cluster-state=old", "--initial-cluster-state new existing"},
		{"--join=h:1", "--join=h:1"},
		{"--heartbeat-interval=0", "--heartbeat-interval=0 from 1"},
		{"--heartbeat-interval=x", "--heartbeat-interval"},
		{"--election-timeout=499", "--election-timeout=499 5 times --heartbeat-interval=100"},
		{"--quota-backend-bytes=9999999999999999", "--quota-backend-bytes=9999999999999999"},
		{"--max-request-bytes=1", "--max-request-bytes=1 from 1024"},
		{"--max-txn-ops=0", "--max-txn-ops=0"},
		{"--auto-compaction-mode=hourly", "--auto-compaction-mode=hourly periodic revision"},
		{"--auto-compaction-mode=revision --auto-compaction-retention=5m", "--auto-compaction-retention=5m revisions"},
		{"--auto-compaction-retention=-1", "--auto-compaction-retention=-1 hours 30m"},
		{"--backup-interval=10", "--backup-interval duration"},
		{"--backup-interval=0s", "--backup-interval=0s 30m"},
		{"--backup-keep=-1", "--backup-keep=-1 from 0"},
		{"--acks=0", "--acks=0 from 1"},
		{"--snapshot-count=18446744073709551615", "--snapshot-count"},
		{"--cert-file=c", "--cert-file=c --key-file"},
		{"--peer-key-file=k", "--peer-cert-file --peer-key-file"},
		{"--client-cert-auth", "--client-cert-auth --trusted-ca-file"},
		{"--peer-client-cert-auth", "--peer-client-cert-auth --peer-trusted-ca-file"},
		{"--listen-client-urls=https://h:1", "--listen-client-urls=https://h:1 --cert-file"},
		{"--listen-peer-urls=https://h:1", "--listen-peer-urls=https://h:1 --peer-cert-file"},
		{"--listen-metrics-urls=https://h:1", "--listen-metrics-urls=https://h:1 --cert-file"},
		{"--cert-file=c --key-file=k", "--listen-client-urls=http://localhost:2379 https"},
		{"--no-such-flag", "--no-such-flag"},
		{"--config-file=/no/such/file", "--config-file=/no/such/file"},
	} {
		s, invalid := parseServe(t, "althing", strings.Fields(c.args)...)
		if invalid == nil {
			_, invalid = s.Config()
		}
		if invalid == nil {
			t.Errorf("%s: no error", c.args)
			continue // rather than start a member
		}
		code, out, err := command(append([]string{"serve"}, strings.Fields(c.args)...)...)
		if code != exitUsage || out != "" {
			t.Errorf("%s: exit %d, %q", c.args, code, out)
		}
		for _, w := range strings.Fields(c.want) {
			if !strings.Contains(err, w) {
				t.Errorf("%s: no %q in %q", c.args, w, err)
			}
		}
	}
}

// Every flag has help. Help for a flag that is gone makes terminal.Explain fail.
func TestHelp(t *testing.T) {
	parser, err := kong.New(new(commands), kong.PostBuild(etcdcompat.NewCommandLine("althing").Install),
		terminal.Explain(manual.Help))
	if err != nil {
		t.Fatal(err)
	}
	nodes := slices.Clone(parser.Model.Children)
	for i := 0; i < len(nodes); i++ { // with those of commands within commands
		n := nodes[i]
		nodes = append(nodes, n.Children...)
		values := n.Positional
		for _, f := range n.Flags {
			if f.Name != "help" && !f.Hidden { // those without an effect say so
				values = append(values, f.Value)
			}
		}
		for _, v := range values {
			if v.Help == "" {
				t.Errorf("%s: nothing is said of %s", n.Name, v.Name)
			}
		}
	}
}

func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
	}{
		{"version", exitOK}, {"help", exitOK}, {"help sim run", exitOK}, {"help nonsense", exitUsage},
		{"man", exitOK}, {"completion zsh", exitOK}, {"completion csh", exitUsage},
		{"--help", exitOK}, {"sim --help", exitOK}, {"", exitUsage}, {"nonsense", exitUsage},
		{"up --nodes=0x", exitUsage}, {"up --nodes=16", exitUsage}, {"up --client=2379", exitUsage},
		{"up --client=0.0.0.0:1", exitUsage}, {"up --client=h:65500", exitUsage},
		{"sim nothing", exitUsage}, {"sim --faults=net,gremlins", exitUsage}, {"sim --seeds=0", exitUsage},
		{"sim --nodes=99", exitUsage},
		{"sim --nodes=0", exitUsage}, {"sim --clients=0", exitUsage}, {"sim --duration=0s", exitUsage},
		{"sim --rate=-1", exitUsage},
		{"sim --clients=99", exitUsage}, {"sim --seeds=2 --trace=x", exitUsage}, {"sim --trace=/no/such/x", exitUsage},
		{"bench", exitUsage}, {"bench scan", exitUsage}, {"bench put --clients=0", exitUsage},
		{"bench put --key-size=1", exitUsage}, {"bench mixed --reads=2", exitUsage}, {"bench put -o xml", exitUsage},
		{"bench put --cacert=/no/such", exitUsage},
		{"bench put --endpoints=127.0.0.1:1 --timeout=100ms", exitBad},
	} {
		if code, _, err := command(strings.Fields(c.args)...); code != c.code {
			t.Errorf("althing %s: exit %d, want %d: %s", c.args, code, c.code, err)
		}
	}
}

// parseServe parses the flags of serve as the program does under a name, without starting a member.
func parseServe(t *testing.T, program string, args ...string) (*serve.Command, error) {
	t.Helper()
	c, line := new(commands), etcdcompat.NewCommandLine(program)
	parser, err := kong.New(c, kong.PostBuild(line.Install))
	noError(t, err)
	if args, err = line.Rewrite(append([]string{"serve"}, args...)); err != nil {
		return nil, err
	}
	context, err := parser.Parse(args)
	if err != nil {
		return nil, err
	}
	c.Serve.SetOrigin(line.Origin(context))
	return &c.Serve, nil
}

func TestByzantineIsAnAliasOfLiars(t *testing.T) {
	for _, line := range []string{"sim pbft --byzantine=-1", "sim oracle --byzantine=-1",
		"oracle up --byzantine=-1 --data=" + t.TempDir()} {
		if code, _, err := command(strings.Fields(line)...); code != exitUsage || !strings.Contains(err, "--liars=-1") {
			t.Errorf("%s: exit %d: %s", line, code, err)
		}
	}
}
