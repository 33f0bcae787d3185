package rig

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"althing/server/etcd"
	"althing/server/member"
)

// The credentials of all clients but those that test authentication. Before it is enabled, they are ignored.
const (
	RootUser     = "root"
	RootPassword = "secret"
)

// maxHosts is how many addresses the certificate covers.
const maxHosts = 64

// A clientPool has the clients that workloads and procedures share.
type clientPool struct {
	certificates, httpClient sync.Once
	http                     *http.Client

	mu   sync.Mutex
	etcd map[string]*clientv3.Client // by URL
}

// Scheme returns that of the client and peer URLs.
func (c *Cluster) Scheme() string {
	if c.TLS {
		return "https"
	}
	return "http"
}

// Certificates returns the TLS files of all members and clients; the zero value without TLS.
func (c *Cluster) Certificates() member.TLS {
	c.clients.certificates.Do(func() {
		if c.TLS {
			var err error
			if c.certs, err = selfSign(c.TempDir()); err != nil {
				panic(err)
			}
		}
	})
	return c.certs
}

// selfSign writes a certificate that covers all hosts and names no user.
func selfSign(dir string) (member.TLS, error) {
	public, private, _ := ed25519.GenerateKey(nil) // It cannot fail.
	template := &x509.Certificate{NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(1, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	template.Subject.Organization = []string{"simulation"}
	for i := range maxHosts {
		template.IPAddresses = append(template.IPAddresses, hostAddress(i+1).AsSlice())
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	f := member.TLS{Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), ClientAuth: true}
	f.CA = f.Cert
	return f, errors.Join(certErr, keyErr,
		os.WriteFile(f.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(f.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}

// ClientTLS returns the TLS configuration of clients; nil without TLS.
func (c *Cluster) ClientTLS() *tls.Config {
	files := c.Certificates()
	config, err := files.Client()
	if err != nil {
		panic(err) // selfSign has written the files.
	}
	return config
}

// NewEtcd connects a new etcd client, and logs it in unless user is empty. The caller closes it.
func (c *Cluster) NewEtcd(user, password string, urls ...string) (*clientv3.Client, error) {
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = retryPause, time.Second
	config := clientv3.Config{Endpoints: urls, Username: user, Password: password, Logger: zap.NewNop(),
		DialTimeout: c.RequestTimeout(), DialOptions: []grpc.DialOption{etcd.DialWith(c.Outside.Dial),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: 2 * time.Second})}}
	if c.TLS {
		config.TLS = c.ClientTLS()
	}
	return clientv3.New(config)
}

// Etcd returns the shared client, logged in as root, for the Endpoint of a machine.
func (c *Cluster) Etcd(m *Machine) (*clientv3.Client, error) { return c.EtcdAt(c.EndpointOf(m)) }

// EndpointOf returns the URL for etcd clients that use a machine.
func (c *Cluster) EndpointOf(m *Machine) string {
	if c.Endpoint != nil {
		return c.Endpoint(m)
	}
	return m.ClientURL()
}

// EtcdAt returns the shared client, logged in as root, for a URL.
func (c *Cluster) EtcdAt(url string) (*clientv3.Client, error) {
	p := &c.clients
	p.mu.Lock()
	client := p.etcd[url]
	p.mu.Unlock()
	if client != nil {
		return client, nil
	}
	client, err := c.NewEtcd(RootUser, RootPassword, url)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", url, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if first := p.etcd[url]; first != nil {
		_ = client.Close() // It was never used.
		return first, nil
	}
	if p.etcd == nil {
		p.etcd = make(map[string]*clientv3.Client)
	}
	p.etcd[url] = client
	return client, nil
}

// Ask retries a request, at one machine after the other, until it succeeds or ctx ends.
func (c *Cluster) Ask(ctx context.Context, f func(context.Context, *clientv3.Client) error) error {
	turn := 0
	return c.Retry(ctx, func(ctx context.Context) error {
		turn++
		all := c.Machines()
		m := all[turn%len(all)]
		client, err := c.Etcd(m)
		if err == nil {
			err = f(ctx, client)
		}
		if err != nil {
			return fmt.Errorf("at %s: %w", m.Name, err)
		}
		return nil
	})
}

// HTTP returns the shared HTTP client.
func (c *Cluster) HTTP() *http.Client {
	c.clients.httpClient.Do(func() {
		c.clients.http = &http.Client{Transport: &http.Transport{DialContext: c.Outside.Dial,
			TLSClientConfig: c.ClientTLS(), MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute}}
	})
	return c.clients.http
}

// Get returns the body at a URL, or an error unless the status is 200.
func (c *Cluster) Get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.SetBasicAuth(RootUser, RootPassword)
	response, err := c.HTTP().Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return body, err
}

// AwaitReady waits until a machine's member is a voter that has caught up.
func (c *Cluster) AwaitReady(ctx context.Context, m *Machine) error {
	err := c.Retry(ctx, func(ctx context.Context) error {
		_, err := c.Get(ctx, m.MetricsURL()+"/readyz")
		return err
	})
	if err != nil {
		return fmt.Errorf("%s is not ready: %w", m.Name, errors.Join(err, m.Exit()))
	}
	return nil
}
