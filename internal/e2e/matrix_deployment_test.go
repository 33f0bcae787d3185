package e2e

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/connect"
	"althing/internal/freeport"
	"althing/internal/signing"
	"althing/process"
	"althing/protocol"
	"althing/server/capability"
)

const (
	// maxHosts is how many loopback addresses the certificate of a site covers.
	maxHosts = 64
	// The offsets of a host's ports. All hosts use the same ports, as machines do.
	peerPort, clientPort, metricsPort, redisPort, proxyPort = 0, 1, 2, 3, 4

	rootPassword = "secret"
)

// A site is what the clusters of one walk through the matrix share: addresses, a certificate and an operator's key.
type site struct {
	t       *testing.T
	mode    capability.Mode
	signs   bool // the protocol is Byzantine fault tolerant
	dir     string
	port    int
	login   connect.Flags
	http    *http.Client
	hosts   int // how many have been handed out
	advised map[string]bool

	operatorKey string // public
	currentOnly bool   // no member runs an earlier release
}

func newSite(t *testing.T, mode capability.Mode) *site {
	p, _ := protocol.Find(mode.Protocol)
	s := &site{t: t, mode: mode, signs: p.Facts.Faults == process.Byzantine, dir: t.TempDir(),
		port: freeport.Block(t, proxyPort+1), advised: make(map[string]bool)}
	cert, key := s.newCertificate()
	s.login = connect.Flags{User: "root:" + rootPassword, CACert: cert, Cert: cert, Key: key}
	var err error
	s.http, err = s.login.HTTP(20 * time.Second)
	s.check(err)
	s.http.Transport.(*http.Transport).MaxIdleConnsPerHost = riakBatch
	operator, err := signing.Create(filepath.Join(s.dir, "operator.key"))
	s.check(err)
	s.operatorKey = operator.String()
	return s
}

