package althing_test

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"althing"
	"althing/internal/signing"
)

type plain struct{ althing.StateMachine }

func TestInvalidConfig(t *testing.T) {
	t.Parallel()
	_, key, _ := ed25519.GenerateKey(nil)
	used := althing.Config{Name: "a", Dir: t.TempDir(), Peers: map[string]string{"a": "a:1"}, Listen: "127.0.0.1:0"}
	r, err := althing.Open(used, new(journal))
	must(t, err)
	if _, err := althing.Open(used, new(journal)); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("a directory that is in use: %v", err)
	}
	must(t, r.Close())
	for want, tweak := range map[string]func(*althing.Config){
		"needs a Name":          func(c *althing.Config) { c.Name = "" },
		"choose one of":         func(c *althing.Config) { c.Protocol = "paxos" },
		"including b":           func(c *althing.Config) { c.Name = "b" },
		"expected host:port":    func(c *althing.Config) { c.Peers["a"] = ":7000" },
		"have the same address": func(c *althing.Config) { c.Peers["b"] = "a:1" },
		"negative":              func(c *althing.Config) { c.SnapshotEvery = -1 },
		"must be at least":      func(c *althing.Config) { c.ElectionTimeout = 500 },
		"needs Config.Keys":     func(c *althing.Config) { c.Protocol = althing.PBFT },
		"key of founder a":      func(c *althing.Config) { c.Protocol, c.Keys.Private = althing.PBFT, key },
		"needs Certificates":    func(c *althing.Config) { c.TLS = new(tls.Config) },
		"cluster's RootCAs":     func(c *althing.Config) { c.TLS = &tls.Config{Certificates: []tls.Certificate{{}}} },
		"a running member":      func(c *althing.Config) { c.Join = true },
		"has none":              func(c *althing.Config) { c.ForceNewCluster = true },
		"belongs to member a":   func(c *althing.Config) { c.Name, c.Dir = "b", used.Dir },
		"with protocol raft":    func(c *althing.Config) { c.Protocol, c.Dir = althing.VR, used.Dir },
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		c := althing.Config{Name: "a", Dir: t.TempDir(), Peers: map[string]string{"a": "a:1"}, Listener: listener}
		tweak(&c)
		if _, err := althing.Open(c, new(journal)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if listener.Close() == nil {
			t.Errorf("%s: the listener was left open", want)
		}
	}
	used.Protocol = althing.PBFT
	if _, err := althing.Open(used, plain{new(journal)}); err == nil || !strings.Contains(err.Error(), "Digest") {
		t.Errorf("without a digest: %v", err)
	}
}

func TestFoundersThatDisagreeAreTold(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 2, func(c *althing.Config) { c.Cluster = c.Name })
	eventually(t, "the error has the reason", func() bool {
		_, err := c.Replica("a").Do(briefly(t), nil)
		return strings.Contains(err.Error(), "member b fails") && strings.Contains(err.Error(), "belongs to cluster")
	})
}

// selfSigned returns a configuration whose only certificate is its own authority.
func selfSigned(t *testing.T) *tls.Config {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"a", "b", "c", "d"},
		NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(nil, template, template, public, private)
	must(t, err)
	certificate, err := x509.ParseCertificate(der)
	must(t, err)
	c := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		RootCAs: x509.NewCertPool()}
	c.RootCAs.AddCert(certificate)
	return c
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	shared := selfSigned(t)
	c := start(t, althing.Raft, 0, func(c *althing.Config) { c.TLS = shared })
	c.fill("a", "x", 60)
	c.Add()
	c.requireLines(60)
	conn, err := c.configs["a"].Dial(t.Context(), "tcp", "b:7000")
	must(t, err)
	defer conn.Close()
	_, err = io.ReadAll(tls.Client(conn, &tls.Config{RootCAs: shared.RootCAs, ServerName: "b"}))
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("a client without a certificate: %v", err)
	}
}

// The members use real addresses and the default dialer.
func TestMoveMember(t *testing.T) {
	t.Parallel()
	peers, dir := make(map[string]string), t.TempDir()
	listen := func(name string) net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		peers[name] = l.Addr().String()
		return l
	}
	open := func(name string, l net.Listener) *althing.Replica {
		r, err := althing.Open(althing.Config{Name: name, Dir: filepath.Join(dir, name), Peers: peers, Listener: l,
			Timeout: time.Minute, ElectionTimeout: 200 * time.Millisecond}, new(journal))
		must(t, err)
		t.Cleanup(func() { must(t, r.Close()) })
		return r
	}
	la, lb, lc := listen("a"), listen("b"), listen("c")
	a, b, c := open("a", la), open("b", lb), open("c", lc)
	must(t, c.Read(t.Context(), func() {}))
	must(t, c.Close())
	lc = listen("c")
	must(t, a.MoveMember(t.Context(), "c", peers["c"]))
	c = open("c", lc)
	must(t, c.Read(t.Context(), func() {}))
	must(t, b.Close())
	_, err := c.Do(t.Context(), []byte("a and c are a quorum"))
	must(t, err)
}

func TestLoadKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "operators"), 0o700))
	for _, name := range []string{"a", "b", "operators/ann"} {
		public, err := signing.Create(filepath.Join(dir, name+".key"))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name+".pub"), []byte(public.String()+"\n"), 0o600))
	}
	k, err := althing.LoadKeys(dir, "a")
	if err != nil || len(k.Members) != 2 || len(k.Operators) != 1 || !k.Members["a"].Equal(k.Private.Public()) {
		t.Errorf("%v, %v", k, err)
	}
	must(t, os.WriteFile(filepath.Join(dir, "c.pub"), nil, 0o600))
	if _, err := althing.LoadKeys(dir, "a"); err == nil || !strings.Contains(err.Error(), "c.pub") {
		t.Errorf("with an empty file: %v", err)
	}
}

func TestParsePeers(t *testing.T) {
	if peers, err := althing.ParsePeers("a=h:1, b=[::1]:2"); err != nil || len(peers) != 2 || peers["b"] != "[::1]:2" {
		t.Errorf("%v, %v", peers, err)
	}
	for _, list := range []string{"", "h:1", "a=h:1,", "a=h:1,a=h:2"} {
		if peers, err := althing.ParsePeers(list); err == nil {
			t.Errorf("%q gives %v", list, peers)
		}
	}
}
