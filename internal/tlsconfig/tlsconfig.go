package member

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
)

// TLS has the files of one side of a connection, and whom it lets in. The zero value is none.
type TLS struct {
	Cert, Key  string // PEM; read anew for each connection, so that they can be renewed
	CA         string // PEM; clients must have a certificate signed by this CA, as with etcd
	ClientAuth bool   // requires client certificates; needs CA

	ClientCert, ClientKey string // PEM; for calls to others; empty: Cert and Key

	Revoked string   // a list of revoked certificates, PEM or DER; read anew for each connection
	Names   []string // the common names that are let in; none: all
	Hosts   []string // the hosts and addresses whose certificates are let in; none: all
	AtHome  bool     // a certificate counts only from a host or an address that it names, if it names any

	Ciphers  []uint16 // for TLS 1.2; none: Go's choice
	Min, Max uint16   // versions; 0: TLS 1.2, and the newest

	// SelfSigned says that the members have certificates that each has signed itself: they
	// keep others from listening, and do not prove who a member is.
	SelfSigned bool
}

// On reports whether there is any TLS.
func (t *TLS) On() bool {
	return t.Cert != "" || t.Key != "" || t.CA != "" || t.ClientAuth || t.SelfSigned
}

// base returns what both directions have in common.
func (t *TLS) base(pool *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion: max(t.Min, tls.VersionTLS12), MaxVersion: t.Max, CipherSuites: t.Ciphers,
		RootCAs: pool, InsecureSkipVerify: t.SelfSigned,
	}
}

// server returns the configuration for accepting connections; nil without TLS.
func (t *TLS) server() (*tls.Config, error) {
	if !t.On() {
		return nil, nil
	}
	if t.Cert == "" || t.Key == "" {
		return nil, errors.New("TLS needs a certificate and its key")
	}
	if t.CA == "" && (t.ClientAuth || t.Revoked != "" || len(t.Names) > 0 || len(t.Hosts) > 0) {
		return nil, errors.New("certificates of clients cannot be checked without a trusted CA")
	}
	pool, err := t.pool()
	if err != nil {
		return nil, err
	}
	if _, err := t.load(); err != nil {
		return nil, err
	}
	if _, err := t.loadClient(); err != nil {
		return nil, err
	}
	if _, err := t.revoked(); err != nil {
		return nil, err
	}
	c := t.base(pool)
	c.ClientCAs, c.VerifyConnection = pool, t.verify
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return t.load() }
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.loadClient() }
	if pool != nil {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	if t.AtHome {
		base := c.Clone()
		c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			one := base.Clone()
			one.VerifyConnection = func(s tls.ConnectionState) error {
				if err := t.verify(s); err != nil || len(s.PeerCertificates) == 0 {
					return err
				}
				return atHome(hello.Context(), s.PeerCertificates[0], hello.Conn.RemoteAddr())
			}
			return one, nil
		}
	}
	return c, nil
}

// Client returns the configuration of one that calls; nil without TLS.
func (t *TLS) Client() (*tls.Config, error) {
	if !t.On() {
		return nil, nil
	}
	pool, err := t.pool()
	if err != nil {
		return nil, err
	}
	c := t.base(pool)
	if t.Cert != "" || t.Key != "" || t.ClientCert != "" {
		if _, err := t.loadClient(); err != nil {
			return nil, err
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.loadClient() }
	}
	return c, nil
}

// verify refuses the other side of a connection whose certificate was revoked, or is not one of those
// that are let in. Unlike a check of the certificates, it is called for resumed sessions, too.
func (t *TLS) verify(s tls.ConnectionState) error {
	if len(s.PeerCertificates) == 0 {
		return nil // none was asked for
	}
	first := s.PeerCertificates[0]
	if len(t.Names) > 0 && !slices.Contains(t.Names, first.Subject.CommonName) {
		return fmt.Errorf("the certificate's common name %q is not one of those allowed", first.Subject.CommonName)
	}
	isHost := func(host string) bool { return first.VerifyHostname(host) == nil }
	if len(t.Hosts) > 0 && !slices.ContainsFunc(t.Hosts, isHost) {
		return fmt.Errorf("client certificate authentication failed: none of the allowed hosts is one of "+
			"%s", first.Subject)
	}
	revoked, err := t.revoked()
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
func (t *TLS) revoked() (map[string]bool, error) {
	if t.Revoked == "" {
		return nil, nil
	}
	b, err := os.ReadFile(t.Revoked)
	if err != nil {
		return nil, fmt.Errorf("load revoked certificates: %w", err)
	}
	numbers := make(map[string]bool)
	for first := true; first || len(b) > 0; first = false {
		block, rest := pem.Decode(b)
		if block == nil && !first {
			break // what follows the last list
		}
		der := b
		if block != nil {
			der = block.Bytes
		}
		list, err := x509.ParseRevocationList(der)
		if err != nil {
			return nil, fmt.Errorf("load revoked certificates from %s: %w", t.Revoked, err)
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

// loadClient returns the certificate for calls to others.
func (t *TLS) loadClient() (*tls.Certificate, error) {
	if t.ClientCert == "" {
		return t.load()
	}
	return load(t.ClientCert, t.ClientKey)
}

func (t *TLS) load() (*tls.Certificate, error) { return load(t.Cert, t.Key) }

func load(cert, key string) (*tls.Certificate, error) {
	c, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("load certificate %s with key %s: %w", cert, key, err)
	}
	return &c, nil
}

// pool returns the trusted CAs; nil means those of the operating system.
func (t *TLS) pool() (*x509.CertPool, error) {
	if t.CA == "" {
		return nil, nil
	}
	b, err := os.ReadFile(t.CA)
	if err != nil {
		return nil, fmt.Errorf("load trusted CA: %w", err)
	}
	p := x509.NewCertPool()
	if !p.AppendCertsFromPEM(b) {
		return nil, fmt.Errorf("load trusted CA: there is no certificate in %s", t.CA)
	}
	return p, nil
}
