package oraclenode

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"althing/oracle"
	"althing/process"
)

// keys implements node.Keys with the signatures that readers of reports verify.
type keys struct {
	network *oracle.Network
	private ed25519.PrivateKey
	metrics *metrics
}

// Together signs each message by itself: a vote must be a plain signature.
func (k *keys) Together(int) (process.Signer, func()) { return k, func() {} }

func (k *keys) Sign(digest []byte) []byte {
	k.metrics.signed.Inc()
	return k.network.Sign(k.private, oracle.Hash(digest))
}

func (k *keys) Verify(by process.ID, digest, signature []byte) bool {
	k.metrics.verified.Inc()
	return k.network.Signed(oracle.Hash(digest), oracle.Signature{Operator: int(by), Bytes: signature})
}

// tls returns the configuration of the links between operators. Each side proves that it has its operator's key, so
// there are no certificates to issue or to renew.
func (k *keys) tls() (*tls.Config, error) {
	blank := new(x509.Certificate)
	certificate, err := x509.CreateCertificate(rand.Reader, blank, blank, k.private.Public(), k.private)
	if err != nil {
		return nil, fmt.Errorf("make a certificate for the operator's key: %w", err)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: k.private}},
		MinVersion:   tls.VersionTLS13,
		ClientAuth:   tls.RequireAnyClientCert,
		// There is no authority and no host name to check: verifyPeer compares the key itself.
		InsecureSkipVerify: true,
	}, nil
}

// verifyPeer returns an error unless the other side of a connection has the key of that operator.
func (k *keys) verifyPeer(id process.ID, s tls.ConnectionState) error {
	o := k.network.Operator(int(id))
	if o.Key == nil || len(s.PeerCertificates) == 0 || !o.Key.Equal(s.PeerCertificates[0].PublicKey) {
		return fmt.Errorf("it does not have the key of operator %q", o.Name)
	}
	return nil
}
