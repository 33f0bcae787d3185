// Package kube runs a real kube-apiserver on loopback, and gives it a workload whose results it verifies.
package kube

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"althing/bench/child"
)

const (
	// startPatience bounds the wait for a server to become ready, and poll is how often it is asked meanwhile.
	startPatience, poll = 90 * time.Second, 100 * time.Millisecond
	// quotedBytes is how much of a log or a response an error quotes.
	quotedBytes = 2000
)

// A Server is a running kube-apiserver.
type Server struct {
	Client  *Client // authenticated as an administrator
	process *child.Child
}

// Start runs the program at path with its files in dir, on the etcd endpoints (host:port), and waits until it is ready.
func Start(ctx context.Context, path, dir string, endpoints []string) (*Server, error) {
	addrs, err := child.FreeAddrs(1)
	if err != nil {
		return nil, fmt.Errorf("find a free port: %w", err)
	}
	host, port, _ := net.SplitHostPort(addrs[0]) // It is a listener's address.
	client, err := createCredentials(dir, host, port)
	if err != nil {
		return nil, fmt.Errorf("create the credentials of kube-apiserver: %w", err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, fmt.Errorf("create the log of kube-apiserver: %w", err)
	}
	defer log.Close()
	key := filepath.Join(dir, "key.pem")
	process, err := child.Start(ctx, log, path,
		"--etcd-servers=http://"+strings.Join(endpoints, ",http://"),
		"--bind-address="+host, "--secure-port="+port,
		// The endpoint reconciler refuses a loopback address.
		"--advertise-address="+host, "--endpoint-reconciler-type=none",
		"--tls-cert-file="+filepath.Join(dir, "cert.pem"), "--tls-private-key-file="+key,
		"--token-auth-file="+filepath.Join(dir, "tokens.csv"), "--anonymous-auth=false", "--authorization-mode=RBAC",
		"--service-account-issuer="+client.url, "--service-account-key-file="+key,
		"--service-account-signing-key-file="+key, "--service-cluster-ip-range=10.96.0.0/16")
	if err != nil {
		return nil, err
	}
	s := &Server{client, process}
	if err := s.awaitReady(ctx); err != nil {
		text, _ := os.ReadFile(log.Name()) // Without the log, the error still stands.
		return nil, errors.Join(fmt.Errorf("start kube-apiserver: %w: %s", err, tail(text)), s.Stop())
	}
	return s, nil
}

func (s *Server) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	for {
		err := s.Client.call(ctx, http.MethodGet, "/readyz", nil, nil)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if _, err := s.process.PeakMemory(); err != nil { // A process that has exited has no memory.
			return errors.New("it exited")
		}
		time.Sleep(poll)
	}
}

// Stop kills the server, which has no state of its own.
func (s *Server) Stop() error {
	s.Client.http.CloseIdleConnections()
	return s.process.Kill()
}

// createCredentials writes a key, a self-signed certificate and an administrator's token into dir, and returns a client
// that uses them.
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
	for name, content := range map[string][]byte{
		"key.pem":    pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}),
		"cert.pem":   cert,
		"tokens.csv": []byte(token + ",bench,bench,system:masters\n"),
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
	return &Client{"https://" + net.JoinHostPort(host, port), token, &http.Client{Transport: transport}}, nil
}

func tail(text []byte) []byte { return text[max(0, len(text)-quotedBytes):] }
