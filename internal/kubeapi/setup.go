// Package kubeapi configures a real kube-apiserver on loopback, and calls it. Tests and benchmarks share it.
package kubeapi

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// A Setup is what it takes to start a kube-apiserver, and to call it as an administrator.
type Setup struct {
	Args       []string // of kube-apiserver
	Client     *Client
	Kubeconfig string // the file for Kubernetes' own programs
}

// NewSetup writes into dir the files of a server that listens at addr (host:port), and stores its data at etcdURLs.
func NewSetup(dir, addr string, etcdURLs []string) (*Setup, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	client, err := createCredentials(dir, host, port)
	if err != nil {
		return nil, fmt.Errorf("create the credentials of kube-apiserver: %w", err)
	}
	key := filepath.Join(dir, "key.pem")
	return &Setup{Client: client, Kubeconfig: filepath.Join(dir, "kubeconfig"), Args: []string{
		"--etcd-servers=" + strings.Join(etcdURLs, ","),
		"--bind-address=" + host, "--secure-port=" + port,
		// The endpoint reconciler refuses a loopback address.
		"--advertise-address=" + host, "--endpoint-reconciler-type=none",
		"--tls-cert-file=" + filepath.Join(dir, "cert.pem"), "--tls-private-key-file=" + key,
		"--token-auth-file=" + filepath.Join(dir, "tokens.csv"), "--anonymous-auth=false", "--authorization-mode=RBAC",
		"--service-account-issuer=" + client.URL, "--service-account-key-file=" + key,
		"--service-account-signing-key-file=" + key, "--service-cluster-ip-range=10.96.0.0/16",
	}}, nil
}

// kubeconfig takes the server's URL and a token.
const kubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: local, cluster: {server: %q, certificate-authority: cert.pem}}]
users: [{name: admin, user: {token: %q}}]
contexts: [{name: local, context: {cluster: local, user: admin}}]
current-context: local
`

// createCredentials writes a key, a self-signed certificate, an administrator's token and a kubeconfig into dir, and
// returns a client that uses them.
func createCredentials(dir, host, port string) (*Client, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(host)}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(24 * time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	template.Subject.CommonName = "kube-apiserver"
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	cert, token := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}), rand.Text()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	url := "https://" + net.JoinHostPort(host, port)
	for name, content := range map[string][]byte{
		"key.pem":    pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}),
		"cert.pem":   cert,
		"tokens.csv": []byte(token + ",admin,admin,system:masters\n"),
		"kubeconfig": fmt.Appendf(nil, kubeconfig, url, token),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return nil, err
		}
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	// Kubernetes' own clients use HTTP/2 too. Compression would only take CPU time from the members.
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true,
		DisableCompression: true}
	return &Client{url, token, &http.Client{Transport: transport}}, nil
}
