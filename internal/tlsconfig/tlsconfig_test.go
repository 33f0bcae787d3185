package member

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An authority signs certificates, and keeps them as files.
type authority struct {
	t    *testing.T
	dir  string
	key  ed25519.PrivateKey
	cert *x509.Certificate
	file string
	last int64 // serial number
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t, dir: t.TempDir()}
	a.file, _ = a.issue("authority", func(c *x509.Certificate) {
		c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
	})
	return a
}

// issue returns the files of a certificate and its key. The first one signs the others.
func (a *authority) issue(name string, change func(*x509.Certificate)) (cert, key string) {
	a.t.Helper()
	a.last++
	c := &x509.Certificate{
		SerialNumber: big.NewInt(a.last), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{{127, 0, 0, 1}}, DNSNames: []string{name + ".test"},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	change(c)
	pub, private, err := ed25519.GenerateKey(rand.Reader)
	must(a.t, err)
	if a.cert == nil {
		a.cert, a.key = c, private
	}
	der, err := x509.CreateCertificate(rand.Reader, c, a.cert, pub, a.key)
	must(a.t, err)
	if a.last == 1 {
		a.cert, err = x509.ParseCertificate(der)
		must(a.t, err)
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(private)
	must(a.t, err)
	return a.write(name+".pem", "CERTIFICATE", der), a.write(name+".key", "PRIVATE KEY", pkcs8)
}

func (a *authority) write(name, kind string, b []byte) string {
	path := filepath.Join(a.dir, name)
	must(a.t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}), 0o600))
	return path
}

func unchanged(*x509.Certificate) {}

func forServers(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] }

// talk has one side call another, and returns why either refuses.
func talk(t *testing.T, caller, called *tls.Config) error {
	t.Helper()
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	caller = caller.Clone()
	caller.ServerName = "127.0.0.1"
	served := make(chan error, 1)
	go func() {
		s := tls.Server(b, called)
		_, err := s.Write([]byte("x")) // with TLS 1.3, the caller learns only here that it is refused
		served <- err
		b.Close()
	}()
	_, err := tls.Client(a, caller).Read(make([]byte, 1))
	a.Close()
	return errors.Join(err, <-served)
}

// TestTrustedCAAlone: as with etcd, a CA is enough for certificates to be demanded of
// clients and of peers: client/pkg/transport/listener.go, ServerConfig.
func TestTrustedCAAlone(t *testing.T) {
	a, other := newAuthority(t), newAuthority(t)
	cert, key := a.issue("server", unchanged)
	client, clientKey := a.issue("client", unchanged)
	server, serverKey := a.issue("server-only", forServers)
	stranger, strangerKey := other.issue("stranger", unchanged)
	for _, c := range []struct {
		name   string
		called TLS
		caller TLS
		ok     bool
	}{
		{"no certificate", TLS{Cert: cert, Key: key, CA: a.file}, TLS{CA: a.file}, false},
		{"no certificate, none demanded", TLS{Cert: cert, Key: key}, TLS{CA: a.file}, true},
		{"a certificate of the CA", TLS{Cert: cert, Key: key, CA: a.file},
			TLS{CA: a.file, Cert: client, Key: clientKey}, true},
		{"a certificate for servers only", TLS{Cert: cert, Key: key, CA: a.file},
			TLS{CA: a.file, Cert: server, Key: serverKey}, false},
		{"a certificate of another CA", TLS{Cert: cert, Key: key, CA: a.file},
			TLS{CA: a.file, Cert: stranger, Key: strangerKey}, false},
	} {
		called, err := c.called.server()
		must(t, err)
		caller, err := c.caller.Client()
		must(t, err)
		if err := talk(t, caller, called); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
