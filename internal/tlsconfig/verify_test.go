package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"testing"

	"althing/internal/tlsconfig/tlstest"
)

// TestAdmission: who has a certificate of the CA may still be refused: by name, by host, and because
// the certificate was revoked.
func TestAdmission(t *testing.T) {
	a := tlstest.NewAuthority(t)
	cert, key := a.Issue("server", tlstest.Unchanged)
	good, goodKey := a.Issue("good", tlstest.Unchanged)
	bad, badKey := a.Issue("bad", tlstest.Unchanged)
	revoked := a.Revoke("revoked.pem", a.Serial)
	for name, server := range map[string]Files{
		"by name": {Names: []string{"other", "good"}},
		"by host": {Hosts: []string{"other.test", "good.test"}},
		"revoked": {Revoked: revoked},
	} {
		server.Cert, server.Key, server.CA = cert, key, a.File
		called, err := server.Server()
		must(t, err)
		for _, c := range []struct {
			cert, key string
			ok        bool
		}{{good, goodKey, true}, {bad, badKey, false}} {
			// The certificate for calls stands before the other one.
			caller, err := (&Files{CA: a.File, Cert: cert, Key: key, ClientCert: c.cert, ClientKey: c.key}).Client()
			must(t, err)
			if err := talk(t, caller, called); (err == nil) != c.ok {
				t.Errorf("%s, %s: %v", name, c.cert, err)
			}
		}
	}
	// A list that changes counts from the next connection on. Etcd's are DER.
	server := Files{Cert: cert, Key: key, CA: a.File, Revoked: a.Revoke("list.pem")}
	called, err := server.Server()
	must(t, err)
	caller, err := (&Files{CA: a.File, Cert: good, Key: goodKey}).Client()
	must(t, err)
	must(t, talk(t, caller, called))
	list, err := os.ReadFile(a.Revoke("newer.pem", 3))
	must(t, err)
	block, _ := pem.Decode(list)
	must(t, os.WriteFile(server.Revoked, block.Bytes, 0o600))
	if err := talk(t, caller, called); err == nil {
		t.Error("a certificate that was revoked meanwhile is accepted")
	}
	must(t, os.WriteFile(server.Revoked, []byte("no list"), 0o600))
	if err := talk(t, caller, called); err == nil {
		t.Error("a certificate is accepted although the list cannot be read")
	}
	for name, wrong := range map[string]Files{
		"no list": {Revoked: server.Revoked}, "no CA": {Names: []string{"x"}},
		"no file": {ClientCert: "x", ClientKey: "y"},
	} {
		wrong.Cert, wrong.Key = cert, key
		if name != "no CA" {
			wrong.CA = a.File
		}
		if _, err := wrong.Server(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestVersionsAndCiphers: the versions and cipher suites of the settings are those that are spoken.
func TestVersionsAndCiphers(t *testing.T) {
	a := tlstest.NewAuthority(t)
	cert, key := a.Issue("server", tlstest.Unchanged)
	const suite = tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
	for _, c := range []struct {
		server Files
		ok     bool // of a client that knows TLS 1.2 and one suite
	}{
		{Files{}, true}, {Files{Min: tls.VersionTLS13}, false}, {Files{Max: tls.VersionTLS12}, true},
		{Files{Ciphers: []uint16{suite}}, true},
		{Files{Ciphers: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}}, false},
	} {
		c.server.Cert, c.server.Key = cert, key
		called, err := c.server.Server()
		must(t, err)
		caller, err := (&Files{CA: a.File, Max: tls.VersionTLS12, Ciphers: []uint16{suite}}).Client()
		must(t, err)
		if err := talk(t, caller, called); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c.server, err)
		}
	}
}

// TestAtHome: a member's certificate that names hosts or addresses counts only from there, if that is asked.
func TestAtHome(t *testing.T) {
	a := tlstest.NewAuthority(t)
	cert, key := a.Issue("server", tlstest.Unchanged)
	places := func(ips []net.IP, names ...string) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.IPAddresses, c.DNSNames = ips, names }
	}
	elsewhere := []net.IP{{127, 0, 0, 9}}
	for _, c := range []struct {
		name    string
		caller  func(*x509.Certificate)
		asked   bool
		allowed bool
	}{
		{"address", tlstest.Unchanged, true, true}, {"nothing", places(nil), true, true},
		{"host", places(elsewhere, "localhost"), true, true}, {"elsewhere", places(elsewhere), true, false},
		{"not-asked", places(elsewhere), false, true},
	} {
		called, err := (&Files{Cert: cert, Key: key, CA: a.File, AtHome: c.asked}).Server()
		must(t, err)
		own, ownKey := a.Issue(c.name, c.caller)
		caller, err := (&Files{CA: a.File, Cert: own, Key: ownKey}).Client()
		must(t, err)
		l, err := tls.Listen("tcp", "127.0.0.1:0", called)
		must(t, err)
		served := make(chan error, 1)
		go func() {
			conn, err := l.Accept()
			if err == nil {
				_, err = conn.Write([]byte("x"))
				conn.Close()
			}
			served <- err
		}()
		if conn, err := tls.Dial("tcp", l.Addr().String(), caller); err == nil {
			_, _ = conn.Read(make([]byte, 1)) // the other side has the verdict
			conn.Close()
		}
		if err := <-served; (err == nil) != c.allowed {
			t.Errorf("%s: %v", c.name, err)
		}
		must(t, l.Close())
	}
}
