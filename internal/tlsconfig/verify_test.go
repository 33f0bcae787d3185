package member

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"testing"
	"time"
)

// revoke writes the list of revoked certificates; the caller names them by their numbers.
func (a *authority) revoke(name string, numbers ...int64) string {
	a.t.Helper()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, n := range numbers {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: big.NewInt(n), RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, a.cert, a.key)
	must(a.t, err)
	return a.write(name, "X509 CRL", der)
}

// TestAdmission: who has a certificate of the CA may still be refused: by name, by host, and because
// the certificate was revoked.
func TestAdmission(t *testing.T) {
	a := newAuthority(t)
	cert, key := a.issue("server", unchanged)
	good, goodKey := a.issue("good", unchanged)
	bad, badKey := a.issue("bad", unchanged)
	revoked := a.revoke("revoked.pem", a.last)
	for name, server := range map[string]TLS{
		"by name": {Names: []string{"other", "good"}},
		"by host": {Hosts: []string{"other.test", "good.test"}},
		"revoked": {Revoked: revoked},
	} {
		server.Cert, server.Key, server.CA = cert, key, a.file
		called, err := server.server()
		must(t, err)
		for _, c := range []struct {
			cert, key string
			ok        bool
		}{{good, goodKey, true}, {bad, badKey, false}} {
			// The certificate for calls stands before the other one.
			caller, err := (&TLS{CA: a.file, Cert: cert, Key: key, ClientCert: c.cert, ClientKey: c.key}).Client()
			must(t, err)
			if err := talk(t, caller, called); (err == nil) != c.ok {
				t.Errorf("%s, %s: %v", name, c.cert, err)
			}
		}
	}
	// A list that changes counts from the next connection on. Etcd's are DER.
	server := TLS{Cert: cert, Key: key, CA: a.file, Revoked: a.revoke("list.pem")}
	called, err := server.server()
	must(t, err)
	caller, err := (&TLS{CA: a.file, Cert: good, Key: goodKey}).Client()
	must(t, err)
	must(t, talk(t, caller, called))
	list, err := os.ReadFile(a.revoke("newer.pem", 3))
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
	for name, wrong := range map[string]TLS{
		"no list": {Revoked: server.Revoked}, "no CA": {Names: []string{"x"}},
		"no file": {ClientCert: "x", ClientKey: "y"},
	} {
		wrong.Cert, wrong.Key = cert, key
		if name != "no CA" {
			wrong.CA = a.file
		}
		if _, err := wrong.server(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestVersionsAndCiphers: the versions and cipher suites of the settings are those that are spoken.
func TestVersionsAndCiphers(t *testing.T) {
	a := newAuthority(t)
	cert, key := a.issue("server", unchanged)
	const suite = tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
	for _, c := range []struct {
		server TLS
		ok     bool // of a client that knows TLS 1.2 and one suite
	}{
		{TLS{}, true}, {TLS{Min: tls.VersionTLS13}, false}, {TLS{Max: tls.VersionTLS12}, true},
		{TLS{Ciphers: []uint16{suite}}, true},
		{TLS{Ciphers: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}}, false},
	} {
		c.server.Cert, c.server.Key = cert, key
		called, err := c.server.server()
		must(t, err)
		caller, err := (&TLS{CA: a.file, Max: tls.VersionTLS12, Ciphers: []uint16{suite}}).Client()
		must(t, err)
		if err := talk(t, caller, called); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c.server, err)
		}
	}
}

// TestAtHome: a member's certificate that names hosts or addresses counts only from there, if that is asked.
func TestAtHome(t *testing.T) {
	a := newAuthority(t)
	cert, key := a.issue("server", unchanged)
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
		{"address", unchanged, true, true}, {"nothing", places(nil), true, true},
		{"host", places(elsewhere, "localhost"), true, true}, {"elsewhere", places(elsewhere), true, false},
		{"not-asked", places(elsewhere), false, true},
	} {
		called, err := (&TLS{Cert: cert, Key: key, CA: a.file, AtHome: c.asked}).server()
		must(t, err)
		own, ownKey := a.issue(c.name, c.caller)
		caller, err := (&TLS{CA: a.file, Cert: own, Key: ownKey}).Client()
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