// newCertificate writes a self-signed certificate for all hosts and clients. It names no user.
func (s *site) newCertificate() (certFile, keyFile string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.check(err)
	template := &x509.Certificate{Subject: pkix.Name{Organization: []string{"matrix"}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for i := range maxHosts {
		template.IPAddresses = append(template.IPAddresses, net.IPv4(127, 0, 0, byte(i+1)))
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	s.check(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	s.check(err)
	certFile, keyFile = filepath.Join(s.dir, "cert.pem"), filepath.Join(s.dir, "key.pem")
	s.check(os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
	s.check(os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	return certFile, keyFile
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// A host is a member with a loopback address of its own.
type host struct {
	name, ip, dir string
	port          int
	key           string // public signing key
	binary        string // of an earlier release; empty: the current one
	memberKeys    string
	zone          string
	unregistered  bool     // it joins an open network
	bootstrap     []string // flags that say which cluster it belongs to
	*program               // nil before the first start
}

func (s *site) newHost(name string) *host {
	if s.hosts++; s.hosts >= maxHosts {
		s.t.Fatal("the certificate covers no more hosts")
	}
	h := &host{name: name, ip: fmt.Sprint("127.0.0.", s.hosts+1), port: s.port,
		dir: filepath.Join(s.dir, fmt.Sprint("host", s.hosts))}
	s.check(os.Mkdir(h.dir, 0o700))
	return h
}

func (h *host) address(port int) string { return fmt.Sprintf("%s:%d", h.ip, h.port+port) }
func (h *host) peerURL() string         { return "https://" + h.address(peerPort) }
func (h *host) clientURL() string       { return "https://" + h.address(clientPort) }

// newKey creates a member's signing key, if the protocol needs one.
func (s *site) newKey(h *host) {
	if s.signs {
		k, err := signing.Create(filepath.Join(h.dir, "signing.key"))
		s.check(err)
		h.key = k.String()
	}
}

// A deployment is a cluster with TLS on every connection, required client certificates, and authentication.
type deployment struct {
	*site
	flags []string // of all members

	mu      sync.Mutex // The writers read the next two, and each member's program.
	members []*host
	clients map[string]*clientv3.Client // by client URL
}

// plan returns a cluster of n members that have not started.
func (s *site) plan(n int) *deployment {
	d := &deployment{site: s, clients: make(map[string]*clientv3.Client)}
	for i := range n {
		d.members = append(d.members, s.newHost(fmt.Sprint("m", i+1)))
	}
	for _, h := range d.members {
		h.bootstrap = []string{"--initial-cluster=" + d.initialCluster()}
	}
	s.t.Cleanup(d.disconnect)
	return d
}

func (d *deployment) initialCluster() string {
	return d.list(func(h *host) string { return h.name + "=" + h.peerURL() })
}

// list joins something of each member with commas.
func (d *deployment) list(of func(*host) string) string {
	var all []string
	for _, h := range d.hostsNow() {
		all = append(all, of(h))
	}
	return strings.Join(all, ",")
}

func (d *deployment) hostsNow() []*host {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.members)
}

// swap takes a member out of the list and puts one in. Either may be nil.
func (d *deployment) swap(out, in *host) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.members = slices.DeleteFunc(d.members, func(h *host) bool { return h == out }); in != nil {
		d.members = append(d.members, in)
	}
}

// found starts all members of a new cluster.
func (d *deployment) found() {
	for _, h := range d.members {
		d.newKey(h)
	}
	for _, h := range d.members {
		d.serve(h)
	}
	for _, h := range d.members {
		d.awaitReady(h)
	}
}

// serve starts a member.
func (d *deployment) serve(h *host, more ...string) {
	args := []string{"serve", "--name=" + h.name, "--listen-peer-urls=" + h.peerURL(),
		"--listen-client-urls=" + h.clientURL()}
	if d.mode.Protocol != "raft" {
		args = append(args, "--protocol="+d.mode.Protocol)
	}
	d.launch(h, slices.Concat(args, h.bootstrap, d.localFlags(h), more))
}

func (d *deployment) launch(h *host, args []string) {
	path, err := binary()
	d.check(err)
	p := run(d.t, cmp.Or(h.binary, path), args...)
	d.mu.Lock()
	defer d.mu.Unlock()
	h.program = p
}

// exited is closed when a member's current process has exited.
func (d *deployment) exited(h *host) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return h.done
}

// localFlags are the flags that the command printed by member replace leaves to the operator.
func (d *deployment) localFlags(h *host) []string {
	cert, key := d.login.Cert, d.login.Key
	args := slices.Concat(d.mode.Flags, d.flags, []string{"--data-dir=" + h.dir, "--bcrypt-cost=4",
		"--listen-metrics-urls=http://" + h.address(metricsPort), "--client-cert-auth", "--cert-file=" + cert,
		"--key-file=" + key, "--trusted-ca-file=" + cert, "--peer-client-cert-auth", "--peer-cert-file=" + cert,
		"--peer-key-file=" + key, "--peer-trusted-ca-file=" + cert})
	if h.zone != "" {
		args = append(args, "--zone="+h.zone)
	}
	if d.signs && !h.unregistered {
		if h.memberKeys == "" { // A member keeps the flags of its first start.
			h.memberKeys = d.list(func(h *host) string { return h.name + "=" + h.key })
		}
		args = append(args, "--operator-keys="+d.operatorKey, "--member-keys="+h.memberKeys)
	}
	switch d.mode.Name {
	case "dynamo":
		args = append(args, "--listen-redis-urls=rediss://"+h.address(redisPort))
	case "nakamoto", "nakamoto-open":
		// The first difficulty must fit the miners, also without SHA instructions, or reads time out in a new chain.
		mining := []string{"--seal-cpu=0.2"}
		if d.currentOnly {
			mining = []string{"--seal-cpu=0.05", "--initial-hash-rate=200000"}
		}
		args = slices.Concat(args, []string{"--block-time=1s", "--confirmations=3"}, mining)
	case "ranges-clock":
		args = append(args, "--clock-uncertainty=1ms") // All members share this machine's clock.
	}
	return args
}

// awaitReady waits until a member is a voter that has caught up.
func (d *deployment) awaitReady(h *host) {
	d.t.Helper()
	eventually(d.t, func(ctx context.Context) string {
		select {
		case <-h.done:
			d.t.Fatalf("%s exited: %s", h.name, h.lastLine())
		default:
		}
		code, body, err := d.request(ctx, http.MethodGet, "http://"+h.address(metricsPort)+"/readyz", "")
		if err != nil || code != http.StatusOK {
			return fmt.Sprintf("%s is not ready: %s %v", h.name, body, err)
		}
		return ""
	})
}

// awaitExit waits until a member exits by itself, and returns its last line.
func (d *deployment) awaitExit(h *host) string {
	d.t.Helper()
	select {
	case <-h.done:
	case <-time.After(time.Minute):
		d.t.Fatalf("%s does not exit", h.name)
	}
	return h.lastLine()
}

// lastLine returns the last line of a program's output, without the pointer to --help after a usage error.
func (p *program) lastLine() string {
	text, _, _ := strings.Cut(strings.TrimSpace(p.out.text()), "\nRun althing --help")
	return text[strings.LastIndex(text, "\n")+1:]
}

// request sends an HTTP request as root.
func (s *site) request(ctx context.Context, method, url, body string) (code int, answer string, err error) {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	r.SetBasicAuth("root", rootPassword)
	r.Header.Set("Content-Type", "text/plain")
	r.Header.Set("Accept", "multipart/mixed, */*;q=0.5")
	response, err := s.http.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	return response.StatusCode, string(b), err
}

// client returns an etcd client of one member, logged in as root.
func (d *deployment) client(ctx context.Context, h *host) (*clientv3.Client, error) {
	d.mu.Lock()
	c := d.clients[h.clientURL()]
	d.mu.Unlock()
	if c != nil {
		return c, nil
	}
	c, err := d.login.Members(ctx, []string{h.clientURL()})
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if first := d.clients[h.clientURL()]; first != nil {
		return first, c.Close()
	}
	d.clients[h.clientURL()] = c
	return c, nil
}

// disconnect closes the clients.
func (d *deployment) disconnect() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.clients {
		c.Close()
	}
	clear(d.clients)
}

// shutDown kills all members.
func (d *deployment) shutDown() {
	d.disconnect()
	for _, h := range d.members {
		h.kill()
	}
}

// ask repeats a request to a member until it succeeds.
func (d *deployment) ask(h *host, f func(context.Context, *clientv3.Client) error) {
	d.t.Helper()
	eventually(d.t, func(ctx context.Context) string {
		c, err := d.client(ctx, h)
		if err == nil {
			err = f(ctx, c)
		}
		if err != nil {
			return fmt.Sprintf("ask %s: %v", h.name, err)
		}
		return ""
	})
}

// enableAuth adds the user root and enables authentication. Each step can be repeated after a timeout.
func (d *deployment) enableAuth() {
	d.ask(d.members[0], func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.UserAdd(ctx, "root", rootPassword); err != nil && !strings.Contains(err.Error(), "exists") {
			return err
		}
		return nil
	})
	d.ask(d.members[0], func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.UserGrantRole(ctx, "root", "root")
		return err
	})
	d.ask(d.members[0], func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.AuthEnable(ctx)
		return err
	})
	d.requireAuth()
}

