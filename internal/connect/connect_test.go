package connect

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/internal/freeport"
)

func TestLogin(t *testing.T) {
	for _, c := range []struct {
		user, password, env string
		want                string // name and password, or a part of the error
	}{
		{"", "", "", " "},
		{"ann:se:cret", "", "", "ann se:cret"},
		{"ann", "secret", "", "ann secret"},
		{"a:nn", "secret", "", "a:nn secret"},
		{"ann", "secret", "secret", "ann secret"},
		{"ann:typed", "secret", "secret", "ann typed"}, // The command line wins over the environment.
		{"ann", "", "", "--from-password"},
		{":secret", "", "", "expected a user name"},
		{"", "secret", "", "expected a user name"},
	} {
		t.Setenv("ALTHING_PASSWORD", c.env)
		name, password, err := Flags{User: c.user, Password: c.password}.WithPrefix("from-").Login()
		if err == nil && name+" "+password != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %q, %q, %v", c, name, password, err)
		}
	}
}

func TestArgsHideThePassword(t *testing.T) {
	f := Flags{User: "ann:secret", CACert: "my ca.pem", Cert: "c.pem", Key: "k.pem"}
	if got, want := f.Args(), " --user=ann:PASSWORD --cacert='my ca.pem' --cert=c.pem --key=k.pem"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestExplain checks that a failed request names its cause, and never a remedy for another one.
func TestExplain(t *testing.T) {
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	for _, c := range []struct {
		endpoint string
		err      error
		want     string
	}{
		{secure.URL, rpctypes.ErrUserEmpty, "add --user=NAME:PASSWORD"},
		{secure.URL, rpctypes.ErrGRPCPermissionDenied, "the role root"},
		{secure.URL, context.DeadlineExceeded, "--cacert"},
		{"http://" + freeport.Addr(t), context.DeadlineExceeded, "connection refused"},
	} {
		got := new(Flags).Explain([]string{c.endpoint}, c.err).Error()
		if !strings.Contains(got, c.want) || strings.Contains(got, "quorum") {
			t.Errorf("%v at %s: %s", c.err, c.endpoint, got)
		}
	}
}

// TestHTTPSendsNoPassword: members name the URLs that doctor and why ask next.
func TestHTTPSendsNoPassword(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("the password was sent")
		}
	}))
	defer server.Close()
	client, err := (&Flags{User: "ann:secret"}).HTTP(time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := client.Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
}
