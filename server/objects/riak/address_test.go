package riak

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func parseURL(t *testing.T, path string) *url.URL {
	t.Helper()
	u, err := url.ParseRequestURI(path)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestAddress(t *testing.T) {
	for _, c := range []struct{ path, kind, part, bucket, key string }{
		{"/buckets/cart/keys/7", "default", "keys", "cart", "7"},
		{"/riak/cart/7", "default", "keys", "cart", "7"},
		{"/types/default/buckets/cart/keys/7", "default", "keys", "cart", "7"},
		{"/types/sets/buckets/cart/datatypes/7", "sets", "datatypes", "cart", "7"},
		{"/types/sets/buckets/cart/datatypes", "sets", "datatypes", "cart", ""},
		{"/buckets/cart/counters/7", "counters", "counters", "cart", "7"},
		{"/buckets/a%2Fb/keys/c%2Fd", "default", "keys", "a/b", "c/d"},
		{"/buckets/b/keys/a%20b+c", "default", "keys", "b", "a b+c"},
		{"/buckets/b/keys/100%25", "default", "keys", "b", "100%"},
		{"/buckets/b/keys/%252F", "default", "keys", "b", "%2F"}, // decoded once
		{"/buckets/b/keys/..", "default", "keys", "b", ".."},
		{"/buckets/b/keys/.", "default", "keys", "b", "."},
		{"/buckets/b/keys/%C3%A9t%C3%A9", "default", "keys", "b", "été"},
		{"/buckets/b/keys/été", "default", "keys", "b", "été"},
		{"/buckets/b/keys/%40lww", "default", "keys", "b", "@lww"},
		{"/buckets/b/keys", "default", "keys", "b", ""},
		{"/buckets/b/keys/", "default", "keys", "b", ""},
		{"/buckets/b/props", "default", "props", "b", ""},
		{"/buckets/b/props/", "default", "props", "b", ""},
		{"/buckets", "default", "buckets", "", ""},
		{"/types/maps/buckets", "maps", "buckets", "", ""},
		{"/riak/b", "default", "keys", "b", ""},
		{"/riak/b/", "default", "keys", "b", ""},
	} {
		a, err := parseAddress(parseURL(t, c.path), false)
		if err != nil {
			t.Errorf("%s: %v", c.path, err)
		} else if a.kind.name != c.kind || string(a.part) != c.part || a.in != c.bucket || a.key != c.key {
			t.Errorf("%s: type %s, part %s, bucket %q, key %q", c.path, a.kind.name, a.part, a.in, a.key)
		}
	}
}

func TestAddressRefused(t *testing.T) {
	long := strings.Repeat("k", maxName)
	for _, c := range []struct {
		path   string
		status int
		text   string
	}{
		{"/", http.StatusNotFound, "nothing at this path"},
		{"/nonsense", http.StatusNotFound, "nothing at this path"},
		{"/types/strings/buckets/b/keys/k", http.StatusNotFound, `no bucket type "strings"`},
		{"/buckets/b", http.StatusNotFound, "ends behind the bucket"},
		{"/buckets/b/", http.StatusNotFound, "ends behind the bucket"},
		{"/buckets/b/index/x_bin/1", http.StatusNotImplemented, "secondary index queries"},
		{"/buckets/b/type", http.StatusNotFound, `no "type"`},
		{"/buckets/b/keys/a/b", http.StatusNotFound, "written %2F"},
		{"/buckets/b/keys/a/b/c/d/e/f/g", http.StatusNotFound, "written %2F"},
		{"/buckets//keys/k", http.StatusBadRequest, "the bucket is empty"},
		{"/buckets/b/keys/%ff", http.StatusBadRequest, "UTF-8"},
		{"/buckets/b/keys/" + long, http.StatusRequestURITooLong, "1001 bytes"},
	} {
		_, err := parseAddress(parseURL(t, c.path), false)
		p, ok := err.(*problem)
		if !ok || p.status != c.status || !strings.Contains(p.text, c.text) {
			t.Errorf("%.50s: %v, want %d and %q", c.path, err, c.status, c.text)
		}
	}
}

// TestNames: names that a client chose come back from the full names of keys, and no two are the same.
func TestNames(t *testing.T) {
	seen := map[string]bool{}
	for _, kind := range []string{"default", "sets"} {
		for _, bucket := range []string{"a", "a/b", "a%2Fb", "@lww", "%"} {
			for _, key := range []string{"k", "b/k", "@", "%2F"} {
				a := address{kind: findKind(kind), in: bucket, key: key}
				for _, copies := range []int{3, 5} {
					p := a.kind.usual()
					p.Copies = copies
					name := p.Key(a.bucketID() + "/" + key)
					k, b, rest, ok := splitName(name)
					if !ok || k != a.kind || b != bucket || rest != key || seen[name] {
						t.Errorf("%s %q %q is %q, and that %s %q %q", kind, bucket, key, name, k.name, b, rest)
					}
					seen[name] = true
				}
			}
		}
	}
	for _, name := range []string{"redis/a/b", "x", "@lww/x", "@", "default/x", "@set/other/a/b"} {
		if _, _, _, ok := splitName(name); ok {
			t.Errorf("%q is taken for a name of this API", name)
		}
	}
}

// TestGuarded: the path for roles is the same in all styles, and no bucket is below another one.
func TestGuarded(t *testing.T) {
	for path, want := range map[string]string{
		"/buckets/cart/keys/a%2Fb":               "/buckets/cart/keys/a/b",
		"/riak/cart/a%2Fb":                       "/buckets/cart/keys/a/b",
		"/types/default/buckets/cart/keys/a%2Fb": "/buckets/cart/keys/a/b",
		"/buckets/cart%2Fkeys/keys/a":            "/buckets/cart%2Fkeys/keys/a",
		"/buckets/b/counters/k":                  "/types/counters/buckets/b/keys/k",
		"/types/counters/buckets/b/datatypes/k":  "/types/counters/buckets/b/keys/k",
		"/buckets/b/props":                       "/buckets/b/props",
	} {
		a, err := parseAddress(parseURL(t, path), false)
		if err != nil {
			t.Fatal(err)
		}
		if got := a.guarded(a.key); got != want {
			t.Errorf("%s is %s for roles, want %s", path, got, want)
		}
	}
}
