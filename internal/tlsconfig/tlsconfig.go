// Package tlsconfig builds TLS configurations from certificate files, with the checks that etcd applies.
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
)

// Files names the certificate files of one side of a connection, and the peers that it accepts. The zero value
// disables TLS.
type Files struct {
	Cert, Key  string // PEM; reloaded for each connection, so that they can be renewed
	CA         string // PEM; clients must have a certificate signed by this CA, as with etcd
	ClientAuth bool   // requires client certificates; needs CA

	ClientCert, ClientKey string // PEM; for outgoing connections; empty: Cert and Key

	Revoked string   // a certificate revocation list, PEM or DER; reloaded for each connection
	Names   []string // the allowed common names; none: all
	Hosts   []string // the allowed host names and addresses; none: all
	AtHome  bool     // the remote address must match a subject alternative name (SAN), if there are any

	Ciphers  []uint16 // for TLS 1.2; none: Go's choice
	Min, Max uint16   // versions; 0: TLS 1.2, and the newest

	// SelfSigned says that each member has signed its own certificate. Such certificates encrypt the traffic, but
	// do not authenticate the member.
	SelfSigned bool
}

// On reports whether TLS is enabled.
func (f *Files) On() bool {
	return f.Cert != "" || f.Key != "" || f.CA != "" || f.ClientAuth || f.SelfSigned
}

// base returns what both directions have in common.
func (f *Files) base(pool *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion: max(f.Min, tls.VersionTLS12), MaxVersion: f.Max, CipherSuites: f.Ciphers,
		RootCAs: pool, InsecureSkipVerify: f.SelfSigned,
	}
}

// Server returns the configuration for accepting connections; nil without TLS.
func (f *Files) Server() (*tls.Config, error) {
	if !f.On() {
		return nil, nil
	}
	if f.Cert == "" || f.Key == "" {
		return nil, errors.New("TLS needs a certificate and its key")
	}
	if f.CA == "" && (f.ClientAuth || f.Revoked != "" || len(f.Names) > 0 || len(f.Hosts) > 0) {
		return nil, errors.New("certificates of clients cannot be checked without a trusted CA")
	}
	pool, err := f.pool()
	if err != nil {
		return nil, err
	}
	if _, err := f.load(); err != nil {
		return nil, err
	}
	if _, err := f.loadClient(); err != nil {
		return nil, err
	}
	if _, err := f.revoked(); err != nil {
		return nil, err
	}
	c := f.base(pool)
	c.ClientCAs, c.VerifyConnection = pool, f.verify
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.load() }
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return f.loadClient() }
	if pool != nil {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	if f.AtHome {
		base := c.Clone()
		c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			one := base.Clone()
			one.VerifyConnection = func(s tls.ConnectionState) error {
				if err := f.verify(s); err != nil || len(s.PeerCertificates) == 0 {
					return err
				}
				return verifySAN(hello.Context(), s.PeerCertificates[0], hello.Conn.RemoteAddr())
			}
			return one, nil
		}
	}
	return c, nil
}

// Client returns the configuration for outgoing connections; nil without TLS.
func (f *Files) Client() (*tls.Config, error) {
	if !f.On() {
		return nil, nil
	}
	pool, err := f.pool()
	if err != nil {
		return nil, err
	}
	c := f.base(pool)
	if f.Cert != "" || f.Key != "" || f.ClientCert != "" {
		if _, err := f.loadClient(); err != nil {
			return nil, err
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return f.loadClient() }
	}
	return c, nil
}

// verify rejects a peer whose certificate is revoked or not allowed. Unlike VerifyPeerCertificate, it also runs for
// resumed sessions.
func (f *Files) verify(s tls.ConnectionState) error {
	if len(s.PeerCertificates) == 0 {
		return nil // No certificate was requested.
	}
	first := s.PeerCertificates[0]
	if len(f.Names) > 0 && !slices.Contains(f.Names, first.Subject.CommonName) {
		return fmt.Errorf("the certificate's common name %q is not one of those allowed", first.Subject.CommonName)
	}
	isHost := func(host string) bool { return first.VerifyHostname(host) == nil }
	if len(f.Hosts) > 0 && !slices.ContainsFunc(f.Hosts, isHost) {
		return fmt.Errorf("client certificate authentication failed: none of the allowed hosts is one of "+
			"%s", first.Subject)
	}
	revoked, err := f.revoked()
	if err != nil {
		return err
	}
	for _, c := range s.PeerCertificates {
		if revoked[c.SerialNumber.String()] {
			return fmt.Errorf("the certificate with serial number %x was revoked: %s", c.SerialNumber, c.Subject)
		}
	}
	return nil
}

// revoked returns the serial numbers of the certificates that were revoked. As with etcd, any CA's
// list counts for all certificates.
func (f *Files) revoked() (map[string]bool, error) {
	if f.Revoked == "" {
		return nil, nil
	}
	b, err := os.ReadFile(f.Revoked)
	if err != nil {
		return nil, fmt.Errorf("load revoked certificates: %w", err)
	}
	numbers := make(map[string]bool)
	for first := true; first || len(b) > 0; first = false {
		block, rest := pem.Decode(b)
		if block == nil && !first {
			break // Text may follow the last list.
		}
		der := b
		if block != nil {
			der = block.Bytes
		}
		list, err := x509.ParseRevocationList(der)
		if err != nil {
			return nil, fmt.Errorf("load revoked certificates from %s: %w", f.Revoked, err)
		}
		for _, e := range list.RevokedCertificateEntries {
			numbers[e.SerialNumber.String()] = true
		}
		if b = rest; block == nil {
			break
		}
	}
	return numbers, nil
}

// loadClient returns the certificate for outgoing connections.
func (f *Files) loadClient() (*tls.Certificate, error) {
	if f.ClientCert == "" {
		return f.load()
	}
	return load(f.ClientCert, f.ClientKey)
}

func (f *Files) load() (*tls.Certificate, error) { return load(f.Cert, f.Key) }

func load(cert, key string) (*tls.Certificate, error) {
	c, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("load certificate %s with key %s: %w", cert, key, err)
	}
	return &c, nil
}

// pool returns the trusted CAs; nil means those of the operating system.
func (f *Files) pool() (*x509.CertPool, error) {
	if f.CA == "" {
		return nil, nil
	}
	b, err := os.ReadFile(f.CA)
	if err != nil {
		return nil, fmt.Errorf("load trusted CA: %w", err)
	}
	p := x509.NewCertPool()
	if !p.AppendCertsFromPEM(b) {
		return nil, fmt.Errorf("load trusted CA: there is no certificate in %s", f.CA)
	}
	return p, nil
}
