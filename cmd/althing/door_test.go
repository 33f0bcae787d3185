package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/internal/freeport"
)

// certificate returns the files of a certificate for 127.0.0.1 and its key. It is its own CA.
func certificate(t *testing.T) (cert, key string) {
	t.Helper()
	info, err := transport.SelfCert(zap.NewNop(), t.TempDir(), []string{"127.0.0.1:1"}, 1, x509.ExtKeyUsageClientAuth)
	if err != nil {
		t.Fatal(err)
	}
	return info.CertFile, info.KeyFile
}

// get returns the status and the text of a page.
func get(t *testing.T, client *http.Client, method, url, body string, header ...string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range header {
		name, value, _ := strings.Cut(h, ": ")
		if r.Header.Set(name, value); name == "Host" {
			r.Host = value
		}
	}
	res, err := client.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(b)
}

// TestKubeadm: two members with the command lines that kubeadm writes for static pods, as of Kubernetes 1.31
// and of 1.34.
func TestKubeadm(t *testing.T) {
	cert, key := certificate(t)
	var clients, peers, founders, metrics []string
	for i := range 2 {
		clients, peers = append(clients, freeport.Addr(t)), append(peers, freeport.Addr(t))
		metrics = append(metrics, freeport.Addr(t))
		founders = append(founders, fmt.Sprintf("cp%d=https://%s", i, peers[i]))
	}
	var members []*program
	for i, own := range []string{
		"--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s",
		"--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
	} {
		args := append(strings.Fields(own), "--advertise-client-urls=https://"+clients[i], "--cert-file="+cert,
			"--client-cert-auth=true", "--data-dir="+t.TempDir(), "--initial-advertise-peer-urls=https://"+peers[i],
			"--initial-cluster="+strings.Join(founders, ","), "--key-file="+key,
			"--listen-client-urls=https://"+freeport.Addr(t)+",https://"+clients[i],
			"--listen-metrics-urls=http://"+metrics[i], "--listen-peer-urls=https://"+peers[i],
			fmt.Sprintf("--name=cp%d", i), "--peer-cert-file="+cert, "--peer-client-cert-auth=true",
			"--peer-key-file="+key, "--peer-trusted-ca-file="+cert, "--snapshot-count=10000",
			"--trusted-ca-file="+cert)
		members = append(members, launchAs(t, "etcd", args...))
	}
	for _, m := range members {
		m.await(t, "ready to serve client requests", 1)
	}
	for _, m := range metrics {
		for _, path := range []string{"/livez", "/readyz", "/health?serializable=true"} {
			eventually(t, m+path, func() bool {
				code, _ := get(t, http.DefaultClient, "GET", "http://"+m+path, "")
				return code == http.StatusOK
			})
		}
	}
	config, err := (&transport.TLSInfo{CertFile: cert, KeyFile: key, TrustedCAFile: cert}).ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: clients, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	put(t, c, "k", "v")
	holds(t, c, "k", "v")
	config.Certificates, config.GetClientCertificate = nil, nil
	stranger := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	if code, text := get(t, stranger, "GET", "https://"+clients[0]+"/version", ""); code != 0 {
		t.Errorf("a client without a certificate gets %d, %s", code, text)
	}
}

// etcdsSample has the keys that etcd's sample had in 3.4, 3.5 and today, with ports to fill in.
const etcdsSample = `name: 'default'
data-dir: %[1]s
wal-dir: %[1]s-log
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://%[2]s
listen-client-urls: http://%[3]s
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://%[2]s
advertise-client-urls: http://%[3]s
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-v2: true
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
experimental-initial-corrupt-check: true
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`

// TestEtcdsSample: a file made from etcd's sample starts a member. As in etcd, pages of all sites may call it.
func TestEtcdsSample(t *testing.T) {
	dir, client := t.TempDir(), freeport.Addr(t)
	file := filepath.Join(dir, "etcd.conf.yml")
	text := fmt.Sprintf(etcdsSample, filepath.Join(dir, "data"), freeport.Addr(t), client)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := launchAs(t, "etcd", "--config-file", file)
	p.await(t, "ready to serve client requests", 1)
	code, body := get(t, http.DefaultClient, "POST", "http://"+client+"/v3/kv/put", `{"key":"Zm9v","value":"YmFy"}`,
		"Origin: https://page.example")
	if code != http.StatusOK {
		t.Errorf("put: %d, %s", code, body)
	}
	if files, err := os.ReadDir(filepath.Join(dir, "data-log")); err != nil || len(files) == 0 {
		t.Errorf("the log is not in --wal-dir: %v, %v", files, err)
	}
	for range 2 { // as timeout(1) does, which signals the process and its group
		_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended before the second
	}
	p.await(t, `"stopped"`, 1)
}

