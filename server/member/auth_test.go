package member

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/tlsconfig/tlstest"
)

// TestUsersByCertificate: a client's certificate says who it is, unless it comes through the gateway, which
// takes tokens alone.
func TestUsersByCertificate(t *testing.T) {
	a := tlstest.NewAuthority(t)
	cert, key := a.Issue("server", tlstest.Unchanged)
	s := newSeat(t, "a")
	s.scheme = "https"
	m, err := s.start(t, func(c *Config) {
		c.Founders = map[string][]string{"a": s.peerURLs()}
		c.ClientTLS = TLS{Cert: cert, Key: key, CA: a.File, ClientAuth: true}
		c.PeerTLS = c.ClientTLS
	})
	must(t, err)
	defer m.Close()
	named := func(name string) *tls.Config {
		cert, key := a.Issue(name, tlstest.Unchanged)
		config, err := (&TLS{Cert: cert, Key: key, CA: a.File}).Client()
		must(t, err)
		return config
	}
	root := s.dial(t, named("root"))
	puts(t, root, "before")
	ctx := t.Context()
	_, err = root.UserAddWithOptions(ctx, "root", "", &clientv3.UserAddOptions{NoPassword: true})
	must(t, err)
	_, err = root.UserGrantRole(ctx, "root", "root")
	must(t, err)
	_, err = root.UserAdd(ctx, "ann", "pw")
	must(t, err)
	_, err = root.AuthEnable(ctx)
	must(t, err)
	puts(t, root, "by certificate")
	if _, err := s.dial(t, named("stranger")).Get(ctx, "k"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a certificate of nobody: %v", err)
	}
	if _, err := s.dial(t, named("x")).Authenticate(ctx, "root", ""); !errors.Is(err, rpctypes.ErrAuthFailed) {
		t.Errorf("a user without a password logs in: %v", err)
	}

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: named("root")}}
	defer client.CloseIdleConnections()
	post := func(path, token, body string) (int, string) {
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+s.client+path, strings.NewReader(body))
		must(t, err)
		if token != "" {
			r.Header.Set("Authorization", token)
		}
		res, err := client.Do(r)
		must(t, err)
		b, err := io.ReadAll(res.Body)
		must(t, errors.Join(err, res.Body.Close()))
		return res.StatusCode, string(b)
	}
	read := `{"key":"` + base64.StdEncoding.EncodeToString([]byte("k")) + `"}`
	if code, body := post("/v3/kv/range", "", read); code != 400 || !strings.Contains(body, "user name is empty") {
		t.Errorf("without a token: %d %s", code, body)
	}
	code, body := post("/v3/auth/authenticate", "", `{"name":"ann","password":"pw"}`)
	var told struct{ Token string }
	if err := json.Unmarshal([]byte(body), &told); code != 200 || err != nil || told.Token == "" {
		t.Fatalf("authenticate: %d %s", code, body)
	}
	for _, token := range []string{told.Token, "Bearer " + told.Token} {
		code, body := post("/v3/kv/range", token, read)
		if code != 403 || !strings.Contains(body, "permission denied") {
			t.Errorf("with a token: %d %s", code, body)
		}
	}
}
