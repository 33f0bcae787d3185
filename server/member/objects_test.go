package member

import (
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/protocol/dynamo"
)

// TestObjects: Riak's API has the users of the etcd API. Who may write the properties of a bucket needs no right to
// the keys where members keep them.
func TestObjects(t *testing.T) {
	s := newSeat(t, "a")
	m, err := s.start(t, func(c *Config) {
		c.Protocol, c.Founders = dynamo.Protocol, map[string][]string{"a": s.peerURLs()}
	})
	must(t, err)
	defer m.Close()
	user := ""
	do := func(method, path, body string) string {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.client+path, strings.NewReader(body))
		must(t, err)
		r.Header.Set("Content-Type", "text/plain")
		if user != "" {
			r.SetBasicAuth(user, "pw")
		}
		a, err := http.DefaultClient.Do(r)
		must(t, err)
		defer func() { _ = a.Body.Close() }()
		text, err := io.ReadAll(a.Body)
		must(t, err)
		return a.Status[:3] + " " + strings.TrimSpace(string(text))
	}
	eventually(t, "the store takes writes", func(context.Context) error {
		if got := do("PUT", "/buckets/cart/keys/ann", "milk"); got != "204 " {
			return errors.New(got)
		}
		return nil
	})
	for range 100 { // the page draws its throughput from this metric
		do("GET", "/buckets/cart/keys/ann", "")
	}
	if !regexp.MustCompile(`_count\{operation_type="read"\} \d{3}`).MatchString(s.get(t, "/metrics")) {
		t.Error("reads of the store are not among the operations")
	}
	ctx, c := t.Context(), s.dial(t, nil)
	for _, name := range []string{"root", "ann"} {
		_, err = c.UserAdd(ctx, name, "pw")
		must(t, err)
	}
	_, err = c.UserGrantRole(ctx, "root", "root")
	must(t, err)
	_, err = c.RoleAdd(ctx, "shop")
	must(t, err)
	_, err = c.RoleGrantPermission(ctx, "shop", "/buckets/cart/", "/buckets/cart0",
		clientv3.PermissionType(clientv3.PermReadWrite))
	must(t, err)
	_, err = c.UserGrantRole(ctx, "ann", "shop")
	must(t, err)
	_, err = c.AuthEnable(ctx)
	must(t, err)
	for _, x := range []struct{ user, method, path, body, want string }{
		{"", "GET", "/buckets/cart/keys/ann", "", "401 this server needs the name and the password of a user"},
		{"ann", "GET", "/buckets/cart/keys/ann", "", "200 milk"},
		{"ann", "GET", "/buckets/other/keys/ann", "", "403 user ann may not read /buckets/other/keys/ann"},
		{"ann", "PUT", "/buckets/cart/props", `{"props":{"r":1}}`, "204 "},
		{"ann", "PUT", "/buckets/other/props", `{"props":{"r":1}}`, "403 user ann may not write /buckets/other/props"},
	} {
		user = x.user
		if got := do(x.method, x.path, x.body); got != x.want {
			t.Errorf("%q: %s %s: %s, want %s", x.user, x.method, x.path, got, x.want)
		}
	}
}