// TestListeners: members reach each other at a file, and at the second of two addresses. Clients have gRPC at a
// file and at one port with TLS and one without, and HTTP at a port of its own, with its limits.
func TestListeners(t *testing.T) {
	cert, key := certificate(t)
	dir, err := os.MkdirTemp("", "althing") // the names of sockets have to be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) }) // after the members have ended
	peers := []string{"unix://" + dir + "/a", "http://" + freeport.Addr(t)}
	nobody := "http://" + freeport.Addr(t)
	founders := fmt.Sprintf("a=%s,b=%s,b=%s", peers[0], nobody, peers[1])
	plain, secure := freeport.Addr(t), freeport.Addr(t)
	web, secureWeb := freeport.Addr(t), freeport.Addr(t)
	metrics := "--listen-metrics-urls="
	launch(t, "serve", "--name=a", "--data-dir="+dir+"/A", "--initial-cluster="+founders,
		"--listen-peer-urls="+peers[0], "--listen-client-urls=http://"+plain+",https://"+secure+",unix://"+dir+"/c",
		"--cert-file="+cert, "--key-file="+key, "--listen-client-http-urls=http://"+web+",https://"+secureWeb,
		"--cors=https://good.example", "--host-whitelist=127.0.0.1,good", "--socket-reuse-port",
		"--socket-reuse-address", metrics)
	launch(t, "serve", "--name=b", "--data-dir="+dir+"/B", "--initial-cluster="+founders,
		"--listen-peer-urls=http://"+freeport.Addr(t)+","+peers[1],
		"--initial-advertise-peer-urls="+nobody+","+peers[1],
		"--listen-client-urls=http://"+freeport.Addr(t), metrics)
	c := dial(t, plain)
	put(t, c, "k", "v")
	holds(t, dial(t, "unix://"+dir+"/c"), "k", "v")
	pool, err := (&transport.TLSInfo{TrustedCAFile: cert}).ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	encrypted, err := clientv3.New(clientv3.Config{Endpoints: []string{secure}, TLS: pool, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer encrypted.Close()
	holds(t, encrypted, "k", "v")
	trusting := &http.Client{Transport: &http.Transport{TLSClientConfig: pool}}
	if code, text := get(t, trusting, "GET", "https://"+secureWeb+"/version", "", "Host: bad:1"); code != 200 {
		t.Errorf("with TLS, any name does: %d, %s", code, text)
	}
	for _, want := range []struct {
		code   int
		at     string
		header []string
	}{
		{200, web, nil}, {200, web, []string{"Origin: https://good.example"}},
		{403, web, []string{"Origin: https://bad.example"}}, {200, web, []string{"Host: good:1"}},
		{421, web, []string{"Host: bad:1"}}, {0, plain, nil},
	} {
		url := "http://" + want.at + "/v3/kv/range"
		code, text := get(t, http.DefaultClient, "POST", url, `{"key":"aw=="}`, want.header...)
		if code != want.code && (want.code != 0 || code == 200) {
			t.Errorf("%+v: %d, %s", want, code, text)
		}
	}
}

// TestAutoTLS: members make certificates of their own, for clients and for each other.
func TestAutoTLS(t *testing.T) {
	a, b := freeport.Addr(t), freeport.Addr(t)
	var clients []string
	for name, peer := range map[string]string{"a": a, "b": b} {
		client, dir := freeport.Addr(t), t.TempDir()
		clients = append(clients, client)
		launchAs(t, "etcd", "--name="+name, "--data-dir="+dir, "--auto-tls", "--peer-auto-tls",
			"--listen-client-urls=https://"+client, "--advertise-client-urls=https://"+client,
			"--listen-peer-urls=https://"+peer, "--initial-advertise-peer-urls=https://"+peer,
			"--initial-cluster=a=https://"+a+",b=https://"+b)
	}
	config := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // as etcdctl --insecure-skip-tls-verify
	c, err := clientv3.New(clientv3.Config{Endpoints: clients, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	put(t, c, "k", "v")
	holds(t, c, "k", "v")
}

func TestAutoTLSReplacesDamagedFiles(t *testing.T) {
	t.Parallel()
	client, peer, dir := "https://"+freeport.Addr(t), "https://"+freeport.Addr(t), t.TempDir()
	for _, damaged := range []string{"", "peer/cert.pem", "client/key.pem"} {
		if damaged != "" {
			if err := os.Truncate(filepath.Join(dir, "fixtures", damaged), 100); err != nil {
				t.Fatal(err)
			}
		}
		p := launchAs(t, "etcd", "--data-dir="+dir, "--auto-tls", "--peer-auto-tls", "--listen-client-urls="+client,
			"--advertise-client-urls="+client, "--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer,
			"--initial-cluster=default="+peer)
		config := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // as etcdctl --insecure-skip-tls-verify
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{client}, TLS: config, Logger: zap.NewNop()})
		if err != nil {
			t.Fatal(err)
		}
		if damaged != "" {
			p.await(t, "a self-signed certificate is damaged, and is replaced", 1)
		}
		put(t, c, "k", damaged)
		c.Close()
		p.stop(t, os.Interrupt)
	}
}
