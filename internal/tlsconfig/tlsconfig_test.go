package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"

	"althing/internal/tlsconfig/tlstest"
)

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
	a, other := tlstest.NewAuthority(t), tlstest.NewAuthority(t)
	cert, key := a.Issue("server", tlstest.Unchanged)
	client, clientKey := a.Issue("client", tlstest.Unchanged)
	server, serverKey := a.Issue("server-only", forServers)
	stranger, strangerKey := other.Issue("stranger", tlstest.Unchanged)
	for _, c := range []struct {
		name   string
		called Files
		caller Files
		ok     bool
	}{
		{"no certificate", Files{Cert: cert, Key: key, CA: a.File}, Files{CA: a.File}, false},
		{"no certificate, none demanded", Files{Cert: cert, Key: key}, Files{CA: a.File}, true},
		{"a certificate of the CA", Files{Cert: cert, Key: key, CA: a.File},
			Files{CA: a.File, Cert: client, Key: clientKey}, true},
		{"a certificate for servers only", Files{Cert: cert, Key: key, CA: a.File},
			Files{CA: a.File, Cert: server, Key: serverKey}, false},
		{"a certificate of another CA", Files{Cert: cert, Key: key, CA: a.File},
			Files{CA: a.File, Cert: stranger, Key: strangerKey}, false},
	} {
		called, err := c.called.Server()
		must(t, err)
		caller, err := c.caller.Client()
		must(t, err)
		if err := talk(t, caller, called); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestTLSFiles(t *testing.T) {
	var none Files
	if c, err := none.Server(); c != nil || err != nil || none.On() {
		t.Error(c, err)
	}
	garbage := filepath.Join(t.TempDir(), "x.pem")
	if err := os.WriteFile(garbage, []byte("not PEM"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, f := range map[string]Files{
		"no certificate":  {CA: garbage},
		"no key":          {Cert: garbage},
		"no CA":           {Cert: garbage, Key: garbage, ClientAuth: true},
		"not there":       {Cert: garbage + "0", Key: garbage},
		"not PEM":         {Cert: garbage, Key: garbage},
		"CA is not there": {Cert: garbage, Key: garbage, CA: garbage + "0"},
	} {
		if _, err := f.Server(); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if _, err := (&Files{CA: garbage}).Client(); err == nil {
		t.Error("a client trusts what is no certificate")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