// requireAuth fails the test unless authentication is enabled.
func (d *deployment) requireAuth() {
	d.ask(d.members[0], func(ctx context.Context, c *clientv3.Client) error {
		s, err := c.AuthStatus(ctx)
		if err == nil && !s.Enabled {
			d.t.Fatal("authentication is not enabled")
		}
		return err
	})
}

// leader returns the member that leads, or the first one if the protocol has no stable leader.
func (d *deployment) leader() *host {
	members := d.hostsNow()
	for _, h := range members {
		leads := false
		d.ask(h, func(ctx context.Context, c *clientv3.Client) error {
			s, err := c.Status(ctx, h.clientURL())
			leads = err == nil && s.Leader == s.Header.MemberId
			return err
		})
		if leads {
			return h
		}
	}
	return members[0]
}

// other returns a member that is not one of some.
func (d *deployment) other(than ...*host) *host {
	members := d.hostsNow()
	return members[slices.IndexFunc(members, func(h *host) bool { return !slices.Contains(than, h) })]
}

// memberIDs waits until the cluster lists exactly these members as started voters, and returns their IDs by name.
func (d *deployment) memberIDs() (ids map[string]uint64) {
	d.t.Helper()
	members := d.hostsNow()
	d.ask(members[0], func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		ids = make(map[string]uint64)
		for _, m := range list.Members {
			if !m.IsLearner && slices.ContainsFunc(members, func(h *host) bool {
				return h.name == m.Name && slices.Equal(m.ClientURLs, []string{h.clientURL()})
			}) {
				ids[m.Name] = m.ID
			}
		}
		if len(ids) != len(members) || len(list.Members) != len(members) {
			return fmt.Errorf("the members are %v, want %s", list.Members, d.initialCluster())
		}
		return nil
	})
	return ids
}
